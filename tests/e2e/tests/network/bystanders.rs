//! Two players who keep playing while other clients misbehave.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use synced_harness::{Failure, Outcome, server::SyncedServer};
use synced_protocol::{
    id::{ClientSeq, PropertyId},
    mutation::Lane,
    value::Value,
};

use crate::scripted::{ReceivedEvents, ScriptedPlayer};

/// The interval between two writes of a player.
const WRITE: Duration = Duration::from_millis(4);
/// Large enough to exceed the transport's buffers for a client that never reads.
const WRITE_BYTES: usize = 4_000;
/// The minimum number of writes, so that they overlap with all attacks.
const WRITES_MIN: u64 = 500;

/// Two players who write their own nodes, and watch each other's.
pub(crate) struct Bystanders {
    stop: Arc<AtomicBool>,
    thread: JoinHandle<Outcome>,
}

impl Bystanders {
    pub(crate) fn start(server: &SyncedServer) -> Outcome<Self> {
        let players = [
            ScriptedPlayer::join(server, "Ann")?,
            ScriptedPlayer::join(server, "Ben")?,
        ];
        let stop = Arc::<AtomicBool>::default();
        let thread = thread::spawn({
            let stop = stop.clone();
            move || play(players, &stop)
        });
        Ok(Self { stop, thread })
    }

    /// Stops the players, and checks that every write was confirmed and that both saw it exactly
    /// once and in order.
    pub(crate) fn assert_undisturbed(self) -> Outcome {
        self.stop.store(true, Ordering::Relaxed);
        self.thread
            .join()
            .map_err(|_| Failure::new("the players were disturbed: see above"))?
    }
}

fn play(mut players: [ScriptedPlayer; 2], stop: &AtomicBool) -> Outcome {
    let nodes = players
        .each_mut()
        .map(|player| player.spawn(vec![(Lane::Confirmed, number(0))]));
    let mut written = 0;
    while !stop.load(Ordering::Relaxed) {
        written += 1;
        for (player, node) in players.iter_mut().zip(nodes) {
            player.set(node, PropertyId(0), number(written));
            player.frame();
        }
        thread::sleep(WRITE);
    }
    assert!(written > WRITES_MIN, "only {written} writes");
    let expected: Vec<_> = (0..=written).map(number).collect();
    for player in &mut players {
        let all = |seen: &ReceivedEvents| {
            nodes
                .iter()
                .all(|node| seen.count(*node, PropertyId(0)) >= expected.len())
        };
        player.until("notified of every write", all)?;
    }
    for player in players {
        let seen = player.leave()?;
        let proposals: Vec<_> = (1..=written + 1).map(ClientSeq).collect();
        assert_eq!(
            seen.confirmed, proposals,
            "proposals were not all confirmed in order"
        );
        assert_eq!((seen.rejected, seen.losses), (Vec::new(), 0));
        for node in nodes {
            assert!(
                seen.values[&(node, PropertyId(0))] == expected,
                "writes did not all arrive in order"
            );
        }
    }
    Ok(())
}

/// A large value that contains a number. It shares no bytes with the last one, so it is sent whole.
fn number(number: u64) -> Value {
    let mut bytes = vec![number as u8; WRITE_BYTES];
    bytes[..8].copy_from_slice(&number.to_le_bytes());
    Value::PackedByteArray(bytes)
}
