//! Players whose cursor does not reach, or whose world is wrong, pay only for what differs.

use synced_client::{SessionConfig, command::SessionCommand};
use synced_protocol::{
    id::{NodeId, PlayerId},
    link::CloseCode,
    message::ClientMessage,
    mutation::Mutation,
    sketch::{Epsilon, Occasion, SketchCells},
    time::Micros,
    value::Value,
    view::{Location, Observers, Visibility},
};
use synced_server_core::config::{AUDIT_INTERVAL, REPAIR_INTERVAL, SKETCH_TIMEOUT};

use crate::{
    messages::{CONFIRMED, despawn, give, instance, set, steps},
    net::{Net, client_config, server},
};

const SOON: Micros = Micros::from_millis(300);
const NODES: u32 = 1_000;

/// One server with a short resume buffer, a builder, and a visitor who looks from the origin.
fn room(epsilon: Epsilon, visibility: impl Fn(u32) -> Visibility) -> (Net, usize, usize) {
    let mut net = Net::stopped(1, |_| Default::default());
    (net.config.epsilon, net.config.limits.resume_frames_max) = (epsilon, 2);
    net.are_players_local = true;
    net.start_all();
    net.wait_for_leader();
    let builder = net.join("Builder");
    let id = net.client(builder).id();
    for first in (1..=NODES).step_by(100) {
        let spawn = |counter| {
            let mut spawn = instance(id, counter);
            spawn.policy.visibility = visibility(counter);
            Mutation::Spawn(spawn)
        };
        let place = |counter| {
            (
                NodeId::spawned(id, counter),
                Location::At([counter as f32 / 10.0, 0.0, 0.0]),
            )
        };
        let locate = Mutation::Locate {
            nodes: (first..first + 100).map(place).collect(),
        };
        net.propose(
            builder,
            steps((first..first + 100).map(spawn).chain([locate])),
        );
    }
    net.run(SOON);
    let visitor = begin(&mut net, "Visitor");
    net.run(SOON);
    (net, builder, visitor)
}

fn open_room() -> (Net, usize, usize) {
    room(Epsilon::DEFAULT, |_| Visibility::OPEN)
}

fn begin(net: &mut Net, name: &str) -> usize {
    net.begin_with(
        SessionConfig {
            observers: Observers::new([[0.0; 3]]),
            ..client_config(name)
        },
        None,
    )
}

/// Writes each of the nodes in a commit of its own.
fn write(net: &mut Net, builder: usize, counters: impl IntoIterator<Item = u32>, text: &str) {
    for counter in counters {
        net.propose(
            builder,
            set(
                net.own(builder, counter),
                CONFIRMED,
                Value::String(text.to_owned()),
            ),
        );
    }
    net.run(SOON);
}

/// Returns the bytes that a player receives until it has caught up.
fn reconnect(net: &mut Net, player: usize) -> usize {
    let before = net.received(player).traffic.len();
    net.reconnect(player);
    net.run(SOON);
    net.received(player).traffic.len() - before
}

/// The numbers of snapshots, patches and failed audits.
fn counts(net: &Net) -> [u64; 3] {
    let counters = net.core(server(1)).stats().counters;
    [
        counters.snapshots_sent,
        counters.reconciliations,
        counters.view_mismatches,
    ]
}

#[test]
fn a_late_resume_and_a_return_receive_only_the_differences() {
    let (mut net, builder, visitor) = open_room();
    let (first_join, cached) = (
        net.received(visitor).traffic.len(),
        net.client(visitor).world().clone(),
    );
    net.disconnect(visitor);
    write(&mut net, builder, 1..=10, "new");
    net.spawn(builder, NODES + 1);
    net.propose(
        builder,
        steps([
            despawn(net.own(builder, 20)),
            give(net.own(builder, 21), PlayerId::SERVER),
        ]),
    );
    net.run(SOON);
    assert!(reconnect(&mut net, visitor) < first_join / 20);

    let returner = begin(&mut net, "Returner");
    net.client_mut(returner).offer_world(cached);
    net.run(SOON);
    assert!(net.received(returner).traffic.len() < first_join / 20);
    net.assert_same_world();
    assert_eq!(counts(&net), [2, 2, 0]);
}

#[test]
fn a_world_that_differs_too_much_is_replaced_by_a_snapshot() {
    let (mut net, builder, _) = open_room();
    let (other, ..) = room(Epsilon::DEFAULT, |_| Visibility {
        radius_cm: 50_000,
        ..Visibility::OPEN
    });
    let stranger = begin(&mut net, "Stranger");
    net.client_mut(stranger)
        .offer_world(other.client(builder).world().clone());
    net.run(SOON);
    net.assert_same_world();
    assert_eq!(
        (net.received(stranger).sketch_requests.len(), counts(&net)),
        (1, [3, 0, 0])
    );
}

#[test]
fn an_audit_finds_and_repairs_a_wrong_world() {
    let (mut net, builder, visitor) = open_room();
    net.client_mut(visitor).ignores_updates = true;
    write(&mut net, builder, [7], "missed");
    net.client_mut(visitor).ignores_updates = false;
    assert_ne!(
        net.client(visitor).world().digest(),
        net.client(builder).world().digest()
    );
    net.run(AUDIT_INTERVAL);
    net.assert_same_world();
    assert_eq!(
        (net.received(visitor).welcomes.len(), counts(&net)),
        (1, [2, 1, 1])
    );
}

#[test]
fn a_repair_survives_the_loss_of_its_connection() {
    let (mut net, builder, visitor) = open_room();
    net.client_mut(visitor).ignores_updates = true;
    write(&mut net, builder, [7], "missed");
    net.client_mut(visitor).ignores_updates = false;
    write(&mut net, builder, [8], "seen");
    net.client_mut(visitor).ignores_sketch_requests = true;
    net.run_until(AUDIT_INTERVAL, |net| {
        !net.received(visitor).sketch_requests.is_empty()
    });
    net.disconnect(visitor);
    net.client_mut(visitor).ignores_sketch_requests = false;
    reconnect(&mut net, visitor);
    assert!(net.client(visitor).welcome().resumed);
    assert_eq!(
        net.client(visitor).world().digest(),
        net.client(builder).world().digest()
    );
}

#[test]
fn further_rounds_find_what_a_large_epsilon_has_missed() {
    let (mut net, builder, visitor) = room(Epsilon::new(0.25).unwrap(), |_| Visibility::OPEN);
    net.disconnect(visitor);
    write(&mut net, builder, 1..=100, "new");
    reconnect(&mut net, visitor);
    net.assert_same_world();
    let [snapshots, rounds, _] = counts(&net);
    assert!(
        snapshots == 2 && (2..10).contains(&rounds),
        "{snapshots} {rounds}"
    );
}

#[test]
fn sketches_and_digests_cover_exactly_the_view() {
    let (mut net, builder, visitor) = room(Epsilon::DEFAULT, |counter| Visibility {
        is_public: counter % 7 != 0,
        owner_only: u64::from(counter % 7 == 1),
        radius_cm: 5_000 * (counter % 2),
        ..Visibility::OPEN
    });
    net.disconnect(visitor);
    // A private node, an owner-only value, and a node out of range.
    write(&mut net, builder, [7, 8, 999], "secret");
    write(&mut net, builder, [2, 3], "public");
    reconnect(&mut net, visitor);
    net.act_as_client(visitor, |client, now| {
        client.command(
            now,
            SessionCommand::Observe(Observers::new([[12.0, 0.0, 0.0]])),
        )
    });
    net.run(SOON);
    // This resume is served by the cursor, and the server has to guess the units at the edge.
    net.disconnect(visitor);
    let resume_bytes = reconnect(&mut net, visitor);
    assert!(
        net.client(visitor).welcome().resumed
            && resume_bytes < net.received(visitor).traffic.len() / 5
    );
    write(&mut net, builder, [14, 15], "secret");
    net.run(AUDIT_INTERVAL);
    let has_read = |text: &[u8]| {
        net.received(visitor)
            .traffic
            .windows(6)
            .any(|bytes| bytes == text)
    };
    assert!(has_read(b"public") && !has_read(b"secret"));
    assert_eq!(counts(&net), [2, 2, 0]);
}

#[test]
fn false_claims_earn_only_rate_limited_snapshots() {
    let (mut net, _, visitor) = open_room();
    let inject = |net: &mut Net, message: ClientMessage| {
        net.act_as_client(visitor, |client, _| client.inject_message(&message))
    };
    let repair = |has_world| ClientMessage::Repair {
        occasion: Occasion::Resume,
        has_world,
    };
    // The real client would hang up on a snapshot that it has not asked for.
    net.suspend(visitor);
    let span_s = 2 * REPAIR_INTERVAL.0 / 1_000_000;
    for _ in 0..10 * span_s {
        inject(&mut net, repair(false));
        net.run(Micros::from_millis(100));
    }
    let allowed = u64::from(Epsilon::DEFAULT.rounds()) + 1 + 2;
    assert!(
        (4..=2 + allowed).contains(&counts(&net)[0]),
        "{:?}",
        counts(&net)
    );

    let (mut net, builder, visitor) = open_room();
    net.client_mut(visitor).ignores_sketch_requests = true;
    net.disconnect(visitor);
    write(&mut net, builder, 1..=3, "new");
    reconnect(&mut net, visitor);
    net.run(SKETCH_TIMEOUT);
    net.assert_same_world();
    assert_eq!(counts(&net), [3, 0, 0]);

    inject(&mut net, repair(true));
    net.run(SOON);
    inject(
        &mut net,
        ClientMessage::Sketch(SketchCells {
            cells: vec![1; 17 * 65],
            counts: vec![0; 128],
        }),
    );
    net.run(SOON);
    assert_eq!(net.received(visitor).closed, [CloseCode::Malformed]);
}
