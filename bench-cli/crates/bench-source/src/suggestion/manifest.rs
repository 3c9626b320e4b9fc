//! Reads values from the files of build tools.

use std::path::Path;

use crate::tokens::{Language, tokens};
use crate::tree::log_unreadable;

/// Reads a manifest in any of the encodings that editors write. One that cannot be read counts as empty.
fn read(manifest: &Path) -> String {
    bench_evidence::text::read_lossy(manifest)
        .inspect_err(|error| log_unreadable(manifest, error))
        .unwrap_or_default()
}

/// The tokens of a build script, without comments and quotes.
pub(super) struct BuildScript(Vec<String>);

impl BuildScript {
    pub(crate) fn read(file: &Path, line_comment: &'static str) -> BuildScript {
        let text = read(file);
        let tokens = tokens(&text, Language::Other(false, line_comment));
        BuildScript(
            tokens
                .iter()
                .map(|token| token.text.trim_matches(['"', '\'']).to_owned())
                .collect(),
        )
    }

    pub(crate) fn mentions(&self, part: &str) -> bool {
        self.0.iter().any(|token| token.contains(part))
    }

    /// Returns the tokens around `key`, up to the nearest square brackets.
    pub(crate) fn list_with(&self, key: &str) -> BuildScript {
        let mut lists = self.0.split(|token| token == "[" || token == "]");
        let list = lists.find(|list| list.iter().any(|token| token == key));
        BuildScript(list.unwrap_or_default().to_vec())
    }

    /// Returns the token after the first occurrence of `prefix`.
    pub(crate) fn after(&self, prefix: &[&str]) -> Option<&str> {
        let found = self
            .0
            .windows(prefix.len() + 1)
            .find(|tokens| tokens[..prefix.len()] == *prefix)?;
        found.last().map(String::as_str)
    }
}

/// The elements of an XML file, each with its path from the root, such as `/project/version`, and its text.
pub(super) struct XmlElements(Vec<(String, String)>);

impl XmlElements {
    pub(crate) fn read(file: &Path) -> XmlElements {
        let text = read(file);
        let Ok(document) = roxmltree::Document::parse(&text) else {
            if !text.is_empty() {
                log::debug!("{} is ignored: it is not valid XML", file.display());
            }
            return XmlElements(Vec::new());
        };

        let mut elements = Vec::new();
        for element in document.descendants().filter(roxmltree::Node::is_element) {
            let mut names: Vec<&str> = element
                .ancestors()
                .map(|above| above.tag_name().name())
                .collect();
            names.reverse();
            elements.push((
                names.join("/"),
                element.text().unwrap_or_default().trim().to_owned(),
            ));
        }
        XmlElements(elements)
    }

    /// Iterates over the texts of the elements whose paths end in `suffix`.
    pub(crate) fn texts(&self, suffix: &str) -> impl Iterator<Item = &str> {
        self.0
            .iter()
            .filter(move |(path, _)| path.ends_with(suffix))
            .map(|(_, text)| text.as_str())
    }

    pub(crate) fn text(&self, suffix: &str) -> Option<&str> {
        self.texts(suffix).next()
    }
}
