//! Tests of the order of several logs.

use proptest::prelude::*;
use synced_protocol::id::{PlayerId, ServerId};

use super::*;

const SHARDS: u16 = 3;

fn entry(stamp: u64, change: Change) -> LogEntry {
    let hlc = HlcTimestamp(stamp);
    LogEntry { hlc, change }
}

/// What a cluster could have written, as the steps say: the entries of each log.
fn write_logs(steps: &[u16]) -> BTreeMap<GroupId, Vec<LogEntry>> {
    let mut logs: BTreeMap<GroupId, Vec<LogEntry>> = BTreeMap::new();
    for server in (1..=SHARDS).map(ServerId) {
        let voters = vec![ReplicaId::new(server, 0)];
        let create = Change::Shard(ShardChange::Create { server, voters });
        let stamp = server.0.into();
        logs.entry(GROUP).or_default().push(entry(stamp, create));
        logs.entry(shard_of(server)).or_default();
    }
    let mut open = [false; SHARDS as usize];
    for (number, step) in (0..).zip(steps) {
        // Two at a time may have the same timestamp, in different logs.
        let stamp = 10 + number / 2 * 2;
        let which = step % (SHARDS + 1);
        let server = ServerId(which);
        let is_open = which == 0 || open[usize::from(which) - 1];
        let change = match step / (SHARDS + 1) % 8 {
            _ if !is_open => Change::Shard(ShardChange::Open { server }),
            0 if which > 0 => Change::Shard(ShardChange::Close),
            1 | 2 => Change::Shard(ShardChange::Begin),
            _ => Change::PlayerLeft {
                player: PlayerId(number as u32),
            },
        };
        let group = if is_open { shard_of(server) } else { GROUP };
        let log = logs.entry(group).or_default();
        let last = log.last().map_or(0, |last| last.hlc.0);
        // A shard is written only by who knows that it is open.
        let opened = if is_open { 0 } else { 1 };
        if let Change::Shard(ShardChange::Open { .. } | ShardChange::Close) = change {
            open[usize::from(which) - 1] ^= true;
        }
        log.push(entry((stamp + opened).max(last + 1), change));
    }
    logs
}

/// A log is closed until just before its next entry, or for good.
fn close(merged: &mut MergedLog, group: GroupId, index: u64, next: Option<&LogEntry>) {
    let hlc = next.map_or(HlcTimestamp(u64::MAX), |next| HlcTimestamp(next.hlc.0 - 1));
    let index = LogIndex(index);
    merged.close(group, ClosedTimestamp { index, hlc });
}

/// The order that a server finds when the logs reach it like this, and are closed now and then.
fn order(logs: &BTreeMap<GroupId, Vec<LogEntry>>, arrivals: &[usize]) -> Vec<Commit> {
    let (mut merged, mut order) = (MergedLog::default(), Vec::new());
    let mut left: Vec<_> = logs
        .iter()
        .map(|(group, log)| (*group, log.iter(), 0))
        .collect();
    let mut arrivals = arrivals.iter().copied().cycle();
    while !left.is_empty() {
        let which = arrivals.next().unwrap_or(0) % left.len();
        let (group, log, index) = &mut left[which];
        if log.len() % 2 == 0 {
            close(&mut merged, *group, *index, log.as_slice().first());
        }
        *index += 1;
        match log.next() {
            Some(entry) => merged.push(*group, LogIndex(*index), entry.clone()),
            None => {
                let _ = left.remove(which);
            }
        }
        while let Some(next) = merged.next() {
            if let Merged::Change(commit) = next {
                order.push(commit);
            }
        }
    }
    order
}

proptest! {
    #[test]
    fn however_the_logs_arrive_their_order_is_the_same(
        steps in prop::collection::vec(any::<u16>(), 0..60),
        arrivals in prop::collection::vec(any::<usize>(), 1..40),
        other_arrivals in prop::collection::vec(any::<usize>(), 1..40),
    ) {
        let logs = write_logs(&steps);
        let order_here = order(&logs, &arrivals);
        prop_assert_eq!(&order_here, &order(&logs, &other_arrivals));
        let changes = logs.values().flatten();
        let changes = changes.filter(|entry| !matches!(entry.change, Change::Shard(_)));
        prop_assert_eq!(order_here.len(), changes.count(), "nothing is left out");
        let is_sorted = |next: &[Commit]| {
            next[0].log_index < next[1].log_index && next[0].entry.hlc <= next[1].entry.hlc
        };
        prop_assert!(order_here.windows(2).all(is_sorted));
    }

    #[test]
    fn a_server_goes_on_from_a_snapshot_in_the_same_order(
        steps in prop::collection::vec(any::<u16>(), 0..60),
        arrivals in prop::collection::vec(any::<usize>(), 1..40),
        cut in 0..60_usize,
    ) {
        let logs = write_logs(&steps);
        let whole = order(&logs, &arrivals);
        let (mut first, mut second) = (MergedLog::default(), MergedLog::default());
        for (group, log) in &logs {
            for (index, entry) in (1..).map(LogIndex).zip(log) {
                first.push(*group, index, entry.clone());
            }
        }
        let mut before = Vec::new();
        while before.len() < cut && let Some(next) = first.next() {
            before.push(next);
        }
        if let Some(ReplicaPart::Shards { merged, from_shards, shards }) = first.to_parts().into_iter().next() {
            let position = Some(MergePosition { merged, from_shards, shards, subtrees: Vec::new() });
            second.restart_at(LogIndex::ZERO, first.last(), position);
            for (group, log) in &logs {
                for (index, entry) in (1..).map(LogIndex).zip(log) {
                    second.push(*group, index, entry.clone());
                }
            }
            for (group, log) in &logs {
                close(&mut second, *group, log.len() as u64, None);
            }
            before.extend(std::iter::from_fn(|| second.next()));
            let commits = before.into_iter().filter_map(|merged| match merged {
                Merged::Change(commit) => Some(commit),
                _ => None,
            });
            prop_assert!(commits.eq(whole));
        }
    }
}

#[test]
fn a_change_waits_until_no_open_log_can_get_an_earlier_one() {
    let logs = write_logs(&[1]);
    let mut merged = MergedLog::default();
    for (index, entry) in (1..).map(LogIndex).zip(&logs[&GROUP]) {
        merged.push(GROUP, index, entry.clone());
    }
    while merged.next().is_some() {}
    let left = Change::PlayerLeft {
        player: PlayerId(1),
    };
    merged.push(GROUP, LogIndex(9), entry(100, left));
    assert_eq!(merged.next(), None);
    let shard = shard_of(ServerId(1));
    let mut close_until = |stamp| {
        let (index, hlc) = (LogIndex::ZERO, HlcTimestamp(stamp));
        merged.close(shard, ClosedTimestamp { index, hlc });
        merged.next()
    };
    assert_eq!(close_until(99), None, "an earlier one could still come");
    assert!(matches!(close_until(100), Some(Merged::Change(_))));
}
