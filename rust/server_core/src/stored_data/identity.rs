//! Finds and removes what a world stores under a player's identity.

use synced_events::json;
use synced_protocol::{
    dormant::DormantValue,
    id::PropertyId,
    mutation::{Mutation, Transaction},
    player_data::{RECORD_DATA, record_id},
    value::Value,
};
use synced_world::{Node, World};

use super::json_value::{key_text, to_json};
use crate::requests::{FoundValue, IdentityData, IdentityText};

/// The size of one room's findings, in bytes of JSON. Any player can store another's identity.
const FOUND_BYTES_MAX: usize = 4 << 20;
/// The number of properties that are rewritten at once.
const ERASED_PROPERTIES_MAX: usize = 64;

/// Returns the player, the entries and the mentions of an identity.
pub(crate) fn find(identity: &IdentityText, world: &World) -> IdentityData {
    let mut search = Search {
        identity,
        world,
        keys: Vec::new(),
        bytes: 0,
        found: IdentityData::default(),
    };
    for node in stored_nodes(world) {
        if is_record_of(identity, node) {
            if let Some(property) = node.property(RECORD_DATA) {
                let entry =
                    search.describe(node, Some(json::property_name(property)), property.value());
                search.found.entries.extend(entry);
            }
            continue;
        }
        for name in [node.name(), &node.parent().path] {
            if identity.is_in(name) {
                search.visit(node, None, &Value::String(name.to_owned()));
            }
        }
        for property in node.properties() {
            search.visit(node, Some(json::property_name(property)), property.value());
        }
        for kept in node.dormant() {
            if is_sealed_for(identity, kept) && !kept.is_mark() {
                let entry = search.describe(node, Some(&kept.path), &kept.value);
                search.found.entries.extend(entry);
            } else if is_sealed_for(identity, kept) {
                for property in node.properties() {
                    let name = Some(json::property_name(property));
                    let mention = search.describe(node, name, property.value());
                    search.found.mentions.extend(mention);
                }
            } else {
                search.visit(node, Some(&kept.path), &kept.value);
            }
        }
    }
    let player = world.players().find(|(_, player)| {
        player
            .identity()
            .is_some_and(|own| identity.is_in(&own.to_string()))
    });
    IdentityData {
        player_name: player.map(|(_, player)| player.name().to_owned()),
        ..search.found
    }
}

/// Leaves out the mirrors of players' data, which follow their records.
pub(super) fn stored_nodes(world: &World) -> impl Iterator<Item = &Node> {
    world.nodes().filter(|node| !node.id().is_mirror())
}

fn is_record_of(identity: &IdentityText, node: &Node) -> bool {
    identity.is_in(node.name()) && node.id() == record_id(node.name())
}

fn is_sealed_for(identity: &IdentityText, kept: &DormantValue) -> bool {
    (kept.sealed_for).is_some_and(|owner| identity.is_in(&owner.to_string()))
}

struct Search<'a> {
    identity: &'a IdentityText,
    world: &'a World,
    /// The way from the property to the visited value.
    keys: Vec<String>,
    bytes: usize,
    found: IdentityData,
}

impl Search<'_> {
    fn visit(&mut self, node: &Node, property: Option<&str>, value: &Value) {
        if self.found.truncated || !contains(value, self.identity) {
            return;
        }
        match value {
            Value::Dictionary(pairs) => {
                for (key, item) in pairs {
                    self.keys.push(key_text(key));
                    if contains(key, self.identity) {
                        let entry = self.describe(node, property, item);
                        self.found.entries.extend(entry);
                    } else {
                        self.visit(node, property, item);
                    }
                    self.keys.pop();
                }
            }
            Value::Array(items) => {
                for (index, item) in items.iter().enumerate() {
                    self.keys.push(index.to_string());
                    self.visit(node, property, item);
                    self.keys.pop();
                }
            }
            Value::PackedStringArray(texts) => {
                let items = texts.iter().cloned().map(Value::String).collect();
                self.visit(node, property, &Value::Array(items));
            }
            text => {
                let mention = self.describe(node, property, text);
                self.found.mentions.extend(mention);
            }
        }
    }

    /// Returns `None` once the findings are too large.
    fn describe(
        &mut self,
        node: &Node,
        property: Option<&str>,
        value: &Value,
    ) -> Option<FoundValue> {
        let found = FoundValue {
            node: json::Hex(node.id().0).to_string(),
            path: json::path(self.world, node.id()),
            property: property.map(str::to_owned),
            keys: self.keys.clone(),
            value: to_json(value),
        };
        self.bytes += serde_json::to_vec(&found).map_or(0, |text| text.len());
        self.found.truncated = self.bytes > FOUND_BYTES_MAX;
        (!self.found.truncated).then_some(found)
    }
}

/// Returns transactions that remove some of an identity's entries, or none if there are no entries.
pub(super) fn plan_erasure(identity: &IdentityText, world: &World) -> Vec<Transaction> {
    if let Some(record) = world.nodes().find(|node| is_record_of(identity, node)) {
        // A despawn would leave a tombstone, and the player could never store anything again.
        return vec![
            Mutation::EndScene {
                nodes: vec![record.id()],
            }
            .into(),
        ];
    }
    let properties = stored_nodes(world).flat_map(|node| {
        (0..)
            .zip(node.properties())
            .map(|(index, property)| (node.id(), PropertyId(index), property.value()))
    });
    let transactions = properties
        .filter(|(.., value)| contains(value, identity))
        .filter_map(|(node, property, value)| {
            let mut value = value.clone();
            (erase(&mut value, identity) > 0).then(|| {
                let properties = vec![(property, value)];
                Mutation::SetProperties { node, properties }.into()
            })
        });
    let dormant = world.dormant_nodes().filter_map(|node| {
        let (node, mut values) = (node.id(), node.dormant().to_vec());
        let mut erased = 0;
        values.retain_mut(|kept| {
            // A private node would be revealed without its mark.
            let is_own = is_sealed_for(identity, kept) && !kept.is_mark();
            erased += usize::from(is_own) + erase(&mut kept.value, identity);
            !is_own
        });
        (erased > 0).then(|| Mutation::SetDormant { node, values }.into())
    });
    transactions
        .chain(dormant)
        .take(ERASED_PROPERTIES_MAX)
        .collect()
}

/// Returns the number of removed entries.
fn erase(value: &mut Value, identity: &IdentityText) -> usize {
    match value {
        Value::Dictionary(pairs) => {
            let own = pairs
                .extract_if(.., |(key, _)| contains(key, identity))
                .count();
            own + pairs
                .iter_mut()
                .map(|(_, item)| erase(item, identity))
                .sum::<usize>()
        }
        Value::Array(items) => items.iter_mut().map(|item| erase(item, identity)).sum(),
        _ => 0,
    }
}

fn contains(value: &Value, identity: &IdentityText) -> bool {
    match value {
        Value::String(text) | Value::StringName(text) | Value::NodePath(text) => {
            identity.is_in(text)
        }
        Value::PackedStringArray(texts) => texts.iter().any(|text| identity.is_in(text)),
        Value::Array(items) => items.iter().any(|item| contains(item, identity)),
        Value::Dictionary(pairs) => pairs
            .iter()
            .any(|(key, item)| contains(key, identity) || contains(item, identity)),
        _ => false,
    }
}
