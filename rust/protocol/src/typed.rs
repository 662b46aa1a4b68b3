//! The one entrance for names and passwords as people type and paste them.

use unicase::UniCase;
use unicode_normalization::UnicodeNormalization as _;

/// Returns text as one line, without the characters that hide text or reorder it, and without
/// surrounding spaces. Joiners stay, because emoji and several scripts need them.
#[must_use]
pub fn displayable(text: &str) -> String {
    let is_invisible = |letter: &char| {
        letter.is_control()
            || matches!(
                letter,
                '\u{61c}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{feff}'
            )
            || matches!(letter, '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}')
    };
    let spaced = text.replace('\t', " ");
    let visible = spaced.chars().filter(|letter| !is_invisible(letter));
    visible.collect::<String>().trim().to_owned()
}

/// Returns what names have in common that differ only in case, surrounding spaces or Unicode form.
#[must_use]
pub fn name_key(name: &str) -> String {
    // A keyboard may or may not add a soft hyphen, or the selector of an emoji's style.
    let is_optional = |letter| matches!(letter, '\u{ad}' | '\u{fe00}'..='\u{fe0f}');
    let plain: String = displayable(name).replace(is_optional, "").nfkc().collect();
    UniCase::new(plain).to_folded_case().nfkc().collect()
}

/// Returns a password without surrounding spaces, in one Unicode form. One that has nothing else
/// stays as it is, because the empty password opens a room to everyone.
#[must_use]
pub fn password(typed: &str) -> String {
    let clean: String = displayable(typed).nfc().collect();
    if clean.is_empty() {
        typed.to_owned()
    } else {
        clean
    }
}

/// Returns the letters and digits of a text, in their plain forms.
pub(crate) fn letters(text: &str) -> String {
    let plain = text.nfkc().filter(|letter| letter.is_alphanumeric());
    plain.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_forms_of_a_name_have_one_key() {
        for form in [
            "café",
            "CAFÉ ",
            "Café\n",
            "Cafe\u{301}",
            "\u{a0}Café",
            "Ｃａｆé",
        ] {
            assert_eq!(name_key(form), name_key("Café"), "{form:?}");
        }
        for (one, other) in [
            ("Straße", "STRASSE"),
            ("ΟΔΟΣ", "οδοσ"),
            ("❤\u{fe0f}", "❤"),
            ("a\tb", "a b"),
        ] {
            assert_eq!(name_key(one), name_key(other));
        }
        assert_ne!(name_key("Cafe"), name_key("Café"));
    }

    #[test]
    fn a_password_keeps_its_case_and_never_becomes_empty() {
        assert_eq!(password(" Cafe\u{301}\r\n"), "Café");
        assert_eq!(password("  "), "  ");
    }

    #[test]
    fn a_name_loses_what_hides_or_reorders_text() {
        assert_eq!(displayable(" a\r\n\u{202e}b\u{200b}\0\u{1b} "), "ab");
        assert_eq!(displayable("👩\u{200d}🚀"), "👩\u{200d}🚀");
    }
}
