//! Readable golden bytes, and assertions on them.

use std::fmt::Debug;

use synced_protocol::{
    bits::BitWriter,
    control::{self, Message},
    error::DecodeError,
    id::{ClientSeq, LogIndex},
    message::{ClientMessage, ServerMessage},
    mutation::{Mutation, Rejection, Transaction},
};

/// Parses bytes in hexadecimal; `#` starts a comment.
pub(crate) fn hex(text: &str) -> Vec<u8> {
    text.lines()
        .flat_map(|line| {
            line.split('#')
                .next()
                .unwrap_or_default()
                .split_whitespace()
        })
        .flat_map(|digits| {
            assert!(
                digits.len().is_multiple_of(2),
                "odd number of hex digits in {digits}"
            );
            (0..digits.len())
                .step_by(2)
                .map(|at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap())
        })
        .collect()
}

/// Parses bits: `7:3` is the number 7 in 3 bits, `n24` is 24 ones, `u2` is two ones and a zero; `#`
/// starts a comment.
pub(crate) fn bits(text: &str) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut writer = BitWriter::new(&mut bytes);
    let tokens = text.lines().flat_map(|line| {
        let (tokens, _) = line.split_once('#').unwrap_or((line, ""));
        tokens.split_whitespace()
    });
    for token in tokens {
        let (number, count) = if let Some(ones) = token.strip_prefix('n') {
            (u64::MAX, ones.parse().unwrap())
        } else if let Some(ones) = token.strip_prefix('u') {
            let ones: u32 = ones.parse().unwrap();
            ((1 << ones) - 1, ones + 1)
        } else {
            let (number, count) = token.split_once(':').unwrap();
            (number_of(number), count.parse().unwrap())
        };
        writer.put_wide(number, count);
    }
    writer.finish();
    bytes
}

fn number_of(text: &str) -> u64 {
    match text.strip_prefix("0x") {
        Some(digits) => u64::from_str_radix(digits, 16).unwrap(),
        None => text.parse::<i64>().unwrap().cast_unsigned(),
    }
}

/// Asserts that the message has the golden bytes, and that truncated or extended input is refused.
pub(crate) fn assert_frame<M: Message + PartialEq + Debug>(message: &M, golden: &str) {
    let golden = hex(golden);
    let encoded = control::encode(message).unwrap();
    assert_eq!(dump(&encoded), dump(&golden), "{message:?}");
    assert_eq!(control::decode::<M>(&golden).as_ref(), Ok(message));
    for cut in 0..golden.len() {
        let refused = control::decode::<M>(&golden[..cut]);
        assert_eq!(refused, Err(DecodeError::BadMessage), "cut at {cut}");
    }
    let longer = [&golden, [0].as_slice()].concat();
    assert_eq!(control::decode::<M>(&longer), Err(DecodeError::Trailing));
}

/// Asserts that the last byte is an invalid tag, so the frame is refused whatever follows. The
/// padding is zeros, which are valid content for every tag.
pub(crate) fn assert_no_tag<M: Message + PartialEq + Debug>(frame: &str) {
    let mut bytes = hex(frame);
    bytes.extend([0; 256]);
    assert_eq!(control::decode::<M>(&bytes), Err(DecodeError::BadMessage));
}

pub(crate) fn propose(mutation: Mutation) -> ClientMessage {
    ClientMessage::Propose {
        seq: ClientSeq(1),
        transaction: Transaction::from(mutation),
    }
}

/// The bytes before the mutation in a frame of [`propose`].
pub(crate) const PROPOSE: &str = "01 01 00 01\n";

pub(crate) fn rejected(reason: Rejection) -> ServerMessage {
    ServerMessage::Rejected {
        seq: ClientSeq(1),
        log_index: LogIndex(2),
        reason,
    }
}

/// The bytes before the reason in a frame of [`rejected`].
pub(crate) const REJECTED: &str = "04 01 02\n";

/// Formats bytes for a failing test.
pub(crate) fn dump(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x} ")).collect()
}
