//! Tests the difference between two worlds, as events.

use crate::common::{
    authored_cup, cup, give, ms, paint, root,
    scripted::{ME, OTHER, ScriptedServer, transaction, welcome},
    under,
};
use proptest::prelude::*;
use synced_client::{SessionConfig, limits::SNAPSHOT_LIVE_MEMORY_MAX};
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, LogIndex, NodeId, PlayerId},
    limits::MAX_NODES,
    link::{CloseCode, CloseReason},
    memory::PROPERTY_BYTES,
    message::{
        Change, JoinKeyHash, LogEntry, NetworkHash, PlayerEntry, ServerMessage, SnapshotPart,
    },
    mutation::{Lane, Mutation, PropertyShape, Reshape},
    value::Value,
};
use synced_server_core::config::{LIVE_VALUES_BYTES_MAX, POSES_BYTES_MAX};
use synced_world::{SnapshotWriter, World};

// The client accepts every snapshot that a server can write.
const _: () = assert!(
    LIVE_VALUES_BYTES_MAX + POSES_BYTES_MAX + MAX_NODES * PROPERTY_BYTES
        <= SNAPSHOT_LIVE_MEMORY_MAX
);

/// A world that receives random changes and rejects some of them.
#[derive(Clone)]
struct RandomWorld {
    world: World,
    seq: u64,
    spawned: u32,
}

#[derive(Debug, Clone)]
enum WorldChange {
    Spawn { parent: u32 },
    Reparent { node: u32, parent: Option<u32> },
    Paint { node: u32 },
    Give { node: u32 },
    Despawn { node: u32 },
    Join { player: u32 },
    Leave { player: u32 },
}

impl RandomWorld {
    fn new() -> Self {
        let mut random = Self {
            world: World::new(),
            seq: 0,
            spawned: 0,
        };
        [ME, OTHER]
            .into_iter()
            .for_each(|player| random.join(player));
        random
    }

    fn step(&mut self, step: &WorldChange) {
        let count = self.spawned.max(1);
        let node = |number: u32| NodeId::spawned(OTHER, 1 + number % count);
        let mutation = match *step {
            WorldChange::Spawn { parent } => {
                self.spawned += 1;
                let mut spawn = cup(NodeId::spawned(OTHER, self.spawned), OTHER);
                if self.world.node(node(parent)).is_some() {
                    spawn.parent = under(node(parent));
                }
                Mutation::Spawn(spawn)
            }
            WorldChange::Reparent {
                node: moved,
                parent,
            } => Mutation::Reparent {
                node: node(moved),
                parent: parent.map_or_else(root, |parent| under(node(parent))),
            },
            WorldChange::Paint { node: painted } => paint(node(painted), 1),
            WorldChange::Give { node: given } => give(node(given), ME),
            WorldChange::Despawn { node: gone } => Mutation::Despawn { node: node(gone) },
            WorldChange::Join { player } => return self.join(PlayerId(100 + player)),
            WorldChange::Leave { player } => {
                let player = PlayerId(100 + player);
                return self.apply(Change::PlayerLeft { player });
            }
        };
        self.seq += 1;
        self.apply(transaction(OTHER, self.seq, mutation));
    }

    fn join(&mut self, player: PlayerId) {
        self.join_as(player, false);
    }

    fn join_as(&mut self, player: PlayerId, hosts: bool) {
        let name = format!("player {}", player.0);
        let player = PlayerEntry {
            player,
            name,
            hosts,
            roles: Vec::new(),
            host_rights: false,
            identity: None,
            team: Default::default(),
            returns: 0,
            is_muted: false,
            presence: Default::default(),
            whereabouts: None,
        };
        self.apply(Change::PlayerJoined {
            player,
            key_hash: JoinKeyHash::default(),
            network: NetworkHash::UNKNOWN,
            admission: None,
        });
    }

    fn apply(&mut self, change: Change) {
        let hlc = HlcTimestamp::ZERO;
        let index = self.world.log_index().next();
        let _ = self
            .world
            .apply(index, &LogEntry::new(hlc, change), &mut Vec::new());
    }

    fn parts(&self) -> Vec<SnapshotPart> {
        SnapshotWriter::new(self.world.clone(), HlcTimestamp::ZERO, 2_000).collect()
    }
}

fn steps() -> impl Strategy<Value = Vec<WorldChange>> {
    let any_node = || 0..64_u32;
    let step = prop_oneof![
        4 => any_node().prop_map(|parent| WorldChange::Spawn { parent }),
        4 => (any_node(), prop::option::of(any_node()))
            .prop_map(|(node, parent)| WorldChange::Reparent { node, parent }),
        2 => any_node().prop_map(|node| WorldChange::Paint { node }),
        1 => any_node().prop_map(|node| WorldChange::Give { node }),
        2 => any_node().prop_map(|node| WorldChange::Despawn { node }),
        1 => (0..4_u32).prop_map(|player| WorldChange::Join { player }),
        1 => (0..4_u32).prop_map(|player| WorldChange::Leave { player }),
    ];
    prop::collection::vec(step, 0..60)
}

fn show(script: &mut ScriptedServer, random: &RandomWorld) {
    let index = random.world.log_index().0;
    script.send_first(&ServerMessage::Welcome(welcome(ME, index)));
    for part in random.parts() {
        script.send(&ServerMessage::Snapshot(part));
    }
}

fn come_back(script: &mut ScriptedServer) {
    script.close(CloseReason::TimedOut);
    script.wait_for_attempt();
    script.connect();
}

proptest! {
    #[test]
    fn events_after_a_reconnect_turn_the_old_world_into_the_new_one(
        before in steps(), meanwhile in steps(), restarted: bool,
    ) {
        let mut random = RandomWorld::new();
        let mut script = ScriptedServer::new(SessionConfig::new(crate::common::game(), "ann"));
        before.iter().for_each(|step| random.step(step));
        script.connect();
        show(&mut script, &random);
        script.game.assert_equals(&random.world);

        // The server may even have restarted with a different world that reuses the same ids.
        if restarted {
            random = RandomWorld::new();
        }
        meanwhile.iter().for_each(|step| random.step(step));
        come_back(&mut script);
        let commits = script.game.commits.len();
        script.game.another_history = restarted;
        show(&mut script, &random);
        script.game.assert_equals(&random.world);
        prop_assert_eq!(script.game.commits.len(), commits + 1, "the difference is one commit");
        prop_assert_eq!(script.session.world().unwrap().digest(), random.world.digest());
    }
}

#[test]
fn a_different_node_with_a_known_id_replaces_its_whole_subtree() {
    let mut random = RandomWorld::new();
    random.step(&WorldChange::Spawn { parent: 0 });
    random.step(&WorldChange::Spawn { parent: 0 });
    let mut script = ScriptedServer::new(SessionConfig::new(crate::common::game(), "ann"));
    script.connect();
    show(&mut script, &random);
    come_back(&mut script);
    let mut other = RandomWorld::new();
    let mut spawn = cup(NodeId::spawned(OTHER, 1), OTHER);
    spawn.name = "Plate".into();
    other.apply(transaction(OTHER, 1, Mutation::Spawn(spawn)));
    script.game.another_history = true;
    show(&mut script, &other);
    script.game.assert_equals(&other.world);
}

#[test]
fn a_node_reshaped_while_disconnected_gets_its_new_properties() {
    let mut random = RandomWorld::new();
    let cup = authored_cup();
    random.apply(transaction(OTHER, 1, Mutation::Spawn(cup.clone())));
    let mut script = ScriptedServer::new(SessionConfig::new(crate::common::game(), "ann"));
    script.connect();
    show(&mut script, &random);
    come_back(&mut script);
    let added = PropertyShape {
        path: "added".into(),
        lane: Lane::Confirmed,
        value: Some(Value::Int(7)),
        is_typed: false,
    };
    let reshape = Reshape {
        node: cup.node,
        policy: cup.policy,
        properties: vec![added],
        file: Default::default(),
    };
    random.apply(transaction(PlayerId::SERVER, 0, Mutation::Reshape(reshape)));
    show(&mut script, &random);
    script.game.assert_equals(&random.world);
}

#[test]
fn a_world_reset_while_disconnected_is_reported_on_reconnect() {
    let mut random = RandomWorld::new();
    let host = PlayerId(90);
    random.join_as(host, true);
    let cup = authored_cup();
    random.apply(transaction(host, 1, Mutation::Spawn(cup.clone())));
    random.apply(transaction(host, 2, Mutation::Despawn { node: cup.node }));
    assert_eq!(random.world.despawned().count(), 1);
    let mut script = ScriptedServer::new(SessionConfig::new(crate::common::game(), "ann"));
    script.connect();
    show(&mut script, &random);
    come_back(&mut script);
    show(&mut script, &random);
    assert_eq!(script.game.world_resets, 0);
    come_back(&mut script);
    let nodes = vec![NodeId::ROOT];
    random.apply(transaction(host, 3, Mutation::EndScene { nodes }));
    random.apply(transaction(host, 4, Mutation::Spawn(cup)));
    show(&mut script, &random);
    assert_eq!(script.game.world_resets, 1);
    script.game.assert_equals(&random.world);
}

#[test]
fn a_tombstone_cleared_while_disconnected_is_reported_individually() {
    let mut random = RandomWorld::new();
    let cup = authored_cup();
    random.apply(transaction(OTHER, 1, Mutation::Spawn(cup.clone())));
    random.apply(transaction(OTHER, 2, give(cup.node, OTHER)));
    random.apply(transaction(OTHER, 3, Mutation::Despawn { node: cup.node }));
    assert_eq!(random.world.count_despawned(), 1);
    let mut script = ScriptedServer::new(SessionConfig::new(crate::common::game(), "ann"));
    script.connect();
    show(&mut script, &random);
    come_back(&mut script);
    let nodes = vec![cup.node];
    let server = PlayerId::SERVER;
    random.apply(transaction(server, 0, Mutation::EndScene { nodes }));
    show(&mut script, &random);
    assert_eq!(script.game.world_resets, 0);
    assert_eq!(script.game.returned, [cup.node]);
    script.game.assert_equals(&random.world);
}

#[test]
fn an_endless_snapshot_is_refused() {
    let mut script = ScriptedServer::new(SessionConfig::new(crate::common::game(), "ann"));
    script.connect();
    script.send_first(&ServerMessage::Welcome(welcome(ME, 10)));
    let pose = synced_protocol::message::LivePose {
        node: NodeId(1),
        sent_at: ms(1),
        batch: vec![0; 500],
    };
    let part = SnapshotPart {
        log_index: LogIndex(10),
        poses: vec![pose; 120],
        ..SnapshotPart::default()
    };
    let frame = synced_protocol::control::encode(&ServerMessage::Snapshot(part)).unwrap();
    let parts_max = SNAPSHOT_LIVE_MEMORY_MAX / (120 * (PROPERTY_BYTES + 500));
    for _ in 0..parts_max {
        script.frame(frame.clone());
    }
    assert_eq!(script.closed_with(), None);
    script.frame(frame);
    assert_eq!(script.closed_with(), Some(CloseCode::Malformed));
    assert_eq!(script.game.decisions.get(&ClientSeq(1)), None);
}
