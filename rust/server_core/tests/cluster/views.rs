//! What each player receives of a world with hidden nodes and radii.

use synced_client::{SessionConfig, command::SessionCommand};
use synced_protocol::{
    attachment::HolderKind,
    id::{NodeId, PlayerId, PropertyId},
    mutation::{
        Guard, Lane, Mutation, Origin, PropertyShape, PropertySpec, Receivers, Rejection, Reshape,
        Spawn, Transaction,
    },
    presence::AwayReport,
    time::Micros,
    value::Value,
    view::{Location, Observers, Sight, Team, Visibility, VisibilityChange},
};
use synced_testbed::{
    Purpose, Random,
    builders::{attach, authored_node, call, property, under},
};
use synced_world::{Node, World};

use crate::{
    messages::{CONFIRMED, LIVE, despawn, give, instance, set, steps},
    net::{Net, client_config},
};

pub const SOON: Micros = Micros::from_millis(300);
pub const PRIVATE: Visibility = Visibility {
    is_public: false,
    ..Visibility::OPEN
};
pub const TEN_METERS: Visibility = Visibility {
    radius_cm: 1_000,
    ..Visibility::OPEN
};
pub const OWNER_ONLY: Visibility = Visibility {
    owner_only: 0b11,
    ..Visibility::OPEN
};

/// Three servers, a host with host rights, and three other players who look from the origin.
fn room() -> (Net, [usize; 4]) {
    let mut net = Net::stopped(3, |_| Default::default());
    net.config.host_rights = true;
    net.start_all();
    net.wait_for_leader();
    let players = ["Host", "Ann", "Bob", "Eve"].map(|name| join(&mut net, name));
    (net, players)
}

fn join(net: &mut Net, name: &str) -> usize {
    let config = SessionConfig {
        observers: Observers::new([[0.0; 3]]),
        ..client_config(name)
    };
    let player = net.begin_with(config, None);
    net.run_until(Micros::from_secs(3), |net| {
        net.client(player).home().is_some()
    });
    player
}

pub fn spawn(net: &Net, player: usize, counter: u32, visibility: Visibility) -> (NodeId, Spawn) {
    let mut spawn = instance(net.client(player).id(), counter);
    spawn.policy.visibility = visibility;
    (spawn.node, spawn)
}

pub fn at(node: NodeId, x: f32) -> Mutation {
    Mutation::Locate {
        nodes: vec![(node, Location::At([x, 0.0, 0.0]))],
    }
}

/// Spawns a node with a radius of 10 m, and hands it to `owner`.
fn place(net: &mut Net, player: usize, counter: u32, x: f32, owner: PlayerId) -> NodeId {
    let (node, spawn) = spawn(net, player, counter, TEN_METERS);
    act(
        net,
        player,
        [Mutation::Spawn(spawn), at(node, x), give(node, owner)],
    );
    node
}

#[track_caller]
pub fn act(net: &mut Net, player: usize, all: impl IntoIterator<Item = Mutation>) {
    assert_eq!(try_to(net, player, steps(all)), None);
}

pub fn try_to(
    net: &mut Net,
    player: usize,
    transaction: impl Into<Transaction>,
) -> Option<Rejection> {
    let seq = net.propose(player, transaction);
    net.run(SOON);
    assert_eq!(net.client(player).pending(), 0);
    net.received(player).rejected.get(&seq).copied()
}

pub fn command(net: &mut Net, player: usize, command: SessionCommand) {
    net.act_as_client(player, |player, now| player.command(now, command));
}

pub fn walk(net: &mut Net, player: usize, x: f32) {
    command(
        net,
        player,
        SessionCommand::Observe(Observers::new([[x, 0.0, 0.0]])),
    );
    net.run(SOON);
}

pub fn sees(net: &Net, player: usize, node: NodeId) -> bool {
    net.client(player).world().node(node).is_some()
}

pub fn has_read(net: &Net, player: usize, text: &str) -> bool {
    net.received(player)
        .traffic
        .windows(text.len())
        .any(|bytes| bytes == text.as_bytes())
}

pub fn text(text: &str) -> Value {
    Value::String(text.to_owned())
}

pub const fn show(node: NodeId, change: VisibilityChange) -> Mutation {
    Mutation::SetVisibility { node, change }
}

fn whisper(node: NodeId, method: &str, to: PlayerId) -> Mutation {
    Mutation::Call {
        node,
        method: method.to_owned(),
        arguments: Vec::new(),
        receivers: Receivers::Player(to),
    }
}

/// Asserts that each active player holds exactly the server's state of the nodes that it has, and
/// lacks only what is hidden or has a radius.
#[track_caller]
pub fn assert_views(net: &Net) {
    let world = net.core(net.alive()[0]).world();
    for player in net.clients().filter(|player| player.suspended.is_none()) {
        let has_radius = |node| {
            world
                .lineage(node)
                .any(|ancestor| ancestor.visibility().radius().is_some())
        };
        let sight = |node| {
            if has_radius(node) && player.world().node(node).is_none() {
                Sight::Hidden
            } else {
                world.sight(player.id(), node)
            }
        };
        let entries = |world: &World| world.nodes().map(Node::entry).collect::<Vec<_>>();
        let (own, expected) = (player.world(), world.view(sight));
        let (has, needs) = (entries(own), entries(&expected));
        let differing = has
            .iter()
            .chain(&needs)
            .filter(|entry| !has.contains(entry) || !needs.contains(entry));
        assert_eq!(
            own.digest(),
            expected.digest(),
            "{}: {:?}",
            player.name,
            differing.collect::<Vec<_>>()
        );
        assert_eq!(player.pending(), 0);
    }
}

#[test]
fn secrets_reach_no_other_player_through_join_resume_and_failover() {
    let (mut net, [_, ann, bob, eve]) = room();
    let bob_id = net.client(bob).id();
    let (hand, hidden) = spawn(&net, ann, 1, PRIVATE);
    let (purse, partial) = spawn(&net, ann, 2, OWNER_ONLY);
    let (card, mut child) = spawn(&net, ann, 3, Visibility::OPEN);
    child.parent = under(hand);
    act(
        &mut net,
        ann,
        [hidden, partial, child]
            .map(Mutation::Spawn)
            .into_iter()
            .chain([show(hand, VisibilityChange::Player(bob_id, true))]),
    );
    let play = |net: &mut Net, round: u32| {
        let mark = |kind: &str| format!("secret {kind} {round}");
        net.propose(
            ann,
            steps([
                set(card, CONFIRMED, text(&mark("card"))),
                set(purse, CONFIRMED, text(&mark("purse"))),
                call(hand, &mark("call"), Vec::new()),
                whisper(purse, &mark("whisper"), bob_id),
                call(purse, &format!("public {round}"), Vec::new()),
            ]),
        );
        net.run(SOON);
        for (node, kind) in [(card, "live card"), (purse, "live purse")] {
            net.act_as_client(ann, |player, at| {
                player.command(
                    at,
                    SessionCommand::SetLive {
                        node,
                        property: LIVE,
                        at,
                        mark: Default::default(),
                        value: text(&mark(kind)),
                    },
                )
            });
        }
        net.run(SOON);
    };
    play(&mut net, 0);
    assert!(has_read(&net, bob, "secret live card 0"));
    for player in [bob, eve] {
        net.disconnect(player);
    }
    play(&mut net, 1);
    for player in [bob, eve] {
        net.reconnect(player);
    }
    net.run(SOON);
    let leader = net.wait_for_leader();
    net.kill(leader);
    play(&mut net, 2);
    let late = join(&mut net, "Late");
    play(&mut net, 3);
    net.run(Micros::from_secs(3));

    assert_views(&net);
    for player in [eve, late] {
        assert!(has_read(&net, player, "public 3") && !has_read(&net, player, "secret"));
        assert!(sees(&net, player, purse) && !sees(&net, player, hand));
    }
    let calls = (0..4).flat_map(|round| {
        ["secret call", "secret whisper", "public"].map(|kind| format!("{kind} {round}"))
    });
    assert_eq!(net.received(bob).calls, calls.collect::<Vec<_>>());
    assert!(has_read(&net, bob, "secret card 1") && !has_read(&net, bob, "purse"));
}

#[test]
fn a_transaction_reveals_only_what_its_result_shows() {
    let (mut net, [_, ann, bob, eve]) = room();
    let bob_id = net.client(bob).id();
    let (card, open) = spawn(&net, ann, 1, Visibility::OPEN);
    let (purse, partial) = spawn(&net, ann, 2, OWNER_ONLY);
    act(&mut net, ann, [open, partial].map(Mutation::Spawn));
    act(
        &mut net,
        ann,
        [
            show(card, VisibilityChange::Public(false)),
            set(card, CONFIRMED, text("secret ace")),
        ],
    );
    act(
        &mut net,
        ann,
        [
            set(card, CONFIRMED, text("secret king")),
            set(card, CONFIRMED, text("two")),
            show(card, VisibilityChange::Public(true)),
            call(card, "turned", Vec::new()),
        ],
    );
    act(
        &mut net,
        ann,
        [set(purse, CONFIRMED, text("gold")), give(purse, bob_id)],
    );
    let (brief, hidden) = spawn(&net, ann, 3, PRIVATE);
    act(
        &mut net,
        ann,
        [
            Mutation::Spawn(hidden),
            set(brief, CONFIRMED, text("secret note")),
            despawn(brief),
        ],
    );
    assert!(
        !has_read(&net, eve, "secret")
            && !has_read(&net, eve, "gold")
            && has_read(&net, bob, "gold")
    );
    assert_eq!(
        (&net.received(eve).left[..], &net.received(eve).calls[..]),
        (&[card][..], &["turned".to_owned()][..])
    );
    assert_views(&net);
}

#[test]
fn a_hidden_node_cannot_be_taken_guarded_called_or_joined() {
    let (mut net, [host, _, _, eve]) = room();
    let (deck, eve_id) = (NodeId::derived(NodeId::ROOT, "Deck"), net.client(eve).id());
    let mut declared = authored_node(deck);
    declared.policy.visibility = PRIVATE;
    let grab = steps([Mutation::Spawn(declared.clone()), give(deck, eve_id)]);
    assert_eq!(
        try_to(&mut net, eve, grab),
        Some(Rejection::NodeMissing(deck))
    );
    act(&mut net, eve, [Mutation::Spawn(declared), at(deck, 1.0)]);
    for node in [deck, NodeId::derived(NodeId::ROOT, "Nothing")] {
        let end = Mutation::EndScene { nodes: vec![node] };
        assert_eq!(
            try_to(&mut net, eve, end),
            Some(Rejection::ServerOnly(node))
        );
    }
    let own = net.spawn(eve, 1);
    for step in [
        give(deck, eve_id),
        call(deck, "draw", Vec::new()),
        Mutation::Reparent {
            node: own,
            parent: under(deck),
        },
        show(deck, VisibilityChange::Public(true)),
    ] {
        assert_eq!(
            try_to(&mut net, eve, step),
            Some(Rejection::NodeMissing(deck))
        );
    }
    let probe = Transaction {
        guards: vec![Guard::Exists { node: deck }],
        ..set(own, CONFIRMED, Value::Nil).into()
    };
    assert_eq!(
        try_to(&mut net, eve, probe),
        Some(Rejection::GuardFailed(0))
    );
    assert_eq!(
        try_to(
            &mut net,
            eve,
            Mutation::SetTeam {
                player: eve_id,
                team: Team(1)
            }
        ),
        Some(Rejection::ServerOnly(NodeId::ROOT))
    );
    assert!(sees(&net, host, deck) && !sees(&net, eve, deck));

    act(&mut net, host, [despawn(deck)]);
    assert!(net.client(eve).world().is_despawned(deck));
}

#[test]
fn the_host_cannot_reveal_a_players_secrets_by_reshaping_them() {
    let (mut net, [host, ann, ..]) = room();
    for (counter, visibility) in [(1, PRIVATE), (2, OWNER_ONLY)] {
        let (node, secret) = spawn(&net, ann, counter, visibility);
        act(&mut net, ann, [Mutation::Spawn(secret)]);
        let reshape = Reshape {
            node,
            policy: Default::default(),
            properties: Vec::new(),
            file: Default::default(),
        };
        assert!(try_to(&mut net, host, Mutation::Reshape(reshape)).is_some());
    }
}

#[test]
fn a_forged_cursor_and_a_hidden_holder_reveal_nothing() {
    let (mut net, [_, ann, ..]) = room();
    let ann_id = net.client(ann).id();
    let spy = place(&mut net, ann, 1, 77.0, ann_id);
    let before = net.client(ann).world().log_index();
    act(&mut net, ann, [call(spy, "secret", Vec::new())]);
    act(&mut net, ann, [show(spy, VisibilityChange::Public(false))]);
    let eve = join(&mut net, "Mal");
    net.client_mut(eve).false_cursor = Some(before);
    net.disconnect(eve);
    net.reconnect(eve);
    net.run(SOON);
    assert!(!net.client(eve).welcome().resumed && !has_read(&net, eve, "secret"));

    let probe = place(&mut net, ann, 2, 1.0, ann_id);
    act(
        &mut net,
        ann,
        [
            attach(probe, spy, HolderKind::Hand, ann_id),
            give(probe, PlayerId::SERVER),
        ],
    );
    assert!(
        sees(&net, eve, probe),
        "the dropped node has its holder's location"
    );
}

#[test]
fn moves_that_precede_despawns_keep_each_view_valid() {
    let (mut net, [_, ann, bob, _]) = room();
    let (hand, hidden) = spawn(&net, ann, 1, PRIVATE);
    let ann_id = net.client(ann).id();
    let mut all = vec![Mutation::Spawn(hidden)];
    // Two chains of 40 nodes, which start with the counters 2 and 42.
    for counter in 2..82 {
        let (_, mut link) = spawn(&net, ann, counter, Visibility::OPEN);
        if counter % 40 != 2 {
            link.parent = under(net.own(ann, counter - 1));
        }
        all.push(Mutation::Spawn(link));
    }
    let (card, [tray, leaf, top, child]) = (
        NodeId::derived(NodeId::ROOT, "Card"),
        [2, 41, 42, 43].map(|counter| net.own(ann, counter)),
    );
    let mv = |node, anchor| Mutation::Reparent {
        node,
        parent: under(anchor),
    };
    all.extend([
        Mutation::Spawn(authored_node(card)),
        give(card, ann_id),
        mv(card, tray),
    ]);
    act(&mut net, ann, all);
    act(
        &mut net,
        ann,
        [
            despawn(child),
            mv(top, leaf),
            set(hand, CONFIRMED, Value::Nil),
        ],
    );
    act(&mut net, ann, [mv(card, hand), despawn(tray)]);
    act(&mut net, ann, [mv(card, NodeId::ROOT)]);
    let part = NodeId::derived(hand, "Part");
    let declare = || {
        Mutation::Spawn(Spawn {
            origin: Origin::Part,
            parent: under(hand),
            ..authored_node(part)
        })
    };
    act(&mut net, ann, [declare()]);
    act(
        &mut net,
        ann,
        [give(part, ann_id), despawn(part), declare()],
    );
    assert!(sees(&net, bob, card));
    assert_views(&net);
}

#[test]
fn teams_and_the_host_role_move_the_view() {
    let (mut net, [host, ann, bob, eve]) = room();
    let (map, mut hidden) = spawn(
        &net,
        host,
        1,
        Visibility {
            team: Team(1),
            ..PRIVATE
        },
    );
    hidden.owner = PlayerId::SERVER;
    let put = |net: &Net, player, team| Mutation::SetTeam {
        player: net.client(player).id(),
        team: Team(team),
    };
    let teams = [
        put(&net, bob, 1),
        put(&net, eve, 2),
        Mutation::Spawn(hidden),
    ];
    act(&mut net, host, teams);
    assert_eq!(
        [host, ann, bob, eve].map(|player| sees(&net, player, map)),
        [true, false, true, false]
    );
    let swap = [put(&net, bob, 2), put(&net, eve, 1)];
    act(&mut net, host, swap);
    command(
        &mut net,
        host,
        SessionCommand::SetAway(AwayReport::new(true)),
    );
    net.run(Micros::from_secs(2));
    assert_eq!(
        [host, ann, bob, eve].map(|player| sees(&net, player, map)),
        [false, true, false, true]
    );
    assert_views(&net);
}

#[test]
fn a_unit_enters_at_its_radius_and_leaves_a_fifth_further_out() {
    let (mut net, [host, ann, bob, _]) = room();
    let table = place(&mut net, ann, 1, 20.0, PlayerId::SERVER);
    let (cup, mut child) = spawn(
        &net,
        host,
        1,
        Visibility {
            radius_cm: 1,
            ..Visibility::OPEN
        },
    );
    child.parent = under(table);
    act(&mut net, host, [Mutation::Spawn(child)]);
    for (x, is_seen) in [
        (9.5, false),
        (10.5, true),
        (8.5, true),
        (7.5, false),
        (9.5, false),
        (29.5, true),
    ] {
        walk(&mut net, bob, x);
        assert_eq!(
            [sees(&net, bob, table), sees(&net, bob, cup)],
            [is_seen; 2],
            "at {x} m"
        );
    }
    assert!(sees(&net, host, table) && !sees(&net, ann, table));
    act(&mut net, host, [at(table, 5.0)]);
    assert!(sees(&net, ann, cup) && !sees(&net, bob, cup));
    assert_views(&net);
}

#[test]
fn held_things_spawners_and_the_surroundings_of_own_bodies_come_along() {
    let (mut net, [host, ann, bob, eve]) = room();
    let ann_id = net.client(ann).id();
    let [avatar, sword, gun] = [(1, 5.0), (2, 50.0), (3, 70.0)]
        .map(|(counter, x)| place(&mut net, ann, counter, x, ann_id));
    assert!(sees(&net, ann, sword) && !sees(&net, bob, sword));
    act(
        &mut net,
        ann,
        [attach(sword, avatar, HolderKind::Hand, ann_id)],
    );
    let (rocket, mut fired) = spawn(&net, ann, 4, TEN_METERS);
    if let Origin::Scene { spawner, .. } = &mut fired.origin {
        spawner.within = gun;
    }
    act(&mut net, ann, [Mutation::Spawn(fired), at(rocket, 1.0)]);
    assert!(sees(&net, bob, sword) && sees(&net, bob, gun));
    walk(&mut net, eve, -50.0);
    act(&mut net, ann, [give(sword, PlayerId::SERVER)]);
    assert!(sees(&net, bob, sword) && !sees(&net, eve, sword));

    let [floor, wall] = [(1, 103.0), (2, 109.0)]
        .map(|(counter, x)| place(&mut net, host, counter, x, PlayerId::SERVER));
    let (ball, mut body) = spawn(&net, bob, 1, TEN_METERS);
    body.properties = vec![property("position", Lane::Body, Value::Vector3([0.0; 3]))];
    act(
        &mut net,
        bob,
        [
            Mutation::Spawn(body),
            at(ball, 100.0),
            give(ball, PlayerId::SERVER),
        ],
    );
    assert_eq!(
        [ball, floor, wall].map(|node| sees(&net, bob, node)),
        [true, true, false]
    );
    act(
        &mut net,
        bob,
        [set(ball, PropertyId(0), Value::Vector3([1.0; 3]))],
    );
    assert!(!sees(&net, bob, ball) && !sees(&net, bob, floor));
}

#[test]
fn a_resume_keeps_the_range_and_the_calls_of_a_player_who_sees_little() {
    let (mut net, [host, _, bob, _]) = room();
    let [near, leaving, coming, far] = [(1, 1.0), (2, 2.0), (3, 50.0), (4, 90.0)]
        .map(|(counter, x)| place(&mut net, host, counter, x, PlayerId::SERVER));
    let before = net.received(bob).traffic.len();
    for number in 0..300 {
        net.propose(host, set(far, CONFIRMED, Value::Int(number)));
    }
    net.run(SOON);
    assert!(net.received(bob).traffic.len() - before < 300);
    assert!(
        net.core(net.leader().unwrap()).world().log_index().0
            - net.client(bob).world().log_index().0
            <= 128
    );
    net.disconnect(bob);
    act(
        &mut net,
        host,
        [
            at(leaving, 60.0),
            at(coming, 3.0),
            call(near, "ring", Vec::new()),
            call(far, "unheard", Vec::new()),
        ],
    );
    net.reconnect(bob);
    net.run(SOON);
    assert!(net.client(bob).welcome().resumed);
    assert_eq!(
        [near, leaving, coming, far].map(|node| sees(&net, bob, node)),
        [true, false, true, false]
    );
    assert_eq!(
        (&net.received(bob).left[..], &net.received(bob).calls[..]),
        (&[leaving][..], &["ring".to_owned()][..])
    );
    assert_views(&net);
}

/// Spawns a node with 16 kB of values.
fn spawn_large(net: &Net, player: usize, counter: u32, visibility: Visibility) -> (NodeId, Spawn) {
    let (node, mut large) = spawn(net, player, counter, visibility);
    large.properties[0].value = Value::PackedByteArray(vec![7; 16_000]);
    (node, large)
}

/// Returns the bytes per second that `victim` receives after the bursts are used up, while each
/// attacker proposes `step(its large node, whether the round is odd)` every 2 ms.
fn flood(
    net: &mut Net,
    attackers: &[usize],
    victim: usize,
    burst_rounds: usize,
    step: impl Fn(NodeId, bool) -> Mutation,
) -> usize {
    for &attacker in attackers {
        let (_, large) = spawn_large(net, attacker, 1, Visibility::OPEN);
        act(net, attacker, [Mutation::Spawn(large)]);
    }
    let mut run = |rounds: usize| {
        let before = net.received(victim).traffic.len();
        for round in 0..rounds {
            for &attacker in attackers {
                net.propose(attacker, step(net.own(attacker, 1), round % 2 == 1));
            }
            net.run(Micros::from_millis(2));
        }
        net.received(victim).traffic.len() - before
    };
    // The first rounds use up the burst.
    run(burst_rounds);
    run(500)
}

#[test]
fn flipping_the_visibility_of_a_large_node_is_rate_limited() {
    let (mut net, [_, _, bob, eve]) = room();
    let flip = |node, is_odd| show(node, VisibilityChange::Public(is_odd));
    // The quota of the address slows the flips down long before the touched nodes are used up.
    assert!(
        flood(&mut net, &[eve], bob, 11_000, flip) < 500_000,
        "a second of flips would cost 4 MB"
    );

    let mut net = Net::new(1);
    let bob = join(&mut net, "Bob");
    net.player_address = Some([192, 0, 2, 1]);
    let gang = ["One", "Two", "Three"].map(|name| join(&mut net, name));
    assert!(
        flood(&mut net, &gang, bob, 666, flip) < 700_000,
        "one address has one quota"
    );
}

#[test]
fn reshaping_a_large_node_is_rate_limited() {
    let (mut net, [host, _, bob, _]) = room();
    let (_, large) = spawn_large(&net, host, 1, Visibility::OPEN);
    let kept = |spec: &PropertySpec| PropertyShape {
        path: spec.path.clone(),
        lane: spec.lane,
        value: None,
        is_typed: false,
    };
    let reshape = |node, _| {
        Mutation::Reshape(Reshape {
            node,
            policy: large.policy,
            properties: large.properties.iter().map(kept).collect(),
            file: Default::default(),
        })
    };
    assert!(
        flood(&mut net, &[host], bob, 2_000, reshape) < 700_000,
        "a second would cost 8 MB"
    );
}

#[test]
fn a_large_unit_enters_for_one_player_at_a_time_however_busy_the_room_is() {
    let mut net = Net::new(1);
    let [ann, viewers @ ..] = ["Ann", "One", "Two", "Three"].map(|name| join(&mut net, name));
    let ann_id = net.client(ann).id();
    let ship = place(&mut net, ann, 1, 500.0, ann_id);
    for counter in 2..66 {
        let (_, mut cargo) = spawn_large(&net, ann, counter, Visibility::OPEN);
        cargo.parent = under(ship);
        net.propose(ann, Mutation::Spawn(cargo));
    }
    net.run(Micros::from_secs(3));
    let mut entered_at = [None; 3];
    for round in 0..200 {
        net.propose(ann, at(ship, 0.0));
        net.run(Micros::from_millis(2));
        for (viewer, at) in viewers.iter().zip(&mut entered_at) {
            *at = at.or_else(|| sees(&net, *viewer, ship).then_some(round));
        }
    }
    let mut rounds = entered_at.map(Option::unwrap);
    rounds.sort_unstable();
    assert!(
        rounds.windows(2).all(|pair| pair[1] - pair[0] >= 10),
        "{rounds:?}"
    );
}

#[test]
fn random_histories_leave_each_player_with_its_view() {
    for seed in 0..8 {
        let (mut net, players) = room();
        let mut random = Random::new(seed, Purpose::Players);
        let (mut nodes, mut counter) = (vec![NodeId::ROOT], 0);
        for round in 1..=240 {
            let player = players[random.index(4)];
            let ids = players.map(|player| net.client(player).id());
            let x = random.below(4) as f32 * 8.0;
            match random.below(16) {
                0 if player != players[0] => net.disconnect(player),
                0..=3 => net.reconnect(player),
                4 => command(
                    &mut net,
                    player,
                    SessionCommand::Observe(Observers::new([[x, 0.0, 0.0]])),
                ),
                _ if net.client(player).suspended.is_some() => {}
                _ => {
                    let world = net.client(player).world();
                    let mut own: Vec<_> = nodes
                        .iter()
                        .copied()
                        .filter(|node| {
                            world
                                .node(*node)
                                .is_some_and(|node| world.owns(ids[player], node))
                        })
                        .collect();
                    let mut all = Vec::new();
                    for _ in 0..=random.below(3) {
                        let (other, any) = (ids[random.index(4)], nodes[random.index(nodes.len())]);
                        let Some(&node) = random.choose(&own).filter(|_| random.chance(0.8)) else {
                            counter += 1;
                            let visibility = [
                                Visibility::OPEN,
                                PRIVATE,
                                TEN_METERS,
                                OWNER_ONLY,
                                Visibility {
                                    team: Team(1),
                                    ..PRIVATE
                                },
                            ][random.index(5)];
                            let (node, mut spawn) = spawn(&net, player, counter, visibility);
                            spawn.parent = under(if random.chance(0.5) {
                                any
                            } else {
                                NodeId::ROOT
                            });
                            all.extend([Mutation::Spawn(spawn), at(node, x)]);
                            own.push(node);
                            nodes.push(node);
                            continue;
                        };
                        all.push(match random.below(12) {
                            0 => despawn(node),
                            1 | 2 => Mutation::Reparent {
                                node,
                                parent: under(any),
                            },
                            3 => Mutation::Reparent {
                                node,
                                parent: under(NodeId::ROOT),
                            },
                            4 => give(
                                node,
                                if random.chance(0.7) {
                                    other
                                } else {
                                    PlayerId::SERVER
                                },
                            ),
                            5 => show(node, VisibilityChange::Public(random.chance(0.5))),
                            6 => show(node, VisibilityChange::Player(other, random.chance(0.7))),
                            7 => show(
                                node,
                                VisibilityChange::Radius(random.below(2) as u32 * 1_000),
                            ),
                            8 => at(node, x),
                            9 if player == players[0] => Mutation::SetTeam {
                                player: other,
                                team: Team(random.below(2) as u8),
                            },
                            _ => set(node, CONFIRMED, Value::Int(round)),
                        });
                    }
                    net.propose(player, steps(all));
                }
            }
            net.run(Micros(random.below(20_000)));
            if round % 40 == 0 {
                players.into_iter().for_each(|player| net.reconnect(player));
                net.run(Micros::from_millis(600));
                assert_views(&net);
            }
        }
        assert!(
            net.received(players[1]).confirmed.len() > 10
                && !net.received(players[1]).left.is_empty()
        );
        net.leave(players[1]);
        net.leave(players[0]);
        net.run(Micros::from_millis(600));
        players[..2].iter().for_each(|player| net.suspend(*player));
        assert_views(&net);
    }
}

#[test]
fn the_host_cannot_end_a_level_of_a_lasting_room() {
    let (mut net, [host, ..]) = room();
    let door = NodeId::derived(NodeId::ROOT, "Door");
    act(&mut net, host, [Mutation::Spawn(authored_node(door))]);
    let end = Mutation::EndScene { nodes: vec![door] };
    assert_eq!(
        try_to(&mut net, host, end),
        Some(Rejection::ServerOnly(door))
    );
}
