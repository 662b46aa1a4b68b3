//! Backups of the service, and the recovery of rooms. The simulator tests them at random moments.

use serde_json::{Value as Json, json};
use synced_protocol::{id::ServerId, time::Micros, value::Value};
use synced_server_core::{
    backup::{Collected, Collector, Servers},
    read_snapshot,
    recovery::{NewReplicas, Recovery, Remains, RoomRecovery},
    requests::Request,
};

use super::{
    SECOND, cluster, persistent,
    transactions::{Bank, across, add, part, pay},
};
use crate::{
    messages::CONFIRMED,
    net::{Net, server},
};

const MOMENT: Micros = Micros::from_millis(20);

impl Servers for Net {
    fn ids(&self) -> Vec<ServerId> {
        self.server_ids()
    }

    fn exchange(&mut self, server: ServerId, request: &Request) -> Option<Json> {
        let response = self
            .is_alive(server)
            .then(|| self.admin_request(server, request.encode()))??;
        serde_json::from_slice(&response).ok()
    }
}

impl Net {
    fn collect(&mut self, mut collector: Collector) -> Collected {
        loop {
            match collector.step(self.now(), self) {
                Some(result) => return result.unwrap(),
                None => self.run(MOMENT),
            }
        }
    }

    fn restored_backup(&mut self, collector: Collector) -> Recovery {
        let Collected { backup, dead } = self.collect(collector);
        assert!(dead.is_empty(), "{dead:?}");
        Recovery::of_backup(&backup, &NewReplicas::standalone()).unwrap()
    }

    /// Recovers the cluster from these disks, as they are now.
    fn recovery_from(&self, servers: &[u16]) -> Recovery {
        let disks: Vec<_> = servers
            .iter()
            .map(|id| self.machine(server(*id)).disk.salvage())
            .collect();
        let remains = servers.iter().zip(&disks).map(|(id, groups)| Remains {
            replica: self.core(server(*id)).consensus().config().replica,
            is_intact: true,
            groups,
        });
        Recovery::of(&remains.collect::<Vec<_>>(), &NewReplicas::standalone()).unwrap()
    }

    fn settle_payment(&mut self, from: Bank, to: Bank, amount: i64) {
        self.propose(from.player, pay(from, to, amount));
        self.run(Micros::from_millis(300));
    }
}

fn coins<const N: usize>(recovery: &Recovery, banks: [Bank; N]) -> [Value; N] {
    banks.map(|bank| {
        let room = recovery
            .rooms()
            .iter()
            .find(|room| room.name.0 == Some(bank.code))
            .unwrap();
        let world = read_snapshot(&recovery.snapshot(room.group).unwrap().parts).unwrap();
        world
            .node(bank.purse)
            .unwrap()
            .property(CONFIRMED)
            .unwrap()
            .value()
            .clone()
    })
}

/// Returns two rooms after payments of 1, 2 and 4 coins. Server 3 has missed the last two.
fn with_an_outdated_copy() -> (Net, Bank, Bank) {
    let mut net = cluster(5, |_| {});
    let (shop, vault) = (net.bank_on(&[4]), net.bank_on(&[1, 2, 3]));
    net.settle_payment(shop, vault, 1);
    net.partition(&[server(3)]);
    net.settle_payment(shop, vault, 2);
    net.settle_payment(shop, vault, 4);
    (net, shop, vault)
}

#[test]
fn a_backup_reads_saved_rooms_from_a_majority_without_loading_them() {
    let mut net = cluster(3, |net| net.config.rooms.unload_after = SECOND);
    let bank = net.bank(persistent());
    net.partition(&[server(3)]);
    net.paint(bank.player, bank.purse, 7);
    net.leave(bank.player);
    net.run_until(Micros::from_secs(10), |net| {
        net.holders(bank.code) == [server(3)]
    });
    assert_eq!(
        coins(&net.restored_backup(Collector::default()), [bank]),
        [Value::Int(7)]
    );
    assert_eq!(net.holders(bank.code), [server(3)]);
}

#[test]
fn an_operators_request_for_a_saved_room_waits_for_no_election_timeout() {
    let mut net = cluster(3, |net| net.config.rooms.unload_after = SECOND);
    let bank = net.bank(persistent());
    net.leave(bank.player);
    net.run_until(Micros::from_secs(10), |net| {
        net.holders(bank.code).is_empty()
    });
    net.run(SECOND);
    let request = json!({"do": "backup", "room": bank.code.to_string(), "from": 0}).to_string();
    let tick = net.cluster.consensus.tick;
    let ticks = (0..200).position(|_| {
        net.run(tick);
        net.request(server(1), &request)["ok"].is_object()
    });
    assert!(ticks.is_some_and(|ticks| ticks < 30), "{ticks:?}");
}

#[test]
fn a_backup_has_no_payment_and_no_closure_from_after_its_cut() {
    let mut net = cluster(3, |_| {});
    let (shop, vault) = (net.bank(persistent()), net.bank(persistent()));
    let mut collector = Collector::default();
    for _ in 0..2 {
        assert!(collector.step(net.now(), &mut net).is_none());
    }
    net.settle_payment(shop, vault, 1);
    net.run(SECOND);
    net.settle_payment(shop, vault, 2);
    net.operate(&json!({"do": "close_room", "room": shop.code.to_string()}));
    assert_eq!(
        coins(&net.restored_backup(collector), [shop, vault]),
        [99, 101].map(Value::Int)
    );
}

#[test]
fn a_cluster_recovery_undoes_recent_halves_and_reports_old_ones() {
    let (mut net, shop, vault) = with_an_outdated_copy();
    let whole = net.recovery_from(&[2, 3, 4, 5]);
    assert_eq!(coins(&whole, [shop, vault]), [93, 107].map(Value::Int));
    assert!(whole.rooms()[1..].iter().all(|room| room.is_complete));

    let undone = net.recovery_from(&[3, 4, 5]);
    assert_eq!(coins(&undone, [shop, vault]), [99, 101].map(Value::Int));
    assert!(undone.partial().is_empty() && undone.rooms()[1].undone > 0);
    assert!(undone.rooms()[1..].iter().all(|room| !room.is_complete));

    net.run(Micros::from_secs(6));
    net.paint(shop.player, shop.purse, 50);
    let split = net.recovery_from(&[3, 4, 5]);
    assert_eq!(coins(&split, [shop, vault]), [50, 101].map(Value::Int));
    assert_eq!(split.partial().len(), 2);
}

#[test]
fn a_part_is_undone_although_its_sibling_was_undone_for_an_earlier_transaction() {
    let mut net = cluster(5, |_| {});
    let [shop, inn, vault] = [&[4][..], &[5], &[1, 2, 3]].map(|servers| net.bank_on(servers));
    net.partition(&[server(3)]);
    net.run(SECOND);
    net.settle_payment(vault, shop, 1);
    let legs = [(vault, -4), (shop, 2), (inn, 2)];
    net.propose(
        vault.player,
        across(legs.map(|(bank, coins)| part(bank.code, [add(coins)]))),
    );
    net.run(Micros::from_millis(300));

    let [whole, undone] = [2, 3].map(|copy| net.recovery_from(&[copy, 4, 5]));
    assert_eq!(
        coins(&whole, [shop, inn, vault]),
        [103, 102, 95].map(Value::Int)
    );
    assert_eq!(undone.partial(), []);
    assert_eq!(coins(&undone, [shop, inn, vault]), [100; 3].map(Value::Int));
}

#[test]
fn a_dead_room_continues_from_its_last_copy_and_each_lost_part_is_reported_once() {
    let (mut net, shop, vault) = with_an_outdated_copy();
    [1, 2].into_iter().for_each(|id| net.kill(server(id)));
    net.heal();
    let Collected { backup, dead } = net.collect(Collector::default());
    let room = dead
        .iter()
        .find(|room| room.name.0 == Some(vault.code))
        .unwrap();
    assert_eq!(room.silent, [server(1), server(2)]);
    let plan = RoomRecovery::plan(&backup, &dead).unwrap();
    let losers: Vec<_> = plan
        .partial
        .iter()
        .flat_map(|partial| &partial.lost_in)
        .collect();
    assert_eq!(losers, [&room.name; 2]);

    net.paint(shop.player, shop.purse, 50);
    for (server, request) in plan.requests {
        assert!(net.ask(server, request.clone()).is_err());
        net.run(SECOND);
        net.ask(server, request).unwrap();
    }
    // The lost servers return with their old data, which must not win.
    [1, 2].into_iter().for_each(|id| net.start(server(id)));
    net.run_until(Micros::from_secs(10), |net| net.has_copies(vault.player, 3));
    net.settle_payment(shop, vault, 8);
    let after = net.restored_backup(Collector::default());
    assert_eq!(coins(&after, [shop, vault]), [42, 109].map(Value::Int));
    assert_eq!(after.partial(), []);
}
