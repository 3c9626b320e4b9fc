//! The `.gitignore` files that are replaced by today's, unless the user has edited them.

/// The other contents that the `.gitignore` of a stored sweep may have, unless its user has edited it.
pub(in crate::store) const EARLIER_IGNORE_FILES: [&str; 5] = [
    "/runs/\n/answer/*\n/check-[0-9]*/*\n/confirm/*\n/node-copy/\n/maelstrom.toml\n/.measuring\n/.written\n",
    "# The working material of a sweep of bench-cli.\n\
     /runs/\n/answer/*\n/check-[0-9]*/*\n/confirm/*\n/node-copy/\n/maelstrom.toml\n/.measuring\n/.written\n/.gitignore\n",
    "/runs/\n",
    "/runs/\n/answer/\n/check-[0-9]*/\n/confirm/\n/.measuring\n",
    "# The working material and the reports of a sweep of bench-cli.\n\
     /runs/\n/answer/\n/check-[0-9]*/\n/confirm/\n/.measuring\n\
     /.gitignore\n/.written\n/report.html\n/summary.md\n/summary.csv\n/fits.csv\n/*.svg\n/*.png\n",
];

/// A comment with which a stored file may end.
pub(in crate::store) const MEASURED_HERE: &str = "# The sweep has run in this folder.\n";
