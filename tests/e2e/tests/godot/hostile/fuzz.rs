//! Arbitrary well-formed messages, and floods of the messages that take the most memory.

use std::env;

use synced_client::limits::HOSTILE_SERVER_MEMORY_MAX;
use synced_harness::{Outcome, print_uncaptured};
use synced_protocol::{
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId},
    message::{Change, LiveEntry, ServerMessage, SnapshotPart},
    mutation::Rejection,
    push::{Packed, ValueName, ValueUpdate, ValueWriter},
    value::Value,
};

use super::{
    Victim,
    arbitrary::Arbitrary,
    call, scene_node,
    server::{HostileServer, VICTIM, now},
};

/// The environment variable with the number of sessions. Session N has the seed N.
const SESSIONS_VARIABLE: &str = "SYNCED_NODE_FUZZ_SESSIONS";
const SESSIONS_DEFAULT: u64 = 6;
const BATCHES_PER_SESSION: usize = 30;
const MESSAGES_PER_BATCH: usize = 60;

#[test]
fn arbitrary_messages_cannot_load_files_run_code_or_crash_the_game() -> Outcome {
    let sessions = env::var(SESSIONS_VARIABLE)
        .ok()
        .and_then(|count| count.parse().ok());
    let mut victim = Victim::start("hostile-fuzz")?;
    let memory = victim.peak_memory()?;
    let (mut commits, mut nodes) = (0, 0);
    for seed in 0..sessions.unwrap_or(SESSIONS_DEFAULT) {
        println!("seed {seed}");
        let mut arbitrary = Arbitrary::new(seed, victim.outside_scene());
        let mut server = victim.join()?;
        let mut players = [
            PlayerId::SERVER,
            server.add_player(true)?,
            server.add_player(false)?,
        ];
        for batch in 0..BATCHES_PER_SESSION {
            commits += send_batch(&mut server, &mut arbitrary, &players, batch)?;
            if arbitrary.random.chance(0.1) {
                server.remove_player(players[2])?;
                players[2] = server.add_player(false)?;
            }
            victim.settle(&mut server)?;
        }
        // If the game had left the session, it would have ignored most of the messages.
        assert!(victim.player.get::<bool>("SyncedSession.is_joined()")?);
        nodes += victim
            .player
            .get::<usize>("SyncedSession.debug.get_stats().frame.nodes")?;
        break_protocol(&mut server, &mut arbitrary, players[1])?;
        drop(server);
        reopen(&mut victim)?;
        victim.assert_unharmed()?;
    }
    let growth = victim.peak_memory()? - memory;
    print_uncaptured(&format!(
        "{commits} commits, {nodes} nodes, {} MiB more memory",
        growth >> 20
    ))?;
    assert!(
        commits > 1_000 && nodes > 50,
        "too few messages had an effect"
    );
    assert!(growth < HOSTILE_SERVER_MEMORY_MAX);
    Ok(())
}

#[test]
fn floods_of_values_that_expand_when_decoded_stay_within_the_memory_bound() -> Outcome {
    let mut victim = Victim::start("hostile-memory")?;
    let memory = victim.peak_memory()?;
    // An element takes one byte on the wire, and dozens in memory.
    let nils = |count| Value::Array(vec![Value::Nil; count]);
    for count in [15_900, 1_000, 250] {
        let server = victim.connect()?;
        let entry = LiveEntry {
            node: NodeId(5),
            property: PropertyId(0),
            stamp: now(),
            value: nils(count),
        };
        let part = ServerMessage::Snapshot(SnapshotPart {
            live: vec![entry; 60_000 / count],
            ..server.snapshot_part()
        });
        flood(&mut victim, || server.send(&part))?;
        drop(server);
        reopen(&mut victim)?;

        let mut server = victim.join()?;
        let guest = server.add_player(false)?;
        // Make the game fall behind, so that the calls queue up.
        victim
            .player
            .run("ProjectSettings.set_setting('synced_node/tuning/apply_budget_usec', 100)")?;
        let greet = call(
            scene_node("/First"),
            "greet",
            vec![nils(count); (30_000 / count).min(16)],
        );
        flood(&mut victim, || server.act(guest, greet.clone()).map(drop))?;
        victim.player.run(
            "ProjectSettings.set_setting('synced_node/tuning/apply_budget_usec', 1_000_000)",
        )?;
        drop(server);
        reopen(&mut victim)?;
    }
    let growth = victim.peak_memory()? - memory;
    print_uncaptured(&format!("{} MiB more memory", growth >> 20))?;
    assert!(growth < HOSTILE_SERVER_MEMORY_MAX);
    victim.assert_unharmed()
}

/// Sends up to 600 messages, slowly enough for the connection, or until the game has left.
fn flood(victim: &mut Victim, mut send: impl FnMut() -> Outcome) -> Outcome {
    for _ in 0..60 {
        (0..10).try_for_each(|_| send())?;
        if victim
            .player
            .get("SyncedSession.get_state() == SyncedSession.STATE_OFFLINE")?
        {
            break;
        }
    }
    Ok(())
}

/// Sends commits and live values. Returns the number of commits.
fn send_batch(
    server: &mut HostileServer,
    arbitrary: &mut Arbitrary,
    players: &[PlayerId],
    batch: usize,
) -> Outcome<usize> {
    let mut commits = 0;
    let mut writer = ValueWriter::default();
    for message in 0..MESSAGES_PER_BATCH {
        let player = arbitrary.pick(players);
        let transaction = arbitrary.transaction(server, player);
        commits += usize::from(server.act(player, transaction)?);

        let node = arbitrary.node(server);
        let owner = server
            .world()
            .node(node)
            .map_or(player, |node| node.owner());
        writer.begin((batch * MESSAGES_PER_BATCH + message) as u32, now());
        let (property, value) = (arbitrary.property_id(), arbitrary.value(server, 1));
        let player = arbitrary.pick(&[owner, owner, player]);
        if let Some(packed) = &Packed::new(&value, None, &mut Vec::new()) {
            let name = ValueName {
                node,
                property,
                player,
            };
            writer.add(ValueUpdate {
                name,
                stamp: now(),
                is_thinned: false,
                packed,
            });
        }
        if let Some(datagram) = writer.finish() {
            server.send_datagram(datagram)?;
        }
    }
    Ok(commits)
}

/// Sends messages that are well-formed but invalid in the current state. The game may end the
/// session after any of them.
fn break_protocol(
    server: &mut HostileServer,
    arbitrary: &mut Arbitrary,
    host: PlayerId,
) -> Outcome {
    for _ in 0..20 {
        let seq = ClientSeq(arbitrary.pick(&[0, 1, 1_000, u64::MAX]));
        match arbitrary.random.below(4) {
            0 => server.send(&ServerMessage::Rejected {
                seq,
                log_index: LogIndex(u64::MAX),
                reason: Rejection::NodeDespawned(arbitrary.node(server)),
            })?,
            1 => server.send_snapshot()?,
            _ => {
                let player = arbitrary.pick(&[host, VICTIM, PlayerId::MAX]);
                let transaction = arbitrary.transaction(server, player);
                server.commit_unchecked(Change::Transaction {
                    player,
                    seq,
                    transaction,
                })?;
            }
        }
    }
    Ok(())
}

/// Waits for the session to end, and replaces what is left of the scene with a new instance.
fn reopen(victim: &mut Victim) -> Outcome {
    victim
        .player
        .until("SyncedSession.get_state() == SyncedSession.STATE_OFFLINE")?;
    victim.player.run(
        "for node in player.get_tree().root.find_children(\"*\", \"SyncedNode\", true, false):
\tnode.get_root().queue_free()
await seconds(0.1)
open(\"purses\")",
    )
}
