//! Makes text from a peer safe to log.

use std::fmt;

/// The maximum length of sanitized text, in characters.
const CHARS_MAX: usize = 200;

/// Replaces control characters with spaces, and truncates the text.
pub(crate) fn sanitize(shown: impl fmt::Display) -> String {
    let one_line = |letter: char| match letter {
        letter if letter.is_control() => ' ',
        letter => letter,
    };
    shown
        .to_string()
        .chars()
        .map(one_line)
        .take(CHARS_MAX)
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_reduced_to_one_line_of_limited_length() {
        assert_eq!(sanitize("no\r\n\x1b[31mERROR"), "no   [31mERROR");
        assert_eq!(sanitize("ä".repeat(CHARS_MAX + 1)), "ä".repeat(CHARS_MAX));
    }
}
