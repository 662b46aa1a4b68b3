//! Bans and mutes of players who leave.

use synced_protocol::{
    id::{NodeId, PlayerId},
    identity::PlayerIdentity,
    message::{NetworkHash, PlayerEntry},
    moderation::{
        ClientMarks, DEPARTURE_TIME, MAX_ABSENT_MUTES, MAX_DEPARTURES, MAX_HOST_BAN_S,
        MODERATOR_ROLE,
    },
    mutation::{Lane, Mutation, Rejection, Spawn},
    player_data::record_id,
    short_text::{Reason, Role},
    time::Micros,
    value::Value,
};
use synced_testbed::builders;
use synced_world::ApplyOutcome::Applied;

use crate::common::*;

const TOO_LOW: Rejection = Rejection::ServerOnly(NodeId::ROOT);

const fn identity(person: usize) -> PlayerIdentity {
    PlayerIdentity((person as u128).to_le_bytes())
}

/// The persons from 10 on share a site.
fn join(session: &mut Session, person: usize, role: &str) -> PlayerId {
    let player = PlayerId(session.world.last_player().0 + 1);
    let entry = PlayerEntry {
        player,
        name: String::new(),
        hosts: false,
        host_rights: true,
        identity: Some(identity(person)),
        roles: vec![Role::new(role)],
        team: Default::default(),
        returns: 0,
        is_muted: false,
        presence: Default::default(),
        whereabouts: None,
    };
    let network = NetworkHash(u64::from_le_bytes([person.min(10) as u8; 8]));
    assert_eq!(session.add(entry, network), Ok(Applied));
    player
}

fn visit(session: &mut Session, person: usize, role: &str) -> PlayerId {
    let player = join(session, person, role);
    assert_eq!(session.leave(player), Ok(Applied));
    player
}

fn ban(player: PlayerId) -> Mutation {
    Mutation::Kick {
        player,
        reason: Reason::default(),
        ban_s: 600,
    }
}

#[test]
fn a_player_can_be_banned_for_a_while_after_leaving() {
    let mut session = Session::default();
    let [host, guest] = [1, 2].map(|person| join(&mut session, person, "guest"));
    let [first, second] = [3, 4].map(|person| visit(&mut session, person, "guest"));
    session.now = DEPARTURE_TIME - Micros::from_secs(1);
    assert_eq!(session.propose(guest, ban(first)), Err(TOO_LOW));
    session.must(host, ban(first));
    let marks = ClientMarks {
        identity: Some(identity(3)),
        ..ClientMarks::default()
    };
    assert!(session.world.ban_of(session.now, &marks).is_some());
    session.now = DEPARTURE_TIME + Micros::from_secs(1);
    assert_eq!(
        session.propose(host, ban(second)),
        Err(Rejection::PlayerMissing(second))
    );
    assert_eq!(session.world.moderation().records().count(), 0);
}

#[test]
fn no_former_id_bypasses_the_rank_of_an_identity() {
    let mut session = Session::default();
    let [own, before_promotion] = [1, 2].map(|person| visit(&mut session, person, "guest"));
    let host = join(&mut session, 1, "guest");
    let moderator = join(&mut session, 2, MODERATOR_ROLE);
    assert_eq!(session.propose(host, ban(before_promotion)), Err(TOO_LOW));
    assert_eq!(session.leave(moderator), Ok(Applied));
    for player in [own, before_promotion, moderator] {
        assert_eq!(session.propose(host, ban(player)), Err(TOO_LOW));
    }
}

#[test]
fn a_full_list_of_departures_forgets_only_those_of_the_flooding_site() {
    let mut session = Session::default();
    let host = join(&mut session, 1, "guest");
    let [other, flooder] = [2, 10].map(|person| visit(&mut session, person, "guest"));
    for person in 2..MAX_DEPARTURES {
        visit(&mut session, 10 + person, "guest");
    }
    session.must(host, ban(flooder));
    visit(&mut session, 11, "guest");
    session.must(host, ban(other));
    assert_eq!(session.world.moderation().records().count(), MAX_DEPARTURES);
}

#[test]
fn a_mute_follows_its_identity_and_a_host_cannot_displace_a_moderators() {
    let mut session = Session::default();
    let host = join(&mut session, 1, "guest");
    let moderator = join(&mut session, 2, MODERATOR_ROLE);
    for person in 3..=3 + MAX_ABSENT_MUTES {
        let (player, is_muted) = (join(&mut session, person, "guest"), true);
        let author = if person == 3 { moderator } else { host };
        session.must(author, Mutation::SetMuted { player, is_muted });
        assert_eq!(session.leave(player), Ok(Applied));
    }
    let later = u64::from(MAX_HOST_BAN_S) + 1;
    for (seconds, person, expected) in [
        (1, 4, false),
        (1, 5, true),
        (later, 6, false),
        (later, 3, true),
    ] {
        session.now = Micros::from_secs(seconds);
        let player = join(&mut session, person, "guest");
        assert_eq!(
            session.world.player(player).unwrap().is_muted(),
            expected,
            "{person}"
        );
    }
    let unmute = Mutation::SetMuted {
        player: session.world.last_player(),
        is_muted: false,
    };
    assert_eq!(session.propose(host, unmute), Err(TOO_LOW));
}

#[test]
fn a_mute_moves_along_when_the_time_is_set() {
    let mut session = Session::default();
    let [host, player] = [1, 2].map(|person| join(&mut session, person, "guest"));
    session.must(
        host,
        Mutation::SetMuted {
            player,
            is_muted: true,
        },
    );
    session.now = Micros::from_secs(1_000_000);
    session.world.set_time(
        Micros::ZERO,
        session.now,
        synced_protocol::versions::Format::NEWEST,
    );
    let again = join(&mut session, 2, "guest");
    assert!(session.world.player(again).unwrap().is_muted());
}

#[test]
fn a_record_keeps_its_age_when_the_time_is_set() {
    let (mut session, node) = (Session::with_players(), record_id("ann"));
    let properties = ["data", "used_until"]
        .map(|path| builders::property(path, Lane::Confirmed, Value::Int(70)));
    let record = Spawn {
        name: "ann".to_owned(),
        properties: properties.into(),
        ..spawn(node, OPEN)
    };
    session.must(A, Mutation::Spawn(record));
    session.world.set_time(
        Micros(100),
        Micros(1_000),
        synced_protocol::versions::Format::NEWEST,
    );
    assert_eq!(
        session.world.node(node).unwrap().used_until(),
        Some(Micros(970))
    );
}
