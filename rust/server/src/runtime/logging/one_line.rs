//! Writes each log event as one line, even if a player's name contains control characters.

use std::{
    borrow::Cow,
    io::{self, Write},
};

const ESCAPE: char = '\u{1b}';

/// A writer that expects one complete event per `write` call.
#[derive(Debug)]
pub(super) struct OneLine<W> {
    inner: W,
    /// Whether to keep the formatter's color codes. `tracing` escapes such codes in logged values.
    has_colors: bool,
}

impl<W: Write> OneLine<W> {
    pub(super) const fn new(inner: W, has_colors: bool) -> Self {
        Self { inner, has_colors }
    }

    fn escaped<'a>(&self, text: &'a str) -> Cow<'a, str> {
        let is_plain = |letter: char| {
            !letter.is_control() || letter == '\t' || (letter == ESCAPE && self.has_colors)
        };
        if text.chars().all(is_plain) {
            return text.into();
        }
        let letters = text.chars().map(|letter| {
            if is_plain(letter) {
                letter.to_string()
            } else {
                letter.escape_default().to_string()
            }
        });
        letters.collect::<String>().into()
    }
}

impl<W: Write> Write for OneLine<W> {
    fn write(&mut self, event: &[u8]) -> io::Result<usize> {
        let text = String::from_utf8_lossy(event);
        let line = text.strip_suffix('\n').unwrap_or(&text);
        let line = self.escaped(line).into_owned() + "\n";
        self.inner.write_all(line.as_bytes())?;
        Ok(event.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn written(event: &str, has_colors: bool) -> String {
        let mut log = Vec::new();
        let mut writer = OneLine::new(&mut log, has_colors);
        writer.write_all(event.as_bytes()).unwrap();
        String::from_utf8(log).unwrap()
    }

    #[test]
    fn line_breaks_and_control_characters_cannot_split_a_log_line() {
        let event = "WARN \"a\nERROR all is lost\r\u{1b}[2J\" leaves\n";
        let line = "WARN \"a\\nERROR all is lost\\r\\u{1b}[2J\" leaves\n";
        assert_eq!(written(event, false), line);
        assert_eq!(written("ä\tb\n", false), "ä\tb\n");
        let colored = "\u{1b}[32m INFO\u{1b}[0m\n";
        assert_eq!(written(colored, true), colored);
    }
}
