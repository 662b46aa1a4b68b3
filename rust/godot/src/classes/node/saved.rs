//! `SyncedNode`: the state that outlasts a round.

use godot::{classes::ProjectSettings, prelude::*};
use synced_protocol::mutation::{Lane, Policy};

use super::SyncedNode;
use crate::engine::property_path::PropertyPath;

const BALANCES: &str = "synced_node/servers/balances";

impl SyncedNode {
    /// Returns [`Policy::saved`] for the synced properties, which are in the order of their ids.
    pub(super) fn saved_mask(&self, properties: &[(String, Lane)]) -> u64 {
        if self.saved {
            return Policy::SAVED_NODE;
        }
        let balances = ProjectSettings::singleton()
            .get_setting(BALANCES)
            .try_to_relaxed()
            .unwrap_or_default();
        let saved: Vec<_> = canonical(&self.saved_properties)
            .chain(canonical(&balances))
            .collect();
        let indexed = (0..u64::BITS).zip(properties);
        indexed.fold(0, |mask, (index, (path, _))| {
            mask | u64::from(saved.contains(path)) << index
        })
    }

    /// Returns a message for each saved property that is not synced.
    pub(super) fn saved_faults(
        &self,
        properties: &[(String, Lane)],
    ) -> impl Iterator<Item = String> {
        canonical(&self.saved_properties)
            .filter(|saved| !properties.iter().any(|(path, _)| path == saved))
            .map(|path| {
                format!(
                    "Saved Properties lists \"{path}\", which is not synced. Correct the name, or \
                     add it to Synced Properties"
                )
            })
    }
}

fn canonical(paths: &PackedStringArray) -> impl Iterator<Item = String> {
    paths
        .as_slice()
        .iter()
        .map(|path| PropertyPath::parse(&path.to_string()).canonical())
}
