//! Reads our own Markdown table of best timeouts, whose cells hold a timeout and its messages.

const CORNER: &str = "best timeout for ";

/// Rewrites the table with a row for each cell. Returns `None` unless `text` has such a table, and none with more figures.
pub(super) fn as_rows(text: &str) -> Option<String> {
    let rows: Vec<Vec<&str>> = text.lines().map(cells).collect();
    if rows
        .iter()
        .flatten()
        .any(|cell| cell.ends_with("msgs/op") && !cell.contains(", "))
    {
        return None;
    }
    let start = rows
        .iter()
        .position(|row| row.first().is_some_and(|corner| corner.starts_with(CORNER)))?;
    let designs = &rows[start][1..];

    let mut table = "| design | timeout | msgs/op |\n|---|---|---|\n".to_owned();
    for row in rows[start + 1..].iter().take_while(|row| !row.is_empty()) {
        for (design, cell) in designs.iter().zip(&row[1..]) {
            if let Some((values, _mark)) = cell.split_once(" msgs/op")
                && let Some((timeout, _)) = values.split_once(", ")
                && let Some((_, messages)) = values.rsplit_once(", ")
            {
                table += &format!("| {design}, {} | {timeout} | {messages} |\n", row[0]);
            }
        }
    }
    Some(table)
}

/// Returns no cells for a line that is no row of a table.
fn cells(line: &str) -> Vec<&str> {
    match line.trim().strip_circumfix('|', '|') {
        Some(inside) => inside.split('|').map(str::trim).collect(),
        None => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    #[test]
    fn each_cell_with_a_timeout_is_a_row() {
        let text = "| best timeout for 3e | mine | hub |\n|---|---|---|\n\
                    | latency 100 ms | 650 ms, 1.42 msgs/op | 1680 ms, 0.31 msgs/op † |\n\
                    | latency 250 ms | none passes | 1450 ms, 0.35 msgs/op |\n";
        let table = super::super::parse(text, Path::new("table.md")).unwrap();

        let read = table.records.iter().map(|row| {
            (
                row.run.parameters[0].1.to_string(),
                row.batch_timeout_ms(),
                row.msgs_per_op(),
            )
        });
        assert_eq!(
            Vec::from_iter(read),
            [
                ("mine, latency 100 ms".to_owned(), Some(650), Some(1.42)),
                ("hub, latency 100 ms".to_owned(), Some(1680), Some(0.31)),
                ("hub, latency 250 ms".to_owned(), Some(1450), Some(0.35)),
            ]
        );
    }
}
