//! The peak resident memory of a game whose server fills the largest buffers at the same time.

use synced_client::limits::HOSTILE_SERVER_MEMORY_MAX;
use synced_harness::{Outcome, print_uncaptured};
use synced_protocol::{
    id::{LogIndex, NodeId, PlayerId, PropertyId},
    limits::{MAX_NODE_MEMORY_BYTES, MAX_WORLD_MEMORY_BYTES},
    message::{LiveEntry, NodeEntry, ServerMessage, SnapshotPart},
    mutation::{Lane, ParentRef, Spawn},
    value::Value,
};
use synced_testbed::builders;

use super::{
    Victim, property,
    server::{HostileServer, now},
    spawn,
};

const THING: u16 = 2;
const SMALL_NODES: usize = 100_000;
const IS_OFFLINE: &str = "SyncedSession.get_state() == SyncedSession.STATE_OFFLINE";

/// A game that is connected to a hostile server.
struct Siege {
    victim: Victim,
    server: HostileServer,
    memory_before: usize,
}

impl Siege {
    fn begin(name: &str) -> Outcome<Self> {
        let mut victim = Victim::start(&format!("hostile-memory-{name}"))?;
        victim.player.run(
            "ProjectSettings.set_setting('synced_node/tuning/apply_budget_usec', 1_000_000)",
        )?;
        Ok(Self {
            memory_before: victim.peak_memory()?,
            server: victim.connect()?,
            victim,
        })
    }

    /// Sends a world, and waits until the game has applied it or has left. Returns the game's
    /// fault. The game then accepts another world.
    fn send_world(&mut self, count: usize, node: impl Fn(usize) -> Spawn) -> Outcome<String> {
        let entry = |spawn: Spawn| NodeEntry {
            last_toucher: Default::default(),
            versions: vec![LogIndex(1); spawn.properties.len()],
            spawn,
            simulator: Default::default(),
            moved_from: None,
            audience: None,
            location: None,
            attachment: None,
            is_gift: false,
            round: Default::default(),
        };
        let per_part = (MAX_NODE_MEMORY_BYTES / 4 / node(0).memory_bytes()).max(1);
        for first in (0..count).step_by(per_part) {
            let nodes = (first..count).take(per_part).map(&node);
            self.server.send(&ServerMessage::Snapshot(SnapshotPart {
                nodes: nodes.map(entry).collect(),
                ..self.server.snapshot_part()
            }))?;
        }
        self.server.send_snapshot()?;
        let PlayerId(marker) = self.server.add_player(false)?;
        let player = &mut self.victim.player;
        player.until(&format!(
            "{IS_OFFLINE} or SyncedSession.get_players().has({marker})"
        ))?;
        self.server.fail_audit()?;
        player.get("SyncedSession.get_error_code()")
    }

    /// Begins the next world with 45 MiB of live values.
    fn send_live_values(&self) -> Outcome {
        let entry = LiveEntry {
            node: NodeId(5),
            property: PropertyId(0),
            stamp: now(),
            value: Value::Array(vec![Value::Nil; 6_500]),
        };
        let part = ServerMessage::Snapshot(SnapshotPart {
            live: vec![entry],
            ..self.server.snapshot_part()
        });
        (0..90).try_for_each(|_| self.server.send(&part))
    }

    fn assert_within_bound(&mut self, stage: &str) -> Outcome {
        let growth = self.victim.peak_memory()? - self.memory_before;
        print_uncaptured(&format!("{stage}: {} MiB more memory", growth >> 20))?;
        assert!(growth < HOSTILE_SERVER_MEMORY_MAX);
        self.victim.assert_unharmed()
    }
}

fn below(path: &str) -> ParentRef {
    ParentRef {
        anchor: NodeId::ROOT,
        path: path.to_owned(),
    }
}

/// A node of a scene that the game has not opened, so that no instance adds to the memory.
fn small_node(number: usize) -> Spawn {
    let name = format!("Crate{number}");
    let node = NodeId::derived(NodeId::ROOT, &name);
    let vector = |path| property(path, Value::Vector3([1.5; 3]));
    Spawn {
        name,
        parent: below("World/Crates"),
        properties: vec![vector("position"), vector("rotation")],
        ..builders::authored_node(node)
    }
}

/// An instance whose script receives `value`.
fn thing(number: usize, value: &Value) -> Spawn {
    let properties = vec![
        property("color", Value::Color([1.0; 4])),
        property("label", Value::String(String::new())),
        property("value", value.clone()),
        builders::property("position", Lane::Live, Value::Vector3([0.0; 3])),
    ];
    let node = NodeId::spawned(PlayerId::SERVER, 1 + number as u32);
    Spawn {
        parent: below("Player/World"),
        ..spawn(node, THING, properties)
    }
}

#[test]
fn a_world_of_100_000_nodes_fits_and_can_be_repaired_but_a_second_one_ends_the_session() -> Outcome
{
    let mut siege = Siege::begin("nodes")?;
    assert_eq!(siege.send_world(SMALL_NODES, small_node)?, "");
    siege.assert_within_bound("100,000 nodes")?;
    let changed = |number| {
        let mut node = small_node(number);
        if number % 5 == 0 {
            node.properties[0].value = Value::Vector3([2.5; 3]);
        }
        node
    };
    assert_eq!(siege.send_world(SMALL_NODES, changed)?, "");
    siege.assert_within_bound("a fifth repaired")?;
    let fault = siege.send_world(SMALL_NODES, |index| small_node(SMALL_NODES + index))?;
    siege.assert_within_bound("all replaced")?;
    assert_eq!(fault, "out_of_memory");

    // The bound is that of one session, which is freed in the frame after its thread has ended.
    siege.victim.player.until(
        "not Array(DirAccess.get_directories_at('/proc/self/task')).any(func(id): \
         var name := FileAccess.open('/proc/self/task/%s/comm' % id, FileAccess.READ); \
         return name != null and name.get_line() == 'synced-client')",
    )?;
    siege.victim.player.run("await seconds(0.1)")?;
    siege.server = siege.victim.connect()?;
    assert_eq!(siege.send_world(SMALL_NODES, small_node)?, "");
    siege.assert_within_bound("joined again")
}

#[test]
fn worlds_of_the_values_that_expand_most_stay_within_the_bound() -> Outcome {
    let pair = Value::Dictionary(vec![(Value::Nil, Value::Nil)]);
    let references = (1..=1_700).map(|index| Value::Node(NodeId(index << 40)));
    for (name, items) in [
        ("nulls", vec![Value::Nil; 5_500]),
        ("dictionaries", vec![pair; 600]),
        ("arrays", vec![Value::Array(vec![Value::Nil]); 1_600]),
        ("strings", vec![Value::String("a".into()); 2_800]),
        ("references", references.collect()),
    ] {
        let (length, value) = (items.len(), Value::Array(items));
        let count = MAX_WORLD_MEMORY_BYTES / thing(0, &value).memory_bytes() - 1;
        let mut siege = Siege::begin(name)?;
        // The players of two addresses can fill this much of an honest server's world.
        assert_eq!(
            siege.send_world(count * 3 / 4, |index| thing(index, &value))?,
            ""
        );
        let shown = "world.get_child(-1).value.size()";
        assert_eq!(siege.victim.player.get::<usize>(shown)?, length);
        siege.send_world(count, |index| thing(index, &value))?;
        siege.send_live_values()?;
        let fault = siege.send_world(count, |index| thing(count + index, &value))?;
        siege.assert_within_bound(name)?;
        assert_eq!(fault, "out_of_memory");
    }
    Ok(())
}
