//! Tests sessions of several players with one server, in virtual time.

use std::assert_matches;

use crate::common::{
    authored_cup, cup, game, give,
    mirror::Decision,
    ms,
    network::{BAD, GOOD, Network, server_config},
    paint, root, under,
};
use synced_client::{
    RetryPolicy, SessionConfig,
    event::EndReason,
    limits::{PROPOSAL_BURST_MAX, PROPOSALS_PER_SECOND_MAX},
};
use synced_protocol::{
    id::{NodeId, PlayerId},
    message::{Game, Refusal},
    mutation::{Mutation, Receivers, Rejection},
    time::Micros,
};
use synced_server_core::{Limits, RateLimit, ServerConfig};

#[test]
fn all_players_including_a_late_joiner_see_each_others_actions() {
    let mut net = Network::new(GOOD, 1);
    let [ann, _] = net.joined(["ann", "bob"]);
    let [table, mug] = [1, 2].map(|counter| NodeId::spawned(ann, counter));
    let channel = &mut net.client_mut(0).channel;
    channel.propose(Mutation::Spawn(cup(table, ann)));
    channel.propose(Mutation::Spawn(cup(mug, ann)));
    channel.propose(paint(mug, 3));
    channel.propose(Mutation::Reparent {
        node: mug,
        parent: under(table),
    });
    channel.propose(Mutation::Call {
        node: mug,
        method: "ring".into(),
        arguments: Vec::new(),
        receivers: Receivers::Everyone,
    });
    net.run_for(ms(100));
    net.join("cleo");
    net.run_for(ms(100));
    net.assert_all_agree();
    assert_eq!(net.server_world().nodes().len(), 2);
    assert_eq!(net.client(1).game.calls, ["ring"]);
    assert!(
        net.client(2).game.calls.is_empty(),
        "calls are not replayed for late joiners"
    );
    assert_eq!(net.client(0).game.decisions.len(), 5);
}

#[test]
fn exactly_one_of_many_players_grabs_a_cup_and_all_learn_the_outcome() {
    for seed in 0..30 {
        let mut net = Network::new(BAD, seed);
        let players = net.joined(["ann", "bob", "cleo", "dan"]);
        let cup = authored_cup();
        net.client_mut(0)
            .channel
            .propose(Mutation::Spawn(cup.clone()));
        net.run_for(ms(200));
        let seqs = [0, 1, 2, 3].map(|index| {
            let me = players[index];
            net.client_mut(index).channel.propose(give(cup.node, me))
        });
        net.run_for(ms(300));
        net.assert_all_agree();
        let owner = net.server_world().node(cup.node).unwrap().owner();
        for (index, seq) in seqs.into_iter().enumerate() {
            let decision = net.client(index).game.decisions[&seq];
            let expected = if players[index] == owner {
                Decision::Confirmed
            } else {
                Decision::Rejected(Rejection::NotOwner {
                    node: cup.node,
                    owner,
                })
            };
            assert_eq!(decision, expected, "seed {seed}, {}", players[index]);
        }
        assert!(players.contains(&owner));
    }
}

/// Random spawns, writes and transfers, while links break.
fn play_through_losses(seed: u64, config: ServerConfig) -> Network {
    let mut net = Network::with_server(BAD, seed, config);
    let players = net.joined(["ann", "bob", "cleo"]);
    let mut spawned = [0; 3];
    for _ in 0..120 {
        let index = net.random.index(3);
        let me = players[index];
        let choice = net.random.next_u64();
        let node = NodeId::spawned(me, 1 + (choice >> 32) as u32 % (spawned[index] + 1));
        let mutation = match choice % 10 {
            0..4 => {
                spawned[index] += 1;
                Mutation::Spawn(cup(NodeId::spawned(me, spawned[index]), me))
            }
            4..7 => paint(node, choice as i64),
            7 => give(node, players[(choice >> 16) as usize % 3]),
            8 => Mutation::Reparent {
                node,
                parent: under(NodeId::spawned(players[(choice >> 16) as usize % 3], 1)),
            },
            _ => Mutation::Despawn { node },
        };
        net.client_mut(index).channel.propose(mutation);
        if net.random.below(12) == 0 {
            let unlucky = net.random.index(3);
            net.break_connections(unlucky);
        }
        let pause = Micros(net.random.below(60_000));
        net.run_for(pause);
    }
    net.run_for(Micros::from_secs(10));
    net
}

fn assert_every_proposal_was_decided_once(net: &Network) {
    for player in net.clients() {
        let decided: Vec<_> = player.game.decisions.keys().map(|seq| seq.0).collect();
        let count = decided.len() as u64;
        assert_eq!(decided, (1..=count).collect::<Vec<_>>());
        assert_eq!(player.game.stats.counters.divergences, 0);
    }
    let proposed: usize = net
        .clients()
        .map(|player| player.game.decisions.len())
        .sum();
    assert_eq!(proposed, 120);
}

#[test]
fn with_broken_links_every_proposal_is_decided_exactly_once() {
    for seed in 0..15 {
        let net = play_through_losses(seed, server_config());
        net.assert_all_agree();
        assert_every_proposal_was_decided_once(&net);
        let resumed = net.clients().any(|player| player.game.joins.len() > 1);
        let settled = |decision: &Decision| *decision == Decision::Unknown;
        let unknown = net
            .clients()
            .any(|player| player.game.decisions.values().any(settled));
        assert!(
            resumed && !unknown,
            "a resumed session receives every decision"
        );
    }
}

/// Checks that rate-limited proposals never take effect, however the links break. Each proposal
/// spawns a node whose counter is its sequence number. Returns the number of rejections.
fn assert_rate_limited_proposals_never_apply(seed: u64, config: ServerConfig) -> usize {
    let mut net = Network::with_server(BAD, seed, config);
    let [ann, _] = net.joined(["ann", "bob"]);
    for counter in 1..=60 {
        let spawn = cup(NodeId::spawned(ann, counter), ann);
        net.client_mut(0).channel.propose(Mutation::Spawn(spawn));
        if net.random.below(12) == 0 {
            net.break_connections(0);
        }
        let pause = Micros(net.random.below(120_000));
        net.run_for(pause);
    }
    net.run_for(Micros::from_secs(10));
    net.assert_all_agree();
    let decisions = &net.client(0).game.decisions;
    assert_eq!(decisions.len(), 60, "every proposal is decided");
    for (seq, decision) in decisions {
        let node = NodeId::spawned(ann, seq.0 as u32);
        let is_there = net.server_world().node(node).is_some();
        match decision {
            Decision::Confirmed => assert!(is_there, "seed {seed}, {seq}"),
            Decision::Rejected(_) => assert!(!is_there, "seed {seed}, {seq}"),
            Decision::Unknown => {}
        }
    }
    let too_many = Decision::Rejected(Rejection::TooMany);
    decisions
        .values()
        .filter(|decision| **decision == too_many)
        .count()
}

#[test]
fn a_rate_limited_proposal_never_takes_effect() {
    let mut rejected = 0;
    for resume_frames_max in [0, 3, 1_000] {
        let mut config = server_config();
        config.limits.resume_frames_max = resume_frames_max;
        config.limits.proposals = RateLimit::new(4, 16);
        for seed in 0..20 {
            rejected += assert_rate_limited_proposals_never_apply(seed, config.clone());
        }
    }
    assert!(rejected > 100, "{rejected}");
}

// All frames in flight may arrive together with a whole burst.
const _: () = assert!(
    Limits::DEFAULT.proposals.burst
        >= PROPOSAL_BURST_MAX + synced_protocol::limits::MAX_PROPOSAL_FRAMES_IN_FLIGHT as u32
);
const _: () = assert!(Limits::DEFAULT.proposals.per_second >= PROPOSALS_PER_SECOND_MAX);

/// Holds back all packets sent during `span` until it ends.
fn hold_up(net: &mut Network, span: Micros) {
    let release = net.now() + span;
    while net.now() < release {
        net.client_conditions_mut().delay = release - net.now();
        net.run_for(ms(1));
    }
    *net.client_conditions_mut() = GOOD;
}

#[test]
fn delayed_bursts_of_a_client_stay_within_the_servers_limits() {
    for seconds in [1, 2] {
        let mut net = Network::new(GOOD, 5);
        let [ann] = net.joined(["ann"]);
        let proposed = 1_000 * seconds;
        for counter in 1..=proposed {
            let spawn = cup(NodeId::spawned(ann, counter), ann);
            net.client_mut(0).channel.propose(Mutation::Spawn(spawn));
        }
        for _ in 0..seconds {
            hold_up(&mut net, Micros::from_secs(1));
            net.run_for(ms(100));
        }
        net.run_for(Micros::from_secs(10));
        let decisions = &net.client(0).game.decisions;
        let confirmed = decisions
            .values()
            .filter(|decision| **decision == Decision::Confirmed);
        assert_eq!(
            confirmed.count(),
            proposed as usize,
            "held up {seconds} times"
        );
    }
}

#[test]
fn a_player_too_far_behind_to_resume_receives_a_diff() {
    let mut config = server_config();
    config.limits.resume_frames_max = 0;
    let mut settled = 0;
    for seed in 0..15 {
        let net = play_through_losses(seed, config.clone());
        net.assert_all_agree();
        assert_every_proposal_was_decided_once(&net);
        assert!(net.clients().any(|player| player.game.skips > 0));
        let decisions = net
            .clients()
            .flat_map(|player| player.game.decisions.values());
        settled += decisions
            .filter(|decision| **decision == Decision::Unknown)
            .count();
    }
    assert!(settled > 0, "some were decided while disconnected");
}

#[test]
fn an_unreachable_server_is_retried_with_backoff_until_it_returns() {
    let mut net = Network::new(GOOD, 3);
    net.joined(["ann"]);
    net.set_server_reachable(false);
    net.break_connections(0);
    net.run_for(Micros::from_secs(5));
    let tries = net.client(0).game.attempts.clone();
    assert_eq!(tries, (1..=tries.len() as u32).collect::<Vec<_>>());
    assert!((3..8).contains(&tries.len()), "{tries:?}");
    net.set_server_reachable(true);
    net.run_for(Micros::from_secs(5));
    let game = &net.client(0).game;
    assert!(game.joins[1].resumed);
    assert_eq!((game.joins.len(), game.ended.as_ref()), (2, None));
    assert_eq!(game.joins[1].player, game.joins[0].player);
}

#[test]
fn without_retries_an_unreachable_server_ends_the_session() {
    let mut net = Network::new(GOOD, 3);
    net.set_server_reachable(false);
    net.join("ann");
    net.run_for(ms(100));
    assert_matches!(net.client(0).game.ended, Some(EndReason::Closed(_)));
}

#[test]
fn if_enabled_the_first_connection_is_retried_until_the_time_limit() {
    let mut net = Network::new(GOOD, 3);
    net.set_server_reachable(false);
    let mut config = SessionConfig::new(game(), "ann");
    config.retry = RetryPolicy {
        first_connect: true,
        give_up_after: Some(Micros::from_secs(10)),
        ..RetryPolicy::default()
    };
    net.join_with(config.clone());
    net.run_for(Micros::from_secs(11));
    assert!(net.client(0).game.attempts.len() > 3);
    assert_matches!(net.client(0).game.ended, Some(EndReason::Closed(_)));

    let late = net.join_with(config);
    net.run_for(Micros::from_secs(3));
    net.set_server_reachable(true);
    net.run_for(Micros::from_secs(5));
    assert_eq!(net.client(late).game.joins.len(), 1);
}

#[test]
fn a_server_restarted_without_its_state_ends_the_session() {
    let mut net = Network::new(GOOD, 4);
    net.joined(["zoe", "ann"]);
    net.restart_server();
    net.run_for(Micros::from_secs(5));
    for player in net.clients() {
        assert_eq!(player.game.ended, Some(EndReason::Expired));
    }
    assert_eq!(
        net.server_world().players().len(),
        0,
        "expired players leave no trace"
    );
}

#[test]
fn others_see_a_player_leave_and_the_player_gets_a_confirmation() {
    let mut net = Network::new(GOOD, 5);
    let [_, bob] = net.joined(["ann", "bob"]);
    let last = net
        .client_mut(1)
        .channel
        .propose(Mutation::Spawn(cup(NodeId::spawned(bob, 1), bob)));
    net.client_mut(1).channel.leave();
    net.run_for(ms(100));
    let game = &net.client(1).game;
    assert_eq!(game.ended, Some(EndReason::Left));
    assert!(
        !game.decisions.contains_key(&last),
        "the response arrived too late"
    );
    assert!(net.client(1).session.session().world().is_some());
    net.assert_all_agree();
    let world = net.server_world();
    assert!(world.player(bob).is_none());
    assert_eq!(
        world.node(NodeId::spawned(bob, 1)).unwrap().owner(),
        PlayerId::SERVER
    );
}

#[test]
fn a_game_mismatch_is_refused_and_reports_both_games() {
    let mut net = Network::new(GOOD, 6);
    let mine = Game {
        version: "2".into(),
        ..game()
    };
    let mut config = SessionConfig::new(mine.clone(), "ann");
    config.retry.first_connect = true;
    net.join_with(config);
    net.run_for(Micros::from_secs(2));
    let refusal = Refusal::Game {
        server: game(),
        client: mine,
    };
    assert_eq!(net.client(0).game.ended, Some(EndReason::Refused(refusal)));
    assert!(net.client(0).game.attempts.is_empty());
}

#[test]
fn all_clocks_agree_with_the_servers_within_a_millisecond() {
    let mut net = Network::new(GOOD, 7);
    net.joined(["ann", "bob"]);
    for index in 0..2 {
        let offset_us = net.client(index).game.clock.offset_us;
        let session = net.client_time(index).shifted(offset_us);
        let truth = net.now() + crate::common::network::EPOCH_OFFSET;
        assert!(
            session.offset_from(truth).abs() < 1_000,
            "{session:?} for {truth:?}"
        );
    }
}

#[test]
fn a_world_of_a_thousand_nodes_arrives_complete() {
    let mut net = Network::new(GOOD, 8);
    let [ann] = net.joined(["ann"]);
    for counter in 1..=1_000 {
        let mut spawn = cup(NodeId::spawned(ann, counter), ann);
        spawn.parent = if counter % 10 == 1 {
            root()
        } else {
            under(NodeId::spawned(ann, counter - 1))
        };
        net.client_mut(0).channel.propose(Mutation::Spawn(spawn));
    }
    net.run_for(Micros::from_secs(5));
    net.join("bob");
    net.run_for(Micros::from_secs(2));
    assert_eq!(net.server_world().nodes().len(), 1_000);
    net.assert_all_agree();
}
