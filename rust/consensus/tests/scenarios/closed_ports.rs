//! True and false notices of a closed port, and the reads that must survive them.

use synced_consensus::Pace;
use synced_protocol::{id::ServerId, peer::PeerEvent, time::Micros};

use crate::cluster::{GROUP, TestCluster};

const LIMIT: Micros = Micros::from_secs(1);

/// Returns a cluster whose servers all grant votes, at a random phase of the pings.
fn settled(seed: u64, pace: Pace) -> (TestCluster, ServerId) {
    let mut cluster = TestCluster::new(5, seed);
    let leader = cluster.elect();
    cluster.set_pace(GROUP, pace);
    let span = Micros(cluster.random.between([200_000, 300_000]));
    cluster.run(span);
    (cluster, leader)
}

fn report_closed(cluster: &mut TestCluster, server: ServerId) {
    for other in cluster.alive().into_iter().filter(|id| *id != server) {
        cluster.handle_peer(other, PeerEvent::PortClosed { server });
    }
}

fn until_replaced(cluster: &mut TestCluster, old: ServerId) -> u64 {
    let is_replaced = |cluster: &TestCluster| cluster.leader().is_some_and(|new| new != old);
    cluster.run_until(LIMIT, is_replaced).0
}

fn is_confirmed(cluster: &mut TestCluster, id: ServerId, since: Micros) -> bool {
    cluster.act(id, |consensus, now| {
        consensus.confirm_leadership(GROUP, now, since)
    })
}

#[test]
fn a_closed_port_shortens_a_failover_by_a_third_at_any_pace() {
    for pace in [Pace::Fast, Pace::Active, Pace::Idle] {
        let [silent, reported] = [false, true].map(|is_reported| {
            let durations = (0..30).map(|seed| {
                let (mut cluster, leader) = settled(seed, pace);
                cluster.kill(leader);
                if is_reported {
                    cluster.run(Micros(400));
                    report_closed(&mut cluster, leader);
                }
                until_replaced(&mut cluster, leader)
            });
            durations.sum::<u64>() / 30
        });
        println!("{pace:?}: {silent} us by silence, {reported} us after a notice");
        assert!(3 * reported <= 2 * silent);
    }
}

#[test]
fn a_follower_probes_only_a_leader_whose_ping_is_missing() {
    let (mut cluster, leader) = settled(1, Pace::Idle);
    let datagrams_in = |cluster: &mut TestCluster, span_ms| {
        let before = cluster.sent("datagrams");
        cluster.run_ms(span_ms);
        cluster.sent("datagrams") - before
    };
    assert_eq!(
        datagrams_in(&mut cluster, 400),
        4 * 2 * 10,
        "pings and pongs"
    );
    cluster.kill(leader);
    assert!(datagrams_in(&mut cluster, 55) >= 4 * 2);
    assert_eq!(cluster.leader(), None);
}

#[test]
fn false_notices_depose_no_leader_that_a_majority_hears() {
    for (seed, pace) in (0..).zip([Pace::Fast, Pace::Active, Pace::Idle]) {
        let (mut cluster, leader) = settled(seed, pace);
        let term = cluster.status(leader).term;
        for deaf in cluster
            .alive()
            .into_iter()
            .filter(|id| *id != leader)
            .take(2)
        {
            cluster.network().block((leader, deaf));
        }
        for _ in 0..2_000 {
            report_closed(&mut cluster, leader);
            cluster.run(Micros(100));
        }
        assert_eq!(cluster.leader(), Some(leader));
        assert_eq!(cluster.status(leader).term, term);
    }
}

#[test]
fn false_notices_depose_no_leader_that_changes_its_pace() {
    let paces = [Pace::Fast, Pace::Active, Pace::Idle];
    for seed in 0..10 {
        let (mut cluster, leader) = settled(seed, Pace::Fast);
        let term = cluster.status(leader).term;
        for step in 0..4_000 {
            if step % 500 == 0 {
                let pace = paces[cluster.random.below(3) as usize];
                cluster.set_pace(GROUP, pace);
            }
            report_closed(&mut cluster, leader);
            cluster.run(Micros(200));
        }
        assert_eq!(cluster.leader(), Some(leader));
        assert_eq!(cluster.status(leader).term, term);
    }
}

#[test]
fn a_notice_counts_only_until_the_server_is_heard_again() {
    let [plain, refuted] = [false, true].map(|is_reported| {
        let (mut cluster, leader) = settled(7, Pace::Fast);
        if is_reported {
            report_closed(&mut cluster, leader);
        }
        cluster.run_ms(5);
        cluster.kill(leader);
        until_replaced(&mut cluster, leader)
    });
    assert_eq!(plain, refuted);
}

#[test]
fn a_leader_that_a_false_notice_has_deposed_confirms_no_read() {
    let (mut cluster, old) = settled(3, Pace::Idle);
    let since = cluster.local(old);
    assert!(!is_confirmed(&mut cluster, old, since));
    cluster.run_ms(1);
    assert!(is_confirmed(&mut cluster, old, since), "one round trip");

    cluster.set_invariant(|_| {});
    let all = cluster.alive();
    cluster.network().isolate(old, all);
    cluster.run_ms(1);
    report_closed(&mut cluster, old);
    until_replaced(&mut cluster, old);
    assert!(
        cluster.holds_lease(old),
        "the lease would allow a stale read"
    );
    let since = cluster.local(old);
    for _ in 0..1_000 {
        assert!(!is_confirmed(&mut cluster, old, since));
        cluster.run_ms(1);
    }
}
