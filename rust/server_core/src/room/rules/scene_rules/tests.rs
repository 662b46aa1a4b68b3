//! Tests for detecting nodes with outdated rules.

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex},
    message::{Change, LogEntry, PlayerEntry},
};
use synced_testbed::builders::authored_node;

use super::*;

fn rules(write: &str) -> SceneRules {
    let policy = format!(
        "{{\"write\": \"{write}\", \"call\": \"Anyone\", \"transfer\": \"Always\", \"on_owner_left\": \"Release\", \"players_can_despawn\": false}}"
    );
    let node = format!(
        "{{\"path\": \"SyncedNode\", \"root\": \"\", \"policy\": {policy}, \"properties\": []}}"
    );
    let file = format!(
        "{{\"protocol\": {}, \"opened\": [{{\"path\": \"Main\", \"scene\": \"main\"}}], \"scenes\": {{\"main\": {{\"nodes\": [{node}], \"spawners\": []}}}}}}",
        synced_protocol::control::PROTOCOL_VERSION
    );
    SceneRules::new(SceneRulesFile::parse(&file).unwrap())
}

#[test]
fn nodes_spawned_under_different_rules_are_detected() {
    let old = rules("Owner");
    let (id, declared) = old.declared.iter().next().unwrap();
    let player = PlayerEntry {
        player: PlayerId(1),
        name: "Ann".to_owned(),
        hosts: false,
        roles: Vec::new(),
        host_rights: false,
        identity: None,
    };
    let joined = Change::PlayerJoined {
        player,
        key_hash: Default::default(),
        network: Default::default(),
        admission: None,
    };
    let spawn = Spawn {
        name: "Main".to_owned(),
        policy: declared.rules.policy,
        ..authored_node(*id)
    };
    let spawned = Change::Transaction {
        player: PlayerId(1),
        seq: ClientSeq(1),
        transaction: Mutation::Spawn(spawn).into(),
    };
    let mut world = World::new();
    for (index, change) in (1..).zip([joined, spawned]) {
        let hlc = HlcTimestamp(index);
        let entry = LogEntry { hlc, change };
        let applied = world.apply(LogIndex(index), &entry, &mut Vec::new());
        assert!(applied.is_ok());
    }
    assert!(old.outdated(&world).is_empty());
    assert_eq!(rules("Anyone").outdated(&world), ["Main"]);
}
