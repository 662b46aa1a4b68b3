//! Each attack of the table has its expected ending, while players on the same server notice
//! nothing.

use std::net::Ipv4Addr;

use synced_harness::{
    Failure, Outcome,
    attack::{
        self, ATTACKS, Attack, Attacker, CHEATS, Ending, LARGE_NODES, Operator, Target,
        WITH_ACCOUNTS,
    },
    folder,
    server::{ServerOptions, SyncedServer},
};
use synced_protocol::link::CloseCode;
use synced_transport::limits::SITE_HANDSHAKES;

use crate::game::{assert_undisturbed, server, start_bystanders, target};

const HANDSHAKE_TIMEOUT_MSEC: u32 = 1_000;
/// A server reads a flood only as fast as it can, which on a busy machine is below the default
/// limit. This one still allows the bystanders' writes.
const PROPOSALS_PER_SECOND: u32 = 200;
/// The transport ends this many attacks for their framing, so the server does not count them.
const BROKEN_FRAMINGS: usize = 3;
const STRANGER: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);
const SEATS: u64 = 64;
const WRITES_AFTER_ATTACK: u64 = 40;

const VANISHING: &str = "vanishing within a frame";
const FULL_WORLD: &str = "a full world";
const EVERY_SEAT: &str = "taking every seat";
const TOO_OFTEN: &str = "connecting too often";
/// The tests of quotas run these attacks.
const ON_QUOTAS: [&str; 3] = [FULL_WORLD, EVERY_SEAT, TOO_OFTEN];

/// The attacker's address has no quotas, so the limits of each connection must suffice.
#[test]
fn misbehaving_clients_are_disconnected_and_players_notice_nothing() -> Outcome {
    let options = server()
        .set("handshake_timeout_ms", HANDSHAKE_TIMEOUT_MSEC)
        .set("proposals_per_second_max", PROPOSALS_PER_SECOND);
    let (server, target) = start("attacks-cut-off", &options)?;
    let bystanders = start_bystanders(&server)?;
    let attacker = Attacker::new(Ipv4Addr::LOCALHOST, &target)?;
    for attack in ATTACKS.iter().filter(|attack| is_cut_off(attack)) {
        attack.run(&attacker)?;
    }
    assert_undisturbed(bystanders)?;
    let cut_offs = server.stop_with_stats()?.server.cut_offs;
    for (counted, code, uncounted) in [
        (cut_offs.malformed, CloseCode::Malformed, BROKEN_FRAMINGS),
        (cut_offs.flooding, CloseCode::Flooding, 0),
        (cut_offs.too_slow, CloseCode::TooSlow, 0),
        (cut_offs.handshake_timeout, CloseCode::HandshakeTimeout, 0),
        (cut_offs.refused, CloseCode::Refused, 0),
    ] {
        let has_code = |attack: &&Attack| attack.expected == Ending::CutOff(code);
        let count = ATTACKS.iter().filter(has_code).count() - uncounted;
        assert_eq!(counted, count as u64, "{code:?} in {cut_offs:?}");
    }
    Ok(())
}

#[test]
fn all_other_attacks_end_as_expected_and_players_notice_nothing() -> Outcome {
    let is_other = |attack: &&Attack| {
        !is_cut_off(attack)
            && !ON_QUOTAS.contains(&attack.name)
            && !CHEATS.contains(&attack.name)
            && !WITH_ACCOUNTS.contains(&attack.name)
    };
    for attack in ATTACKS.iter().filter(is_other) {
        // Each attack has its own server. It finds its quotas unused, and on a busy machine it is
        // not refused for the load of the earlier ones.
        let (mut server, target) = start("attacks-others", &server())?;
        let bystanders = start_bystanders(&server)?;
        attack.run(&Attacker::new(STRANGER, &target)?)?;
        if attack.name == VANISHING {
            server.wait_for_log("the connection timed out")?;
        }
        bystanders.wait_for_more(WRITES_AFTER_ATTACK)?;
        bystanders.end()?;
        server.stop()?;
    }
    Ok(())
}

#[test]
fn no_cheat_works_on_a_server_with_scene_rules() -> Outcome {
    let files = folder::fresh("attacks-cheats-files")?;
    let rules = files.join("scene_rules.json");
    std::fs::write(&rules, attack::scene_rules()).map_err(Failure::new)?;
    let options = server()
        .set("host_rights", true)
        .set("scene_rules_file", rules.display())
        .set("world_dir", files.join("world").display());
    let (server, target) = start("attacks-cheats", &options)?;
    let attacker = Attacker::new(STRANGER, &target)?;
    for name in CHEATS {
        Attack::named(name)?.run(&attacker)?;
    }
    server.stop()
}

#[test]
fn no_account_exceeds_its_token_or_evades_moderation() -> Outcome {
    let folder = folder::fresh("attacks-accounts")?;
    let operator = Operator::new(&folder);
    let options = server()
        .set("host_rights", true)
        .set("tokens", operator.create_key()?.display());
    let server = SyncedServer::start(&folder, &options)?;
    for (host, name) in (1..).zip(WITH_ACCOUNTS) {
        let attacker = Attacker::new(Ipv4Addr::new(127, 0, 1, host), &target(&server, &folder))?;
        Attack::named(name)?.run(&attacker.with_operator(operator.clone()))?;
    }
    server.stop()?;
    let log = std::fs::read_to_string(folder.join("server.log")).map_err(Failure::new)?;
    // Every token begins with the Base64 of a brace and a quotation mark.
    assert!(!log.contains("eyJ"), "the log has a token");
    Ok(())
}

#[test]
fn attackers_exhaust_their_quota_and_new_players_are_unaffected() -> Outcome {
    let (server, target) = start("attacks-quota", &server().set("players_max", SEATS))?;
    let attacker = Attacker::new(STRANGER, &target)?;
    for name in [EVERY_SEAT, FULL_WORLD, FULL_WORLD] {
        Attack::named(name)?.run(&attacker)?;
    }
    assert_eq!(attacker.joins(), SEATS / 2);
    assert_undisturbed(start_bystanders(&server)?)?;
    let stats = server.stop_with_stats()?;
    let nodes = stats.server.nodes as u64;
    // Spawns are paced to the rate at which other players can receive them.
    assert!((10..2 * LARGE_NODES).contains(&nodes), "{nodes} nodes");
    Ok(())
}

#[test]
fn an_address_that_connects_too_often_is_refused_and_others_are_not() -> Outcome {
    let (server, target) = start("attacks-churn", &server())?;
    let attacker = Attacker::new(STRANGER, &target)?;
    Attack::named(TOO_OFTEN)?.run(&attacker)?;
    let accepted = attacker.connections();
    assert!(accepted >= SITE_HANDSHAKES.burst.into(), "{accepted}");
    let neighbor = Attacker::new(Ipv4Addr::new(127, 0, 0, 3), &target)?;
    neighbor.block_on(neighbor.join("neighbor"))?;
    server.stop()
}

fn start(test: &str, options: &ServerOptions) -> Outcome<(SyncedServer, Target)> {
    let folder = folder::fresh(test)?;
    let server = SyncedServer::start(&folder, options)?;
    let target = target(&server, &folder);
    Ok((server, target))
}

const fn is_cut_off(attack: &Attack) -> bool {
    matches!(attack.expected, Ending::CutOff(_))
}
