//! The reserved call by which a player reports what a body has met.

use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId},
    limits::MAX_NAME_BYTES,
    mutation::{Mutation, ParentRef, Receivers},
    value::Value,
};

use crate::thresholds::CONTACTS_MAX;

/// What has happened to a body. A target is `None` if it has no path that can be sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ReportedContact {
    /// A touch by the reporting player.
    Touch,
    /// A collision with anything else.
    Hit(Option<ParentRef>),
    /// An entry into an area.
    AreaEntry(Option<ParentRef>),
}

/// What a body has met since the last report of its mover.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ContactReport {
    /// The last log entry that the reporter had applied.
    pub seen: LogIndex,
    /// The last toucher before these contacts, for the players who know none.
    pub last_toucher: PlayerId,
    /// At most 32 contacts, oldest first.
    pub contacts: Vec<ReportedContact>,
}

impl ContactReport {
    /// The call's method. A call without arguments asks for the last toucher.
    pub const METHOD: &str = "_synced_contacts";

    /// Returns the call that asks other players for a body's last toucher.
    #[must_use]
    pub fn question(node: NodeId) -> Mutation {
        call(node, Vec::new())
    }

    pub(crate) fn into_call(self, node: NodeId) -> Mutation {
        call(node, self.into_arguments())
    }

    fn into_arguments(self) -> Vec<Value> {
        vec![
            Value::Int(self.seen.0.cast_signed()),
            Value::Int(self.last_toucher.0.into()),
            Value::Array(
                self.contacts
                    .into_iter()
                    .map(ReportedContact::into_value)
                    .collect(),
            ),
        ]
    }

    /// Returns `None` if the arguments are malformed or exceed a limit.
    pub(crate) fn parse(arguments: &[Value]) -> Option<Self> {
        match arguments {
            [Value::Int(seen), Value::Int(player), Value::Array(contacts)]
                if contacts.len() <= CONTACTS_MAX =>
            {
                Some(Self {
                    seen: LogIndex(seen.cast_unsigned()),
                    last_toucher: PlayerId(u32::try_from(*player).ok()?),
                    contacts: contacts
                        .iter()
                        .map(ReportedContact::parse)
                        .collect::<Option<_>>()?,
                })
            }
            _ => None,
        }
    }
}

impl ReportedContact {
    fn into_value(self) -> Value {
        let (kind, target) = match self {
            Self::Touch => (0, None),
            Self::Hit(target) => (1, target),
            Self::AreaEntry(target) => (2, target),
        };
        let mut parts = vec![Value::Int(kind)];
        if let Some(ParentRef { anchor, path }) = target {
            parts.extend([Value::Int(anchor.0.cast_signed()), Value::String(path)]);
        }
        Value::Array(parts)
    }

    fn parse(value: &Value) -> Option<Self> {
        let Value::Array(parts) = value else {
            return None;
        };
        let (kind, target) = parts.split_first()?;
        let target = match target {
            [] => None,
            [Value::Int(anchor), Value::String(path)] if path.len() <= MAX_NAME_BYTES => {
                Some(ParentRef {
                    anchor: NodeId(anchor.cast_unsigned()),
                    path: path.clone(),
                })
            }
            _ => return None,
        };
        match kind {
            Value::Int(0) => Some(Self::Touch),
            Value::Int(1) => Some(Self::Hit(target)),
            Value::Int(2) => Some(Self::AreaEntry(target)),
            _ => None,
        }
    }
}

fn call(node: NodeId, arguments: Vec<Value>) -> Mutation {
    Mutation::Call {
        node,
        method: ContactReport::METHOD.to_owned(),
        arguments,
        receivers: Receivers::Everyone,
    }
}

/// Appends to a list of at most [`CONTACTS_MAX`] items, which drops its oldest one.
pub(super) fn push_recent<T>(list: &mut Vec<T>, item: T) {
    if list.len() == CONTACTS_MAX {
        list.remove(0);
    }
    list.push(item);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_report_within_the_limits_is_parsed() {
        for (count, bytes, is_valid) in [
            (CONTACTS_MAX, MAX_NAME_BYTES, true),
            (CONTACTS_MAX + 1, 1, false),
            (1, MAX_NAME_BYTES + 1, false),
        ] {
            let (anchor, path) = (NodeId(u64::MAX), "a".repeat(bytes));
            let report = ContactReport {
                seen: LogIndex(7),
                last_toucher: PlayerId(2),
                contacts: vec![ReportedContact::Hit(Some(ParentRef { anchor, path })); count],
            };
            let parsed = ContactReport::parse(&report.clone().into_arguments());
            assert_eq!(parsed, is_valid.then_some(report));
        }
    }
}
