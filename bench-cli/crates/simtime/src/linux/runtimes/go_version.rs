//! The version of Go that built an executable, which stripped executables also record.

use std::fs::File;
use std::ops::RangeInclusive;

use object::{Object as _, ObjectSection as _, ReadCache};

/// The minor versions of Go 1 that get the shortcuts. Before adding one, run this crate's tests with it.
const KNOWN: RangeInclusive<u32> = 18..=27;

const MAGIC: &[u8] = b"\xff Go buildinf:";
/// Since Go 1.18, the version follows a header of this size, after its length.
const HEADER_SIZE: usize = 32;

pub fn is_known<'a>(elf: &object::File<'a, &'a ReadCache<File>>) -> bool {
    let info = elf
        .section_by_name(".go.buildinfo")
        .and_then(|section| section.data().ok());
    info.and_then(minor_version)
        .is_some_and(|minor| KNOWN.contains(&minor))
}

/// Returns 27 for `go1.27.3` or `go1.27rc1`, and `None` for a development version.
fn minor_version(build_info: &[u8]) -> Option<u32> {
    if !build_info.starts_with(MAGIC) {
        return None;
    }

    let (length, rest) = build_info.get(HEADER_SIZE..)?.split_first()?;
    let version = str::from_utf8(rest.get(..usize::from(*length))?)
        .ok()
        .filter(|text| !text.contains("devel"))?;
    version
        .strip_prefix("go1.")?
        .split(|next: char| !next.is_ascii_digit())
        .next()?
        .parse()
        .ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_releases_have_a_version() {
        for (version, minor) in [
            ("go1.19.8", Some(19)),
            ("go1.20", Some(20)),
            ("go1.27rc1", Some(27)),
            ("go1.22.1 X:boringcrypto", Some(22)),
            ("go1.27-devel_0123abc", None),
            ("devel go1.21-0123abc", None),
            ("go2.0", None),
            ("", None),
        ] {
            let header = [
                MAGIC,
                &[0; HEADER_SIZE - MAGIC.len()],
                &[version.len() as u8],
            ]
            .concat();
            assert_eq!(
                minor_version(&[&header, version.as_bytes(), b"9"].concat()),
                minor,
                "{version}"
            );
        }
    }
}
