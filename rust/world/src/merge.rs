//! Combines two players' changes of one value.

use std::collections::BTreeMap;

use synced_protocol::value::Value;

/// Returns `theirs` with the changes from `base` to `mine`, or `None` if the changes collide.
#[must_use]
pub fn merge(base: &Value, mine: &Value, theirs: &Value) -> Option<Value> {
    if theirs == base {
        return Some(mine.clone());
    }
    if mine == base {
        return Some(theirs.clone());
    }
    macro_rules! lists {
        ($($kind:ident: $item:expr),+) => {
            match (base, mine, theirs) {
                (Value::Dictionary(base), Value::Dictionary(mine), Value::Dictionary(theirs)) => {
                    merge_entries(base, mine, theirs).map(Value::Dictionary)
                }
                $((Value::$kind(base), Value::$kind(mine), Value::$kind(theirs)) => {
                    merge_items(base, mine, theirs, $item).map(Value::$kind)
                })+
                _ => agree(mine, theirs),
            }
        };
    }
    lists!(
        Array: merge_element,
        PackedByteArray: collide,
        PackedInt32Array: collide,
        PackedInt64Array: collide,
        PackedFloat32Array: collide,
        PackedFloat64Array: collide,
        PackedStringArray: keep_equal,
        PackedVector2Array: keep_equal,
        PackedVector3Array: keep_equal,
        PackedVector4Array: keep_equal,
        PackedColorArray: keep_equal
    )
}

/// Returns the value that both players have written. Equal numbers collide, because each player
/// may have added the same amount.
#[must_use]
pub fn agree(mine: &Value, theirs: &Value) -> Option<Value> {
    let is_number = matches!(mine, Value::Int(_) | Value::Float(_));
    (mine == theirs && !is_number).then(|| mine.clone())
}

/// The rows of a grid are merged. A dictionary is one element, because its index does not tell
/// whether it is still the same item.
fn merge_element(base: &Value, mine: &Value, theirs: &Value) -> Option<Value> {
    match base {
        Value::Dictionary(_) => agree(mine, theirs),
        _ => merge(base, mine, theirs),
    }
}

const fn collide<T>(_: &T, _: &T, _: &T) -> Option<T> {
    None
}

fn keep_equal<T: Clone + PartialEq>(_: &T, mine: &T, theirs: &T) -> Option<T> {
    (mine == theirs).then(|| mine.clone())
}

/// `merge_item` decides on an element that both players have changed.
fn merge_items<T: Clone + PartialEq>(
    base: &[T],
    mine: &[T],
    theirs: &[T],
    merge_item: fn(&T, &T, &T) -> Option<T>,
) -> Option<Vec<T>> {
    // Two players may append the same element. Several equal ones are one list, assigned twice.
    if mine == theirs && !(mine.len() == base.len() || mine.len() == base.len() + 1) {
        return Some(mine.to_vec());
    }
    if let Some(appended) = mine.strip_prefix(base) {
        return Some([theirs, appended].concat());
    }
    if let Some(appended) = theirs.strip_prefix(base) {
        return Some([mine, appended].concat());
    }
    // After a removal or an insertion, an index no longer names the same element.
    let is_shifted = |list: &[T]| {
        list.len() < base.len() || list.len() > base.len() && list.last() == base.last()
    };
    if is_shifted(mine) || is_shifted(theirs) {
        return (mine == theirs).then(|| mine.to_vec());
    }
    let mut merged = theirs.to_vec();
    for ((base, mine), theirs) in base.iter().zip(mine).zip(&mut merged) {
        if theirs == base {
            theirs.clone_from(mine);
        } else if mine != base {
            *theirs = merge_item(base, mine, theirs)?;
        }
    }
    merged.extend_from_slice(&mine[base.len()..]);
    Some(merged)
}

type Entries = [(Value, Value)];

fn merge_entries(base: &Entries, mine: &Entries, theirs: &Entries) -> Option<Vec<(Value, Value)>> {
    let (base, mut unmatched) = (by_key(base), by_key(mine));
    let mut merged = Vec::with_capacity(theirs.len());
    for (key, theirs) in theirs {
        let id = identity(key);
        let value = match (base.get(&id), unmatched.remove(&id)) {
            (Some(base), Some(mine)) => merge(base, mine, theirs)?,
            (None, Some(mine)) => merge_added(mine, theirs)?,
            (None, None) => theirs.clone(),
            (Some(base), None) if *base == theirs => continue,
            (Some(_), None) => return None,
        };
        merged.push((key.clone(), value));
    }
    for (key, value) in mine {
        let id = identity(key);
        match unmatched.remove(&id).and(Some(base.get(&id))) {
            Some(None) => merged.push((key.clone(), value.clone())),
            Some(Some(base)) if *base != value => return None,
            _ => {}
        }
    }
    Some(merged)
}

/// Both players have added a key. Its containers are merged as if each had begun empty.
fn merge_added(mine: &Value, theirs: &Value) -> Option<Value> {
    match mine {
        Value::Array(_) => merge(&Value::Array(Vec::new()), mine, theirs),
        Value::Dictionary(_) => merge(&Value::Dictionary(Vec::new()), mine, theirs),
        _ => agree(mine, theirs),
    }
}

fn by_key(entries: &Entries) -> BTreeMap<Vec<u8>, &Value> {
    let entries = entries.iter();
    entries.map(|(key, value)| (identity(key), value)).collect()
}

/// Godot finds a `StringName` under the equal `String`.
fn identity(key: &Value) -> Vec<u8> {
    let mut bytes = Vec::new();
    match key {
        Value::StringName(name) => Value::String(name.clone()).encode(&mut bytes),
        _ => key.encode(&mut bytes),
    }
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Digits are numbers and letters are strings. `[…]` is an array, and `{…}` has pairs.
    fn parse(text: &mut std::str::Chars<'_>) -> Option<Value> {
        Some(match text.next()? {
            '[' => Value::Array(std::iter::from_fn(|| parse(text)).collect()),
            '{' => Value::Dictionary(
                std::iter::from_fn(|| Some((parse(text)?, parse(text)?))).collect(),
            ),
            ']' | '}' => return None,
            digit @ '0'..='9' => Value::Int(digit as i64),
            letter => Value::String(letter.into()),
        })
    }

    /// Each line has the base, my value, their value, and the result or `!` for a collision.
    fn assert_merges(lines: &[&str]) {
        for line in lines {
            let values = Vec::from_iter(line.split(' ').map(|text| parse(&mut text.chars())));
            let [Some(base), Some(mine), Some(theirs), result] = &values[..] else {
                panic!("{line}");
            };
            let expected = result.clone().filter(|_| !line.ends_with('!'));
            assert_eq!(merge(base, mine, theirs), expected, "{line}");
        }
    }

    #[test]
    fn an_append_is_kept_whatever_else_has_changed() {
        assert_merges(&[
            "[a] [ab] [ac] [acb]",
            "[a] [ab] [ab] [abb]",
            "[a] [ab] [] [b]",
            "[ab] [b] [abc] [bc]",
            "[ab] [xbc] [ayd] [xydc]",
            "{} {k[a]} {k[b]} {k[ba]}",
        ]);
    }

    #[test]
    fn changes_of_different_keys_and_elements_are_merged() {
        assert_merges(&[
            "[12] [32] [14] [34]",
            "[[12][34]] [[52][34]] [[16][34]] [[56][34]]",
            "{a1b2} {a3b2} {a1b4} {a3b4}",
            "{a1} {a1b2} {c3} {c3b2}",
            "{a1b2} {b2} {a1b3} {b3}",
            "{a{x1}} {a{x1y2}} {a{x3}} {a{x3y2}}",
        ]);
    }

    #[test]
    fn changes_of_the_same_part_collide() {
        assert_merges(&[
            "a b c !",
            "[ab] [xb] [yb] !",
            "[ab] [b] [ax] !",
            "[ab] [ax] [cab] !",
            "[{a1b1}] [{a2b1}] [{a1b2}] !",
            "{a1} {} {a2} !",
            "{a1} {a2} {} !",
            "{} {kx} {ky} !",
        ]);
    }

    #[test]
    fn the_same_change_succeeds_twice_except_for_a_number() {
        assert_merges(&[
            "a b b b",
            "[ab] [a] [a] [a]",
            "[] [abc] [abc] [abc]",
            "{a1} {} {} {}",
            "1 2 2 !",
            "[1] [2] [2] !",
            "{a1} {a2} {a2} !",
        ]);
    }
}
