//! Takes what only concerns this machine out of a message that goes into a file for git.

use std::path::Path;

use crate::options::secrets;

/// Writes the paths below the current folder relative to it and the home folder as `~`, and hides secrets.
pub fn for_sharing(message: &str) -> String {
    let mut text = secrets::hidden_in_text(message);
    let places = [
        (std::env::current_dir().ok(), "."),
        (std::env::home_dir(), "~"),
    ];
    for (folder, name) in places {
        for spelling in folder
            .iter()
            .flat_map(|folder| [folder.canonicalize().ok(), Some(folder.clone())])
            .flatten()
        {
            text = abbreviated(&text, &spelling, name);
        }
    }
    text
}

/// Replaces `folder` with `name` wherever it is the beginning of a path in `text`.
fn abbreviated(text: &str, folder: &Path, name: &str) -> String {
    let Some(folder) = folder
        .to_str()
        .map(|folder| folder.trim_end_matches('/'))
        .filter(|folder| !folder.is_empty())
    else {
        return text.to_owned();
    };
    let is_in_name = |letter: char| letter.is_alphanumeric() || "_-".contains(letter);

    let (mut shortened, mut end) = (String::new(), 0);
    for (start, _) in text.match_indices(folder) {
        let (before, after) = (&text[..start], &text[start + folder.len()..]);
        if !before.ends_with(is_in_name) && !after.starts_with(is_in_name) {
            shortened += &text[end..start];
            shortened += name;
            end = start + folder.len();
        }
    }
    shortened + &text[end..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_folders_are_abbreviated() {
        let text = r#"File "/home/al/a.py" in /home/al, not /home/alice/b or /mnt/home/al/c"#;
        assert_eq!(
            abbreviated(text, Path::new("/home/al"), "~"),
            r#"File "~/a.py" in ~, not /home/alice/b or /mnt/home/al/c"#
        );
        assert_eq!(abbreviated(text, Path::new("/"), "."), text);
    }
}
