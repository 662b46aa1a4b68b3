//! Player slots and mod fuel are shared among households and IPv6 sites.

use std::{assert_matches, net::IpAddr};

use synced_mods::Mod;
use synced_protocol::{
    link::ConnectionId, message::Refusal, mutation::Rejection, time::Micros, value::Value,
};
use synced_server_core::{ModRules, config::PLAYERS_MAX, copies_of};

use crate::common::{TestSession, game, messages::*};

#[allow(dead_code, reason = "the tests of the sandbox use more")]
#[path = "../../../mods/tests/sandbox/guests.rs"]
mod guests;

fn address(site: u16, subnet: u16) -> IpAddr {
    [0x2001, 0xdb8, site, subnet, 0, 0, 0, 1].into()
}

/// Joins from each address in turn, and returns how many players were accepted.
fn seated(session: &mut TestSession, addresses: impl Iterator<Item = IpAddr>) -> u32 {
    let is_seated = |address| {
        let id = session.join_from(address, "Mal");
        // Hundreds of joins in one instant would have to wait.
        session.advance(Micros::from_millis(10));
        let refusal = &session.client(id).refused;
        assert_matches!(refusal, None | Some(Refusal::NetworkFull));
        u32::from(refusal.is_none())
    };
    addresses.map(is_seated).sum()
}

#[test]
fn an_ipv6_household_may_use_half_of_the_player_slots_and_its_site_three_quarters() {
    let mut session = TestSession::new();
    let household = (0..150).map(|subnet| address(1, subnet));
    assert_eq!(seated(&mut session, household), PLAYERS_MAX / 2);
    let site = (1..150).map(|household| address(1, household << 8));
    assert_eq!(seated(&mut session, site), PLAYERS_MAX / 4);
    let others = [address(2, 0), [192, 0, 2, 1].into()];
    assert_eq!(seated(&mut session, others.into_iter()), 2);
}

#[test]
fn players_of_one_site_share_mod_fuel_even_after_rejoining() {
    let mut session = TestSession::new();
    let ann = session.join_from(address(2, 0), "Ann");
    let cup = session.spawn(ann, 1);
    let endless = Mod::load(&guests::elf(&[guests::jal(guests::ZERO, 0)])).unwrap();
    let rules = ModRules::new("endless".to_owned(), endless);
    session.server.set_rules(&game(), copies_of(vec![rules]));
    let runs_mod = |session: &mut TestSession, id: ConnectionId| {
        session.propose(id, set(cup, CONFIRMED, Value::Int(1)));
        let reason = session.client(id).rejected[0].2;
        assert!([Rejection::RulesFailed, Rejection::TooMany].contains(&reason));
        reason == Rejection::RulesFailed
    };
    let runs = (0..16).filter(|household| {
        let id = session.join_from(address(1, household << 8), "Mal");
        let has_run = runs_mod(&mut session, id);
        session.send(id, &synced_protocol::message::ClientMessage::Leave);
        has_run
    });
    assert_eq!(runs.count(), 9);
    assert!(runs_mod(&mut session, ann));
}
