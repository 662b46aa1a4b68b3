//! Tests of the host role.

use std::assert_matches;

use synced_client::command::SessionCommand;
use synced_protocol::{
    id::{NodeId, PlayerId, ServerId},
    mutation::{Mutation, Rejection, Spawn},
    presence::AwayReport,
    time::Micros,
    value::Value,
};

use crate::{
    messages::{self, CONFIRMED, LIVE, set},
    net::{Net, server},
};

const SOON: Micros = Micros::from_millis(200);
const SECOND: Micros = Micros::from_secs(1);

/// Starts three servers with host rights, and one player on each. The first player is the host, and
/// is on the leader or on a follower.
fn session(is_host_on_leader: bool) -> (Net, [usize; 3]) {
    let mut net = Net::stopped(3, |_| Default::default());
    net.config.host_rights = true;
    net.start_all();
    let leader = net.wait_for_leader();
    let mut servers: Vec<ServerId> = (1..=3).map(server).collect();
    servers.sort_by_key(|id| (*id == leader) != is_host_on_leader);
    let players =
        [("ann", 0), ("ben", 1), ("cyd", 2)].map(|(name, at)| net.join_at(name, servers[at]));
    net.run(SOON);
    (net, players)
}

#[track_caller]
fn assert_host(net: &Net, player: usize) {
    net.assert_same_world();
    assert_eq!(
        net.core(net.alive()[0]).world().host(),
        net.client(player).id()
    );
}

fn set_away(net: &mut Net, player: usize, is_away: bool) {
    net.act_as_client(player, |player, now| {
        player.command(now, SessionCommand::SetAway(AwayReport::new(is_away)))
    });
    net.run(SOON);
}

fn spawn_unowned(net: &mut Net, player: usize) -> NodeId {
    let spawn = Spawn {
        owner: PlayerId::SERVER,
        ..messages::instance(net.client(player).id(), 1)
    };
    net.propose(player, Mutation::Spawn(spawn));
    net.run(SOON);
    net.own(player, 1)
}

#[test]
fn a_disconnected_host_loses_the_role_and_its_last_live_values_are_kept() {
    let (mut net, [ann, ben, _]) = session(false);
    let door = spawn_unowned(&mut net, ann);
    let early = net.propose(ben, set(door, CONFIRMED, Value::Int(1)));
    net.act_as_client(ann, |player, at| {
        player.command(
            at,
            SessionCommand::SetLive {
                node: door,
                property: LIVE,
                at,
                mark: Default::default(),
                value: Value::Int(7),
            },
        )
    });
    net.run(SOON);
    assert_matches!(
        net.received(ben).rejected[&early],
        Rejection::NotOwner { .. }
    );
    net.disconnect(ann);
    net.run(SECOND);
    assert_host(&net, ben);
    let live = net
        .client(ben)
        .world()
        .node(door)
        .unwrap()
        .property(LIVE)
        .unwrap();
    assert_eq!(live.value(), &Value::Int(7));

    net.reconnect(ann);
    let late = net.propose(ann, set(door, CONFIRMED, Value::Int(2)));
    let allowed = net.propose(ben, set(door, CONFIRMED, Value::Int(3)));
    net.run(SECOND + SECOND);
    assert_host(&net, ben);
    assert!(
        net.received(ann).rejected.contains_key(&late)
            && net.received(ben).confirmed.contains_key(&allowed)
    );
}

#[test]
fn a_server_failover_does_not_move_the_role() {
    for is_host_on_leader in [true, false] {
        let (mut net, [ann, ..]) = session(is_host_on_leader);
        let home = net.client(ann).home().unwrap();
        net.kill(home);
        net.run(Micros::from_secs(3));
        assert_host(&net, ann);
    }
}

#[test]
fn a_host_who_dies_with_the_leader_is_replaced() {
    let (mut net, [ann, ben, _]) = session(true);
    let home = net.client(ann).home().unwrap();
    net.suspend(ann);
    net.kill(home);
    net.run(SECOND + SECOND);
    assert_host(&net, ben);
}

#[test]
fn the_role_goes_only_to_a_player_who_is_not_away_even_after_a_failover() {
    let (mut net, [ann, ben, cyd]) = session(true);
    for player in [cyd, ben, ann] {
        set_away(&mut net, player, true);
    }
    assert_host(&net, ann);
    let home = net.client(ann).home().unwrap();
    net.kill(home);
    net.run(Micros::from_secs(3));
    assert_host(&net, ann);
    set_away(&mut net, cyd, false);
    assert_host(&net, cyd);
    set_away(&mut net, ben, false);
    net.run(SECOND + SECOND);
    assert_host(&net, cyd);
    // The lowest id belongs to a player who is away.
    net.leave(cyd);
    net.run(SOON);
    assert_host(&net, ben);
    net.leave(ben);
    net.run(SOON);
    assert_host(&net, ann);
}

#[test]
fn a_departure_moves_the_role_without_another_entry() {
    let (mut net, [ann, ben, cyd]) = session(true);
    let before = net.received(cyd).commits.len();
    net.leave(ann);
    net.run(SECOND + SECOND);
    assert_host(&net, ben);
    assert_eq!(net.received(cyd).commits.len(), before + 1);
}
