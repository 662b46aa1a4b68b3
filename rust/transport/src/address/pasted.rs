//! Finds an address in text as people paste it.

use synced_protocol::typed;

use super::error::{AddressError, FINGERPRINT_KEY, SCHEME};

/// What a chat or a sentence puts around a link.
const PUNCTUATION: [char; 19] = [
    '"', '\'', '`', '<', '>', '(', ')', '“', '”', '„', '‘', '’', '«', '»', '.', ',', ';', '!', '?',
];
const FINGERPRINT_DIGITS: usize = 64;

/// Returns the link in a text, without its scheme. Other words may surround a link that has the
/// scheme. A line break inside it is removed if a fingerprint shows that the link is whole.
///
/// # Errors
/// Returns [`AddressError::Ambiguous`] if the text has several links, or its link has no clear end.
pub fn link_in(text: &str) -> Result<String, AddressError> {
    let (prefix, lower) = (format!("{SCHEME}://"), text.to_ascii_lowercase());
    let rest = match lower.match_indices(&prefix).collect::<Vec<_>>()[..] {
        [] if text.trim().lines().count() < 2 || is_whole(&bare(text)) => return Ok(bare(text)),
        [(start, _)] => &text[start + prefix.len()..],
        _ => return Err(AddressError::Ambiguous),
    };
    let first_word = |text: &str| bare(text.split_whitespace().next().unwrap_or_default());
    let (word, joined) = (
        first_word(rest),
        first_word(&rest.lines().collect::<String>()),
    );
    let is_one_word = rest.split_whitespace().count() <= 1;
    match (is_whole(&joined), is_whole(&word)) {
        (true, _) => Ok(joined),
        _ if is_one_word || word == joined => Ok(word),
        (_, true) => Ok(word),
        _ => Err(AddressError::Ambiguous),
    }
}

fn bare(word: &str) -> String {
    let visible = typed::displayable(word);
    visible.trim_matches(PUNCTUATION).replace("%23", "#")
}

/// Whether a link ends in a whole fingerprint, or in the key after one.
fn is_whole(link: &str) -> bool {
    let lower = link.to_ascii_lowercase();
    let fragment = lower.split_once(&format!("#{FINGERPRINT_KEY}"));
    fragment.is_some_and(|(_, rest)| rest.find('&').unwrap_or(rest.len()) == FINGERPRINT_DIGITS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_is_found_in_what_people_paste() {
        let link = format!("example.org:4870/KWDMXB#sha256={}", "0f".repeat(32));
        let (head, tail) = link.split_at(40);
        for pasted in [
            link.clone(),
            format!("\"{link}\""),
            format!("<synced://{link}>"),
            format!("Join me: Synced://{link}. Bring snacks!"),
            format!("synced://{head}\r\n{tail}"),
            format!("synced://{link}\nsee you"),
            format!("\u{200b}synced://{}", link.replace('#', "%23")),
        ] {
            assert_eq!(link_in(&pasted).as_ref(), Ok(&link), "{pasted:?}");
        }
    }

    #[test]
    fn text_that_could_lead_to_another_server_is_refused() {
        for pasted in [
            "synced://a.org or synced://b.org",
            "synced://example.org\nanization",
            "example.org\nanization",
        ] {
            assert_eq!(link_in(pasted), Err(AddressError::Ambiguous));
        }
    }
}
