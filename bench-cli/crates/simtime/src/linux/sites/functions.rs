//! The functions of an executable that is not written in Go.

use gimli::{BaseAddresses, CieOrFde, EhFrame, LittleEndian, UnwindSection as _};
use object::{Object as _, ObjectSection as _, ObjectSymbol as _, SymbolKind};

use super::{Elf, Function};

/// Returns the functions of the symbol table, or else the nameless ones of the unwind table.
pub(super) fn read(elf: &Elf) -> Vec<Function> {
    let symbols = elf
        .symbols()
        .filter(|symbol| symbol.kind() == SymbolKind::Text && symbol.size() > 0);
    let mut functions: Vec<Function> = symbols
        .map(|symbol| Function {
            name: symbol.name().unwrap_or_default().to_owned(),
            range: symbol.address()..symbol.address().saturating_add(symbol.size()),
        })
        .collect();
    functions.sort_by_key(|function| function.range.start);
    functions.dedup_by_key(|function| function.range.start);
    if functions.is_empty() {
        from_unwind_table(elf).unwrap_or_default()
    } else {
        functions
    }
}

fn from_unwind_table(elf: &Elf) -> Option<Vec<Function>> {
    let section = elf.section_by_name(".eh_frame")?;
    let frames = EhFrame::new(section.data().ok()?, LittleEndian);
    let bases = BaseAddresses::default().set_eh_frame(section.address());
    let (mut entries, mut functions) = (frames.entries(&bases), Vec::new());
    while let Ok(Some(entry)) = entries.next() {
        // The range of a signal trampoline starts one byte before its first instruction.
        if let CieOrFde::Fde(partial) = entry
            && let Ok(frame) = partial.parse(EhFrame::cie_from_offset)
            && !frame.is_signal_trampoline()
        {
            functions.push(Function {
                name: String::new(),
                range: frame.initial_address()..frame.end_address(),
            });
        }
    }
    Some(functions)
}

/// Decodes both of Rust's mangling schemes, and the nested names of C++. Other symbols stay as they are.
pub(super) fn demangle(symbol: &str) -> String {
    if let Ok(name) = rustc_demangle::try_demangle(symbol) {
        // The alternate format omits hashes.
        return format!("{name:#}").replace("{{closure}}", "{closure}");
    }
    let mut rest = symbol
        .strip_prefix("_Z")
        .unwrap_or_default()
        .trim_start_matches(['N', 'K', 'L']);
    let mut names = Vec::new();
    while let Some(digits) = rest.find(|next: char| !next.is_ascii_digit())
        && let Ok(length) = rest[..digits].parse()
        && let Some((name, after)) = rest[digits..].split_at_checked(length)
    {
        names.push(name);
        rest = after;
    }
    if names.is_empty() {
        symbol.to_owned()
    } else {
        names.join("::")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_demangled() {
        for (symbol, name) in [
            (
                "_ZN4race4main28_$u7b$$u7b$closure$u7d$$u7d$17h0123456789abcdefE",
                "race::main::{closure}",
            ),
            (
                "_ZN4node7next_id17h0123456789abcdefE.llvm.123",
                "node::next_id",
            ),
            ("_RNvCs1234_4node7next_id", "node::next_id"),
            ("_RNCNvCs1234_4race4main0B3_", "race::main::{closure#0}"),
            ("_ZN4Node4nextEv", "Node::next"),
            ("_ZNK4Node4nextEv", "Node::next"),
            ("_Z4nextv", "next"),
            ("main.(*server).next", "main.(*server).next"),
            ("_ZN99a", "_ZN99a"),
        ] {
            assert_eq!(demangle(symbol), name);
        }
    }
}
