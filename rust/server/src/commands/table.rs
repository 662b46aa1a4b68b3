//! Tables in plain text.

use std::fmt;

/// A table whose first column and selected columns are left-aligned. Other columns are
/// right-aligned.
#[derive(Debug, Default)]
pub(crate) struct Table {
    left: Vec<usize>,
    rows: Vec<Vec<String>>,
}

impl Table {
    /// Creates a table in which the columns with these zero-based indexes are left-aligned.
    pub(crate) fn with_left(left: &[usize]) -> Self {
        Self {
            left: left.to_vec(),
            rows: Vec::new(),
        }
    }

    pub(crate) fn row(&mut self, cells: impl IntoIterator<Item = impl Into<String>>) {
        self.rows.push(cells.into_iter().map(Into::into).collect());
    }

    fn width(&self, column: usize) -> usize {
        let cells = self.rows.iter().filter_map(|row| row.get(column));
        cells.map(|cell| cell.chars().count()).max().unwrap_or(0)
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let columns = self.rows.iter().map(Vec::len).max().unwrap_or(0);
        let widths: Vec<_> = (0..columns).map(|column| self.width(column)).collect();
        for row in &self.rows {
            let cells = row.iter().enumerate().map(|(column, cell)| {
                let width = widths[column];
                if column == 0 || self.left.contains(&column) {
                    format!("{cell:<width$}")
                } else {
                    format!("{cell:>width$}")
                }
            });
            let line = cells.collect::<Vec<_>>().join("  ");
            writeln!(f, "{}", line.trim_end())?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cells_are_aligned_in_columns() {
        let mut table = Table::with_left(&[2]);
        table.row(["server", "term", "players at"]);
        table.row(["1", "7", "a"]);
        table.row(["ä", "1234567", "b"]);
        let expected = "server     term  players at\n1             7  a\nä       1234567  b\n";
        assert_eq!(table.to_string(), expected);
    }
}
