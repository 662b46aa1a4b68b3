//! Keeps references to nodes outside the view when a script edits an array or a dictionary.
//!
//! The script sees null in their place. Each such null is matched with the value that was edited.

use std::collections::{BTreeSet, HashMap, VecDeque};

use synced_protocol::{
    id::{NodeId, PropertyId},
    value::Value,
};
use synced_scene::values::referred_nodes;

use crate::{
    engine::variant,
    state::{OptimisticChange, PropertyKey, SessionHandle, SessionState},
};

/// Calls [`keep`] for each value.
pub(crate) fn keep_all(state: &SessionState, node: NodeId, values: &mut [(PropertyId, Value)]) {
    for &mut (property, ref mut value) in values {
        keep(state, PropertyKey { node, property }, value);
    }
}

/// Puts the references that this player's scene lacks back into a value that it is about to send.
pub(crate) fn keep(state: &SessionState, at: PropertyKey, edited: &mut Value) {
    if !matches!(edited, Value::Array(_) | Value::Dictionary(_)) {
        return;
    }
    let base = if state.proposals.has(&OptimisticChange::Property(at)) {
        let written = state.references.written(at);
        written.map(|(value, missing)| (value, missing.clone()))
    } else {
        state
            .replicated
            .value(at)
            .map(|value| (value, BTreeSet::new()))
    };
    let Some((base, mut unseen)) = base else {
        return;
    };
    referred_nodes(base, &mut |node| {
        unseen.extend(state.directory.root(node).is_none().then_some(node));
    });
    // A node that has left the view is still known by its freed instance.
    referred_nodes(edited, &mut |node| _ = unseen.remove(&node));
    if !unseen.is_empty() {
        Unseen(unseen).restore(base, edited);
    }
}

/// Reconciles a property with the write that was just proposed for it. The script's value can have
/// freed nodes or null where the write has references, and would count as changed again.
pub(crate) fn read_back(session: &SessionHandle, at: PropertyKey) {
    let Some(write) = session.with(|state| {
        // Nothing is proposed while the world still arrives, so the change must be found again.
        if !state.connection.is_joined() {
            return None;
        }
        state.scene.property_mut(at)?.shown()
    }) else {
        return;
    };
    let Some(local) = write.target.read().filter(|local| *local != write.value) else {
        return;
    };
    let lacks_node = session.with(|state| {
        let [local, shown] = [&local, &write.value].map(|value| {
            let mut count = 0;
            let value = variant::to_value(value, &state.directory).unwrap_or_default();
            referred_nodes(&value, &mut |node| {
                count += usize::from(state.directory.root(node).is_some());
            });
            count
        });
        local < shown
    });
    if lacks_node {
        write.apply();
    }
    let Some(local) = write.target.read() else {
        return;
    };
    session.with(|state| {
        state
            .scene
            .property_mut(at)
            .map(|property| property.set_read_back(local))
    });
}

/// The nodes that a script has seen as null.
struct Unseen(BTreeSet<NodeId>);

const fn is_null(value: &Value) -> bool {
    matches!(value, Value::Nil | Value::Node(NodeId::ROOT))
}

impl Unseen {
    fn hides(&self, value: &Value) -> bool {
        matches!(value, Value::Node(node) if self.0.contains(node))
    }

    /// Whether `edited` is what the script saw of `base`.
    fn is_same(&self, base: &Value, edited: &Value) -> bool {
        match (base, edited) {
            (Value::Array(base), Value::Array(edited)) => {
                base.len() == edited.len()
                    && base.iter().zip(edited).all(|(a, b)| self.is_same(a, b))
            }
            (Value::Dictionary(base), Value::Dictionary(edited)) => {
                let mut pairs = base.iter().zip(edited);
                base.len() == edited.len()
                    && pairs.all(|(a, b)| self.is_same(&a.0, &b.0) && self.is_same(&a.1, &b.1))
            }
            _ => base == edited || is_null(edited) && self.hides(base),
        }
    }

    /// Encodes what the script sees of a value, so that its counterpart is found without a search.
    fn appearance(&self, value: &Value) -> Vec<u8> {
        let (mut bytes, mut stack) = (Vec::new(), vec![value]);
        while let Some(value) = stack.pop() {
            match value {
                Value::Array(items) => stack.extend(items),
                Value::Dictionary(pairs) => {
                    stack.extend(pairs.iter().flat_map(|pair| [&pair.0, &pair.1]))
                }
                _ if is_null(value) || self.hides(value) => Value::Nil.encode(&mut bytes),
                _ => value.encode(&mut bytes),
            }
            // This tells the shapes of containers apart.
            bytes.extend(stack.len().to_le_bytes());
        }
        bytes
    }

    fn restore(&self, base: &Value, edited: &mut Value) {
        match (base, edited) {
            (Value::Array(base), Value::Array(edited)) => self.restore_items(base, edited),
            (Value::Dictionary(base), Value::Dictionary(edited)) => {
                self.restore_pairs(base, edited);
            }
            (_, edited) if is_null(edited) && self.hides(base) => *edited = base.clone(),
            _ => {}
        }
    }

    fn restore_items(&self, base: &[Value], edited: &mut [Value]) {
        // In an array of slots, a null that is still at its index has not moved.
        let keeps_indices = base.len() == edited.len();
        let mut unused: Vec<_> = base.iter().map(Some).collect();
        let mut open: Vec<_> = edited.iter_mut().map(Some).collect();
        let pair_up = |(old, new): (&mut Option<&Value>, &mut Option<&mut Value>)| {
            let both = old.zip(new.as_deref());
            let is_same = both.is_some_and(|(old, new)| self.is_same(old, new));
            if is_same && let Some((old, new)) = old.take().zip(new.take()) {
                new.clone_from(old);
            }
            is_same
        };
        // Equal items are matched from the front, from the back, and then wherever they are.
        let mut from_front = unused.iter_mut().zip(&mut open);
        _ = from_front.all(|pair| pair_up(pair) || keeps_indices);
        let mut from_back = unused.iter_mut().rev().zip(open.iter_mut().rev());
        _ = from_back.all(pair_up);
        let mut alike: HashMap<_, VecDeque<_>> = HashMap::new();
        for (index, old) in unused.iter().enumerate() {
            if let Some(old) = old {
                alike
                    .entry(self.appearance(old))
                    .or_default()
                    .push_back(index);
            }
        }
        for new in &mut open {
            if let Some(key) = new.as_deref().map(|value| self.appearance(value))
                && let Some(indices) = alike.get_mut(&key)
                && let Some(at) = indices
                    .iter()
                    .position(|index| pair_up((&mut unused[*index], &mut *new)))
            {
                indices.remove(at);
            }
        }
        // The remaining containers were edited themselves.
        let is_container = |value: &Value| matches!(value, Value::Array(_) | Value::Dictionary(_));
        let unused = unused
            .into_iter()
            .flatten()
            .filter(|value| is_container(value));
        let open = open
            .into_iter()
            .flatten()
            .filter(|value| is_container(value));
        unused
            .zip(open)
            .for_each(|(old, new)| self.restore(old, new));
    }

    fn restore_pairs(&self, base: &[(Value, Value)], edited: &mut Vec<(Value, Value)>) {
        // All unseen keys appear as one null key, which has the value of the last.
        let is_merged = |pair: &&(Value, Value)| is_null(&pair.0) || self.hides(&pair.0);
        let mut merged: VecDeque<_> = base.iter().filter(is_merged).collect();
        let by_key: HashMap<_, _> = base
            .iter()
            .rev()
            .map(|pair| (self.appearance(&pair.0), pair))
            .collect();
        let mut null_keys = edited.iter().filter(|pair| is_null(&pair.0)).count();
        for (key, mut value) in std::mem::take(edited) {
            let old = if is_null(&key) && !merged.is_empty() {
                null_keys -= 1;
                if null_keys == 0 {
                    edited.extend(merged.drain(..merged.len() - 1).cloned());
                }
                merged.pop_front()
            } else {
                let old = by_key.get(&self.appearance(&key)).copied();
                old.filter(|pair| self.is_same(&pair.0, &key))
            };
            if let Some((_, old)) = old {
                self.restore(old, &mut value);
            }
            edited.push((old.map_or(key, |pair| pair.0.clone()), value));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `a` and `b` are unseen nodes, `_` is null, and `{k1}` has the key `k` with the value `1`.
    fn parse(text: &mut std::str::Chars<'_>) -> Option<Value> {
        Some(match text.next()? {
            ']' | '}' => return None,
            '[' => Value::Array(std::iter::from_fn(|| parse(text)).collect()),
            '{' => {
                let pairs = std::iter::from_fn(|| Some((parse(text)?, parse(text)?)));
                Value::Dictionary(pairs.collect())
            }
            '_' => Value::Nil,
            name => Value::Node(NodeId(name.into())),
        })
    }

    #[test]
    fn an_edit_keeps_the_unseen_references_that_it_has_not_removed() {
        let unseen = Unseen(['a', 'b'].map(|letter| NodeId(letter.into())).into());
        for case in [
            ["[ab]", "[__x]", "[abx]"],
            ["[ab]", "[x__]", "[xab]"],
            ["[axb]", "[__]", "[ab]"],
            ["[axb]", "[x_]", "[xb]"],
            ["[ab]", "[x_]", "[xb]"],
            ["[xay]", "[___]", "[_a_]"],
            ["[xay]", "[_yx]", "[ayx]"],
            ["[ab]", "[]", "[]"],
            ["[{pah1}{pbh2}]", "[{p_h2}]", "[{pbh2}]"],
            ["[{pah1}{pbh2}]", "[{p_h3}{p_h2}x]", "[{pah3}{pbh2}x]"],
            ["{1a2b}", "{2_3_}", "{2b3_}"],
            ["{a1b2}", "{_2x3}", "{a1b2x3}"],
            ["{a1b2}", "{x3}", "{x3}"],
        ] {
            let [base, mut edited, wanted] = case.map(|text| parse(&mut text.chars()).unwrap());
            unseen.restore(&base, &mut edited);
            assert_eq!(edited, wanted, "{case:?}");
        }
    }
}
