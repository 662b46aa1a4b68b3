//! Bans by a room's host, which only that room knows.

use std::assert_matches;

use serde_json::json;
use synced_client::{SessionConfig, event::EndReason};
use synced_protocol::{
    intent::Outcome,
    message::{DeviceKey, Refusal},
    mutation::{Mutation, Rejection},
    room::{RoomOptions, RoomRequest},
    room_part::RoomFault,
    short_text::Reason,
    time::Micros,
};

use super::{
    SECOND, by_code, cluster, in_room, persistent, replicas,
    transactions::{Bank, pay},
};
use crate::net::{DELAY, Net};

impl Net {
    /// Lets a new session try to enter a room, from a device and an address with these numbers.
    pub(super) fn knock(&mut self, device: u8, address: u8, room: RoomRequest) -> usize {
        self.player_address = Some([203, 0, 113, address]);
        self.attempt(SessionConfig {
            device: Some(DeviceKey([device; 16])),
            ..in_room(&format!("Guest {}", self.clients().len()), room)
        })
    }

    pub(super) fn kick(&mut self, host: usize, guest: usize, ban_s: u32) {
        let (player, reason) = (self.client(guest).id(), Reason::new("spam"));
        self.propose(
            host,
            Mutation::Kick {
                player,
                reason,
                ban_s,
            },
        );
    }

    /// The minutes of a player's ban, if it was told the reason.
    pub(super) fn sentence(&self, player: usize) -> Option<u32> {
        match self.received(player).ended.as_ref()? {
            EndReason::Refused(
                Refusal::Banned {
                    reason, minutes, ..
                }
                | Refusal::Removed { reason, minutes },
            ) if reason.as_str() == "spam" => Some(*minutes),
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn a_ban_keeps_a_device_and_its_address_out_of_one_room_even_on_new_disks() {
    let mut net = cluster(3, |net| {
        net.config.host_rights = true;
        net.cluster.consensus.log_bytes_kept_max = 256;
    });
    let bank = net.bank(RoomOptions {
        replicas: 3,
        ..persistent()
    });
    let other = net.bank(replicas(3));
    let [mallory, sister] = [1, 2].map(|device| net.knock(device, 1, by_code(bank.code)));
    net.kick(bank.player, mallory, u32::MAX);
    (0..100).for_each(|number| net.paint(bank.player, bank.purse, number));
    assert_eq!(net.sentence(mallory), Some(60), "a host's limit");
    for id in net.server_ids() {
        net.kill(id);
        net.wipe_disk(id, 3);
        net.start(id);
        net.run(Micros::from_secs(3));
        net.run_until(Micros::from_secs(20), |net| net.has_copies(bank.player, 3));
    }
    assert!(net.client(sister).home().is_some());
    for (device, address, sentence) in [(1, 2, Some(60)), (3, 1, Some(60)), (3, 2, None)] {
        let player = net.knock(device, address, by_code(bank.code));
        assert_eq!(net.sentence(player), sentence);
    }

    let player = net.knock(1, 3, by_code(other.code));
    let seq = net.propose(player, pay(other, bank, 1));
    net.run(SECOND);
    let (_, outcome) = &net.received(player).outcomes[&seq];
    assert_matches!(outcome, Outcome::Aborted(abort)
            if abort.reason == Rejection::Room(RoomFault::Banned));

    let (room, who) = (bank.code.to_string(), format!("Guest {mallory}"));
    net.operate(&json!({"do": "unban_in_room", "room": room, "key": 1, "who": who}));
    // Followers without players learn of the commit with their next ping.
    net.run(Micros::from_millis(10));
    let player = net.knock(1, 1, by_code(bank.code));
    assert_eq!(net.sentence(player), None);
}

#[test]
fn a_disconnected_player_cannot_resume_whenever_the_leader_fails_during_its_kick() {
    for (stage, ban_s) in (0..8).flat_map(|stage| [(stage, 0), (stage, 60)]) {
        let mut net = cluster(3, |net| net.config.host_rights = true);
        let Bank { player, code, .. } = net.bank(replicas(3));
        let mallory = net.knock(1, 1, by_code(code));
        net.disconnect(mallory);
        net.kick(player, mallory, ban_s);
        net.run(Micros(DELAY.0 * stage));
        let leader = net.room_leader(code).unwrap();
        net.kill(leader);
        net.run(SECOND);
        net.reconnect(mallory);
        net.run_until(Micros::from_secs(5), |net| {
            net.sentence(mallory) == Some(ban_s / 60)
        });
        let again = net.knock(1, 1, by_code(code));
        assert_eq!(net.sentence(again).is_some(), ban_s > 0);
    }
}

#[test]
fn a_quick_match_passes_over_a_room_until_its_ban_has_ended() {
    let mut net = cluster(3, |net| net.config.host_rights = true);
    let any = || RoomRequest::QuickMatch {
        filter: Box::default(),
        options: Box::default(),
    };
    let [host, mallory] = [1, 2].map(|number| net.knock(number, number, any()));
    let code = net.code(host);
    net.kick(host, mallory, 3);
    net.run(SECOND);
    let elsewhere = net.knock(2, 2, any());
    assert_ne!(net.code(elsewhere), code);
    net.run(Micros::from_secs(3));
    let back = net.knock(2, 2, by_code(code));
    assert_eq!(net.sentence(back), None);
}

#[test]
fn departures_and_mutes_outlast_every_leader_and_disk() {
    let mut net = cluster(3, |net| {
        net.config.host_rights = true;
        net.cluster.consensus.log_bytes_kept_max = 256;
    });
    let bank = net.bank(replicas(3));
    let [gone, muted] = [1, 2].map(|person| net.knock(person, person, by_code(bank.code)));
    let (player, is_muted) = (net.client(muted).id(), true);
    net.propose(bank.player, Mutation::SetMuted { player, is_muted });
    net.run(SECOND);
    net.leave(gone);
    net.leave(muted);
    (0..100).for_each(|number| net.paint(bank.player, bank.purse, number));
    for id in net.server_ids() {
        net.kill(id);
        net.wipe_disk(id, 3);
        net.start(id);
        net.run(Micros::from_secs(3));
        net.run_until(Micros::from_secs(20), |net| net.has_copies(bank.player, 3));
    }
    let back = net.knock(2, 3, by_code(bank.code));
    let world = net.client(back).world();
    assert!(world.player(net.client(back).id()).unwrap().is_muted());

    net.kick(bank.player, gone, 60);
    net.kick(bank.player, muted, 60);
    net.run(SECOND);
    let again = net.knock(1, 4, by_code(bank.code));
    assert_eq!(
        [again, back].map(|player| net.sentence(player)),
        [Some(1); 2]
    );
}
