//! Finds the instructions in x86-64 machine code.

use std::ops::Range;

use iced_x86::{Decoder, DecoderOptions, Mnemonic, OpKind};

use super::Instruction;

pub struct Disassembler<'a> {
    decoder: Decoder<'a>,
    address: u64,
}

impl<'a> Disassembler<'a> {
    /// `code` is loaded at `address`.
    pub fn new(code: &'a [u8], address: u64) -> Disassembler<'a> {
        Disassembler {
            decoder: Decoder::new(64, code, DecoderOptions::NONE),
            address,
        }
    }

    /// Returns the instructions of a function, or none if it holds anything else, such as a table of constants.
    pub fn instructions(&mut self, function: Range<u64>) -> Vec<Instruction> {
        let offset = function.start.checked_sub(self.address);
        if offset.is_none_or(|offset| self.decoder.set_position(offset as usize).is_err()) {
            return Vec::new();
        }
        self.decoder.set_ip(function.start);
        let mut instructions = Vec::new();
        while self.decoder.ip() < function.end && self.decoder.can_decode() {
            let decoded = self.decoder.decode();
            if decoded.is_invalid() {
                return Vec::new();
            }
            // An exchange with memory is atomic without a prefix.
            let is_exchange =
                decoded.mnemonic() == Mnemonic::Xchg && decoded.op0_kind() == OpKind::Memory;
            instructions.push(Instruction {
                address: decoded.ip(),
                is_atomic: decoded.has_lock_prefix() || is_exchange,
                target: (decoded.op0_kind() == OpKind::NearBranch64)
                    .then(|| decoded.near_branch64()),
            });
        }
        instructions
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_prefix_inside_an_operand_is_no_instruction() {
        // mov eax, 0x07fff0; lock inc dword [rdi]; xchg [rdi], eax; xchg ebx, ecx; an invalid byte
        let code = [
            0xb8, 0xf0, 0xff, 0x07, 0x00, 0xf0, 0xff, 0x07, 0x87, 0x07, 0x87, 0xcb, 0x06,
        ];
        let mut disassembler = Disassembler::new(&code, 100);
        let found: Vec<_> = disassembler
            .instructions(100..112)
            .iter()
            .map(|one| (one.address, one.is_atomic))
            .collect();
        assert_eq!(
            found,
            [(100, false), (105, true), (108, true), (110, false)]
        );
        assert!(disassembler.instructions(100..113).is_empty());
    }
}
