//! Finds the atomic instructions in AArch64 machine code, where every instruction is one word.

use std::ops::Range;

use super::Instruction;

pub struct Disassembler<'a> {
    words: &'a [[u8; 4]],
    address: u64,
}

impl<'a> Disassembler<'a> {
    /// `code` is loaded at `address`.
    pub fn new(code: &'a [u8], address: u64) -> Disassembler<'a> {
        Disassembler {
            words: code.as_chunks().0,
            address,
        }
    }

    /// Returns the instructions of a function. None counts as atomic if the function also holds constants.
    pub fn instructions(&mut self, function: Range<u64>) -> Vec<Instruction> {
        let words = || {
            function
                .clone()
                .step_by(4)
                .map_while(|address| Some((address, self.word(address)?)))
        };
        // A helper serves all callers, so its calls are the better places for a stall.
        let has_sites =
            words().all(|(_, word)| is_allocated(word)) && !self.is_helper(function.start);
        let is_site = |address, word| {
            is_atomic(word) || callee(address, word).is_some_and(|to| self.is_helper(to))
        };
        words()
            .map(|(address, word)| Instruction {
                address,
                is_atomic: has_sites && is_site(address, word),
                target: target(address, word),
            })
            .collect()
    }

    fn word(&self, address: u64) -> Option<u32> {
        self.words
            .get(address.checked_sub(self.address)? as usize / 4)
            .copied()
            .map(u32::from_le_bytes)
    }

    /// Returns whether a function is an outline atomic such as `__aarch64_cas4_acq`, which tests a flag in `w16`
    /// to choose between two kinds of atomic instruction.
    fn is_helper(&self, function: u64) -> bool {
        let start = || {
            (function..)
                .step_by(4)
                .take(6)
                .map_while(|address| self.word(address))
        };
        let is_cbz_w16 = |word: u32| word & 0xff00_001f == 0x3400_0010;
        start().any(is_cbz_w16) && start().any(is_atomic)
    }
}

/// Returns the target of a `bl`, or of a `b`, which is a tail call.
fn callee(address: u64, word: u32) -> Option<u64> {
    let distance = i64::from((word << 6) as i32 >> 4);
    (word & 0x7c00_0000 == 0x1400_0000).then(|| address.wrapping_add_signed(distance))
}

/// Returns the target of any direct branch.
fn target(address: u64, word: u32) -> Option<u64> {
    let bits = match word {
        // `b.cond`, `cbz` and `cbnz`
        _ if word & 0xff00_0000 == 0x5400_0000 || word & 0x7e00_0000 == 0x3400_0000 => 19,
        // `tbz` and `tbnz`
        _ if word & 0x7e00_0000 == 0x3600_0000 => 14,
        _ => return callee(address, word),
    };
    Some(address.wrapping_add_signed(4 * i64::from((word << (27 - bits)) as i32 >> (32 - bits))))
}

/// Returns whether a word starts an atomic read-modify-write.
fn is_atomic(word: u32) -> bool {
    let is_load_exclusive = word & 0x3fe0_0000 == 0x0840_0000;
    let is_compare_and_swap = word & 0x3fa0_7c00 == 0x08a0_7c00;
    // `ldadd` and its relatives, up to `swp`.
    let is_memory_operation = word & 0x3f20_0c00 == 0x3820_0000 && word >> 12 & 0xf <= 8;
    is_load_exclusive || is_compare_and_swap || is_memory_operation
}

/// Returns false for the groups of encodings that no instruction has, which are 3 in 16 words. Zero is padding.
fn is_allocated(word: u32) -> bool {
    word == 0 || !matches!(word >> 25 & 0xf, 0 | 1 | 3)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn atomic_instructions_and_calls_of_their_helpers_are_found() {
        let words: [u32; 13] = [
            0x885f_fc20, // ldaxr w0, [x1]
            0x8802_fc20, // stlxr w2, w0, [x1]
            0xc8df_fc20, // ldar x0, [x1]
            0xf8e0_0020, // ldaddal x0, x0, [x1]
            0xb8bf_c020, // ldapr w0, [x1]
            0x9400_0003, // bl to the helper
            0xd65f_03c0, // ret
            0x0200_1234, // a constant
            0x9000_0010, // adrp x16, …
            0x3940_0210, // ldrb w16, [x16]
            0x3400_0070, // cbz w16, …
            0x88e0_7c41, // casa w0, w1, [x2]
            0xd65f_03c0, // ret
        ];
        let code: Vec<u8> = words.into_iter().flat_map(u32::to_le_bytes).collect();
        let mut disassembler = Disassembler::new(&code, 100);
        let mut atomics = |function| -> Vec<u64> {
            let instructions = disassembler.instructions(function);
            instructions
                .iter()
                .filter(|one| one.is_atomic)
                .map(|one| one.address)
                .collect()
        };
        assert_eq!(
            [atomics(100..128), atomics(100..132), atomics(132..152)],
            [vec![100, 112, 120], vec![], vec![]]
        );
    }

    #[test]
    fn the_targets_of_all_direct_branches_are_found() {
        // b.ne .-8; cbz w16, .+12; tbnz w0, #1, .-4; b .+16; ret
        let words = [
            0x54ff_ffc1,
            0x3400_0070,
            0x370f_ffe0,
            0x1400_0004,
            0xd65f_03c0,
        ];
        assert_eq!(
            words.map(|word| target(100, word)),
            [Some(92), Some(112), Some(96), Some(116), None]
        );
    }
}
