//! Services that start with a wrong clock, or after a long downtime.

use serde_json::json;
use synced_client::{SessionConfig, event::EndReason};
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{GroupId, ReplicaId},
    intent::Outcome,
    message::SignedToken,
    mutation::Mutation,
    room::{RoomCode, RoomRequest},
    short_text::Reason,
    time::Micros,
};
use synced_server_core::{
    cluster::config::{CALENDAR_ERROR_MAX, DOWNTIME_MAX, TIME_RECORD_INTERVAL},
    recovery::{NewReplicas, Recovery, Remains},
};
use synced_testbed::{SimulatedDisk, initial_group};

use super::{
    SECOND,
    bans::{ban_request, count_bans},
    by_code, cluster, in_room, persistent,
    transactions::{Bank, pay},
};
use crate::{
    letters::Letters,
    net::{Net, client_config, server},
};

const HOUR_US: i64 = 3_600_000_000;
const YEAR_US: i64 = 365 * 24 * HOUR_US;

/// Starts a service with a ban and an empty room, which both expire after an hour.
fn service(servers: u16, wall_us: i64) -> (Net, RoomCode) {
    let mut net = cluster(servers, |net| {
        net.config.rooms.expire_after = Some(Micros::from_secs(3_600));
        net.config.host_rights = true;
        net.digests = None;
        set_clocks(net, wall_us);
    });
    let (ann, _) = net.open_with_cup(persistent());
    let (code, ban) = (net.code(ann), ban_request(&mut net, 7, 3_600));
    net.operate(&ban);
    net.leave(ann);
    net.run(SECOND);
    (net, code)
}

fn set_clocks(net: &mut Net, wall_us: i64) {
    for skew in net.skews.values_mut() {
        skew.wall_us = wall_us;
    }
}

fn restart(net: &mut Net, wall_us: i64) {
    for id in net.alive() {
        net.kill(id);
    }
    net.run(SECOND);
    set_clocks(net, wall_us);
    net.start_all();
    net.run(Micros::from_secs(3));
}

#[track_caller]
fn assert_intact(net: &mut Net, code: RoomCode, warns: bool) {
    for id in net.alive() {
        assert_eq!(count_bans(net, id), 1, "{id}");
        let warning = net.core(id).stats().time_warning;
        assert_eq!(warning.is_some(), warns, "{warning:?}");
    }
    let guest = net.enter(&format!("Guest {}", net.clients().len()), by_code(code));
    let cup = net.spawn(guest, 1);
    net.paint(guest, cup, 2);
    net.leave(guest);
    net.run(SECOND);
}

fn error_us(net: &Net) -> i64 {
    net.session_time(server(1)).offset_from(net.truth())
}

#[test]
fn starts_with_a_wrong_clock_expire_nothing_and_leave_no_trace() {
    for servers in [1, 3] {
        let (mut net, code) = service(servers, 0);
        for wall_us in [YEAR_US, YEAR_US, DOWNTIME_MAX.0.cast_signed(), -YEAR_US, 0] {
            restart(&mut net, wall_us);
            assert_intact(&mut net, code, wall_us != 0);
        }
        assert!(error_us(&net).abs() < 10_000);
    }
}

#[test]
fn a_downtime_of_less_than_a_day_counts() {
    let (mut net, code) = service(1, 0);
    restart(&mut net, DOWNTIME_MAX.0.cast_signed() - HOUR_US);
    assert_eq!(count_bans(&mut net, server(1)), 0);
    assert_eq!(net.core(server(1)).room_group(code), None);
}

#[test]
fn the_time_of_an_idle_service_is_stored() {
    let (mut net, _) = service(1, 0);
    net.run(Micros(5 * TIME_RECORD_INTERVAL.0));
    restart(&mut net, YEAR_US);
    assert!(error_us(&net).unsigned_abs() < TIME_RECORD_INTERVAL.0);
}

#[test]
fn neither_a_hello_from_the_future_nor_a_jump_of_the_clock_ends_a_ban() {
    let (mut net, code) = service(1, 0);
    let mallory = net.attempt(SessionConfig {
        seen: HlcTimestamp(u64::MAX >> 1),
        ..in_room("Mallory", RoomRequest::Default)
    });
    assert_eq!(net.received(mallory).ended, None);
    let limit_us = CALENDAR_ERROR_MAX.0.cast_signed();
    for wall_us in [YEAR_US, -YEAR_US, limit_us + 1, limit_us] {
        net.set_wall(server(1), wall_us);
        assert_intact(&mut net, code, wall_us != limit_us);
        assert!(error_us(&net).abs() < 10_000);
    }
}

#[test]
fn after_a_long_downtime_tokens_and_maintenance_follow_the_calendar() {
    let (mut net, _) = service(1, 0);
    restart(&mut net, YEAR_US);
    let today = net.truth().shifted(YEAR_US);
    let verifier = Letters {
        resumes_until: today + Micros::from_secs(5),
        ..Letters::default()
    };
    net.act(server(1), |server, _| {
        server.core.require_tokens(Box::new(verifier))
    });
    let ann = net.attempt(SessionConfig {
        token: SignedToken("ann".to_owned()),
        ..client_config("Ann")
    });
    net.move_to(ann, server(1));
    net.operate(&json!({"do": "announce", "starts_at_s": today.0 / SECOND.0, "duration_s": 5}));
    let ask = json!({"do": "maintenance"});
    assert_eq!(
        net.operate(&ask)["announcement"]["starts_at_s"],
        today.0 / SECOND.0
    );

    net.run(Micros::from_secs(7));
    assert!(net.operate(&ask)["announcement"].is_null());
    net.disconnect(ann);
    net.reconnect(ann);
    net.run(SECOND);
    assert_eq!(net.received(ann).ended, Some(EndReason::Expired));
}

#[test]
fn a_service_that_began_at_a_wrong_time_moves_to_the_right_one_without_loss() {
    for wall_us in [YEAR_US, -YEAR_US] {
        let (mut net, code) = service(1, wall_us);
        let [mut home, other] = [(); 2].map(|()| net.bank(persistent()));
        let assert_pays = |net: &mut Net, home: Bank| {
            let seq = net.propose(home.player, pay(home, other, 1));
            net.run(SECOND);
            let (_, outcome) = &net.received(home.player).outcomes[&seq];
            assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
        };
        assert_pays(&mut net, home);
        let guest = net.enter("Mallory", by_code(home.code));
        let (player, reason) = (net.client(guest).id(), Reason::new("spam"));
        net.propose(
            home.player,
            Mutation::Kick {
                player,
                reason,
                ban_s: 3_600,
            },
        );
        net.run(SECOND);

        net.kill(server(1));
        let groups = net.machine_mut(server(1)).disk.salvage();
        let remains = Remains {
            replica: ReplicaId::new(server(1), 0),
            is_intact: true,
            groups: &groups,
        };
        let replicas = NewReplicas::all(initial_group(1).snapshot.members.clone());
        let moved = Recovery::of(&[remains], &replicas)
            .unwrap()
            .at_time(net.truth())
            .unwrap();
        net.machine_mut(server(1)).disk = SimulatedDisk::new(moved.held_by(server(1)));
        for bank in [home, other] {
            net.suspend(bank.player);
        }
        restart(&mut net, 0);

        assert!(error_us(&net).abs() < 10_000);
        assert_intact(&mut net, code, false);
        home.player = net.enter("Ben", by_code(home.code));
        assert_pays(&mut net, home);
        let ban = net.core(server(1)).room_world(home.code).unwrap().bans()[0];
        assert_eq!(ban.until.since(net.truth()).0 / 60_000_000, 59);
        restart(&mut net, 2 * HOUR_US);
        assert_eq!(count_bans(&mut net, server(1)), 0);
        assert_eq!(net.core(server(1)).room_group(code), None);
    }
}

#[test]
fn a_replaced_disk_that_returns_is_ignored_and_blocks_no_later_one() {
    let (mut net, code) = service(3, 0);
    let id = server(3);
    let replace = |net: &mut Net| {
        net.kill(id);
        net.wipe_disk(id, 3);
        net.start(id);
        net.run(SECOND);
        net.run_until(Micros::from_secs(5), |net| net.core(id).has_caught_up());
    };
    let members = |net: &Net| {
        net.core(server(1))
            .consensus()
            .members(GroupId::DIRECTORY)
            .cloned()
    };
    let old = net.machine_mut(id).disk.salvage();
    replace(&mut net);
    let before = members(&net);
    net.kill(id);
    net.machine_mut(id).disk = SimulatedDisk::new(old);
    net.incarnations.insert(id, 0);
    // The other servers must know the order from their logs alone.
    restart(&mut net, 0);
    assert_eq!(members(&net), before);
    assert!(!net.core(id).has_caught_up());
    net.incarnations.insert(id, 50);
    replace(&mut net);
    assert_intact(&mut net, code, false);
}
