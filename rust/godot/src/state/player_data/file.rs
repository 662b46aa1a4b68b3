//! The text of the file that holds one section of a player's data on the device.
//!
//! Each line after the header has an encoded value in hexadecimal digits, and its path. The first
//! of them is a checksum of the rest. A file without one is read too.

use ring::digest::{SHA256, digest};
use synced_client::player_data::Values;
use synced_protocol::{hexadecimal, value::Value};

const HEADER: &str = "SyncedPlayerData 1";
/// The last line sets this path to null. A release without checksums keeps only that line, and so
/// leaves no outdated checksum in a file that it changes.
const CHECKSUM_PATH: &str = "@checksum";

/// Returns `None` if the file is damaged, or from a newer release.
pub(super) fn decode(bytes: &[u8]) -> Option<Values> {
    let text = str::from_utf8(bytes).ok()?.replace("\r\n", "\n");
    let body = text.strip_prefix(HEADER)?.strip_prefix('\n')?;
    let (first, rest) = body.split_once('\n')?;
    let has_checksum = first.contains(CHECKSUM_PATH) && entry(first)?.1 != Value::Nil;
    if !body.ends_with('\n') || has_checksum && entry(first)?.1 != checksum(rest) {
        return None;
    }
    let mut values: Values = body.lines().map(entry).collect::<Option<_>>()?;
    values.remove(CHECKSUM_PATH);
    Some(values)
}

pub(super) fn encode(values: &Values) -> String {
    let lines = values.iter().map(|(path, value)| line(path, value));
    let rest: String = lines.chain([line(CHECKSUM_PATH, &Value::Nil)]).collect();
    let first = line(CHECKSUM_PATH, &checksum(&rest));
    format!("{HEADER}\n{first}{rest}")
}

fn entry(line: &str) -> Option<(String, Value)> {
    let (value, path) = line.split_once(' ')?;
    let value = Value::from_bytes(&hexadecimal::decode(value)?).ok()?;
    Some((path.to_owned(), value))
}

fn line(path: &str, value: &Value) -> String {
    let mut bytes = Vec::new();
    value.encode(&mut bytes);
    format!("{} {path}\n", hexadecimal::encode(&bytes))
}

fn checksum(text: &str) -> Value {
    Value::PackedByteArray(digest(&SHA256, text.as_bytes()).as_ref()[..8].into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values() -> Values {
        let entries = [
            ("coins", Value::Int(510)),
            ("name", Value::String("a".into())),
        ];
        entries.map(|(path, value)| (path.to_owned(), value)).into()
    }

    #[test]
    fn no_truncation_and_no_changed_bit_gives_other_values() {
        let bytes = encode(&values()).into_bytes();
        assert_eq!(decode(&bytes), Some(values()));
        for position in 0..bytes.len() {
            assert_eq!(decode(&bytes[..position]), None, "cut at {position}");
            for bit in 0..8 {
                let mut changed = bytes.clone();
                changed[position] ^= 1 << bit;
                let has_all = |read: Values| values().iter().all(|(at, one)| read[at] == *one);
                assert!(decode(&changed).is_none_or(has_all), "byte {position}");
            }
        }
    }

    #[test]
    fn a_release_without_checksums_can_change_the_file() {
        let text = encode(&values());
        let mut old: Values = text.lines().skip(1).filter_map(entry).collect();
        old.insert("coins".to_owned(), Value::Int(1));
        let lines: String = old.iter().map(|(path, value)| line(path, value)).collect();
        let read = decode(format!("{HEADER}\n{lines}").as_bytes()).unwrap();
        assert_eq!((read.len(), &read["coins"]), (2, &Value::Int(1)));
    }
}
