//! Certificate fingerprints.

use std::{fmt, num::NonZeroU32, str::FromStr};

use ring::{digest, pbkdf2};

const BYTES: usize = digest::SHA256_OUTPUT_LEN;
/// Crockford's Base32, which has no two characters that look alike.
const CODE_ALPHABET: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";
const CODE_CHARACTERS: usize = 12;
const CODE_ROUNDS: NonZeroU32 = NonZeroU32::new(1 << 14).unwrap();

/// SHA-256 of a certificate in DER form, written as 64 hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Fingerprint(pub [u8; BYTES]);

impl Fingerprint {
    /// The fingerprint of a certificate in DER form.
    #[must_use]
    pub fn of(certificate_der: &[u8]) -> Self {
        let mut bytes = [0; BYTES];
        bytes.copy_from_slice(digest::digest(&digest::SHA256, certificate_der).as_ref());
        Self(bytes)
    }

    /// A short form for people to compare, such as `7KQ2-M9XD-40TB`. It takes some milliseconds on
    /// purpose: finding another certificate with the same code costs about 2^75 hashes.
    #[must_use]
    pub fn verification_code(&self) -> String {
        let (algorithm, salt) = (pbkdf2::PBKDF2_HMAC_SHA256, b"synced verification code");
        let mut code = [0; CODE_CHARACTERS];
        pbkdf2::derive(algorithm, CODE_ROUNDS, salt, &self.0, &mut code);
        let code = code.map(|byte| CODE_ALPHABET[usize::from(byte) % CODE_ALPHABET.len()]);
        let groups: Vec<_> = code.chunks(4).map(String::from_utf8_lossy).collect();
        groups.join("-")
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|byte| write!(f, "{byte:02x}"))
    }
}

impl fmt::Debug for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Fingerprint({self})")
    }
}

/// The text is not 64 hexadecimal digits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("a SHA-256 fingerprint is 64 hexadecimal digits")]
pub struct InvalidFingerprint;

impl FromStr for Fingerprint {
    type Err = InvalidFingerprint;

    /// Accepts upper and lower case, with or without colons between the bytes, as certificate tools
    /// print them.
    fn from_str(text: &str) -> Result<Self, InvalidFingerprint> {
        let mut bytes = [0; BYTES];
        let mut digits = text.chars().filter(|&c| c != ':').map(hex_value);
        for byte in &mut bytes {
            let (high, low) = (digits.next().flatten(), digits.next().flatten());
            *byte = (high.ok_or(InvalidFingerprint)? << 4) | low.ok_or(InvalidFingerprint)?;
        }
        match digits.next() {
            None => Ok(Self(bytes)),
            Some(_) => Err(InvalidFingerprint),
        }
    }
}

fn hex_value(digit: char) -> Option<u8> {
    digit
        .to_digit(16)
        .and_then(|value| u8::try_from(value).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_digest_is_sha256() {
        assert_eq!(
            Fingerprint::of(b"abc").to_string(),
            "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
        );
    }

    /// The expected code was computed with Python's `hashlib`.
    #[test]
    fn the_verification_code_is_a_stretched_hash() {
        let code = Fingerprint::of(b"abc").verification_code();
        assert_eq!(code, "7QAP-T5XP-FT13");
    }

    #[test]
    fn upper_case_and_colons_are_accepted() {
        let original = Fingerprint::of(b"abc");
        let plain = original.to_string();
        let pairs: Vec<String> = plain
            .as_bytes()
            .chunks(2)
            .map(|pair| String::from_utf8_lossy(pair).to_uppercase())
            .collect();
        assert_eq!(plain.parse(), Ok(original));
        assert_eq!(pairs.join(":").parse(), Ok(original));
    }

    #[test]
    fn wrong_lengths_and_non_hex_digits_are_rejected() {
        let good = Fingerprint::of(b"abc").to_string();
        for bad in ["", &good[1..], &format!("{good}0"), &good.replace('a', "g")] {
            assert_eq!(bad.parse::<Fingerprint>(), Err(InvalidFingerprint), "{bad}");
        }
    }
}
