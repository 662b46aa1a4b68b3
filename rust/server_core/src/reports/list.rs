//! Assembles reports from their parts, and keeps them within their limits.

use std::{cmp::Reverse, collections::BTreeMap, sync::Arc};

use synced_protocol::{
    identity::PlayerIdentity, limits::PART_BYTES, player_report::REPORT_TIMEOUT, time::Micros,
};

use super::{Evidence, ReportChange, ReportHead, ReportPart};

/// The maximum number of complete reports.
const REPORTS_MAX: usize = 1_000;
/// The maximum size of their evidence, in bytes. It is a quarter of the largest snapshot.
const EVIDENCE_BYTES_MAX: usize = 16 << 20;
/// The maximum number of reports whose last part has not arrived.
const DRAFTS_MAX: usize = 16;
/// An upper bound of a part's encoded size without its evidence, in bytes.
const HEAD_BYTES_MAX: usize = 1_200;

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct StoredReport {
    pub(crate) head: Arc<ReportHead>,
    pub(crate) evidence: Vec<Arc<Evidence>>,
    bytes: usize,
}

#[derive(Debug, Default, Clone, PartialEq)]
pub(crate) struct ReportList {
    /// The oldest first.
    complete: Vec<StoredReport>,
    drafts: Vec<StoredReport>,
}

impl ReportList {
    pub(crate) fn newest_first(&self) -> impl Iterator<Item = &StoredReport> {
        self.complete.iter().rev()
    }

    pub(crate) fn get(&self, id: &str) -> Option<&StoredReport> {
        self.newest_first().find(|report| report.head.id == id)
    }

    /// Returns the index of the part that a report needs next, or `None` if it is complete.
    pub(crate) fn next_part(&self, head: &ReportHead) -> Option<usize> {
        let received = self
            .draft(head)
            .map(|index| self.drafts[index].evidence.len());
        self.get(&head.id).is_none().then(|| received.unwrap_or(0))
    }

    pub(crate) fn apply(&mut self, change: ReportChange) {
        match change {
            ReportChange::Add(part) => self.add(part),
            ReportChange::Dismiss(id) => self.complete.retain(|report| report.head.id != id),
            ReportChange::ForgetReporter(identity) => self.forget_reporter(identity),
        }
    }

    /// Moves the reports that are dated after `time`.
    pub(crate) fn shift_later_than(&mut self, time: Micros, by_us: i64) {
        let reports = self.complete.iter_mut().chain(&mut self.drafts);
        for report in reports.filter(|report| report.head.at > time) {
            let head = Arc::make_mut(&mut report.head);
            head.at = head.at.shifted(by_us);
            head.evidence_until = head.evidence_until.shifted(by_us);
        }
    }

    /// Drops the incomplete reports whose server has given up or failed.
    pub(crate) fn drop_abandoned(&mut self, now: Micros) {
        self.drafts
            .retain(|draft| now.since(draft.head.at) <= REPORT_TIMEOUT);
    }

    /// Ignores a part that is repeated or out of order, and a new report while too many are
    /// incomplete. Its server sends the missing part again.
    pub(crate) fn add(&mut self, part: ReportPart) {
        if self.next_part(&part.head) != Some(part.index)
            || part.index == 0 && !part.is_last && self.drafts.len() == DRAFTS_MAX
        {
            return;
        }
        let mut report = match self.draft(&part.head) {
            Some(index) => self.drafts.remove(index),
            None => StoredReport {
                head: part.head,
                evidence: Vec::new(),
                bytes: 0,
            },
        };
        report.bytes += part.evidence.as_deref().map_or(0, Evidence::bytes);
        report.evidence.extend(part.evidence);
        if part.is_last {
            self.drafts.retain(|draft| draft.head.id != report.head.id);
            self.complete.push(report);
            self.fit();
        } else {
            self.drafts.push(report);
        }
    }

    /// Returns the parts that rebuild this list, in groups that fit into a frame.
    pub(crate) fn snapshot(&self) -> Vec<Vec<ReportPart>> {
        let (mut groups, mut free) = (Vec::<Vec<_>>::new(), 0);
        for (position, report) in self.complete.iter().chain(&self.drafts).enumerate() {
            for index in 0..report.evidence.len().max(1) {
                let mut part = ReportPart::new(&report.head, &report.evidence, index);
                part.is_last &= position < self.complete.len();
                let bytes = HEAD_BYTES_MAX + part.evidence.as_deref().map_or(0, Evidence::bytes);
                if let Some(group) = groups.last_mut().filter(|_| bytes <= free) {
                    group.push(part);
                } else {
                    groups.push(vec![part]);
                    free = PART_BYTES;
                }
                free = free.saturating_sub(bytes);
            }
        }
        groups
    }

    fn draft(&self, head: &ReportHead) -> Option<usize> {
        let is_same = |draft: &StoredReport| draft.head.at == head.at && draft.head.id == head.id;
        self.drafts.iter().position(is_same)
    }

    fn forget_reporter(&mut self, identity: PlayerIdentity) {
        for report in self.complete.iter_mut().chain(&mut self.drafts) {
            if report
                .head
                .reporter
                .as_ref()
                .and_then(|reporter| reporter.identity)
                == Some(identity)
            {
                Arc::make_mut(&mut report.head).reporter = None;
            }
        }
    }

    fn fit(&mut self) {
        if self.complete.len() > REPORTS_MAX
            && let Some(index) = self.most_expendable(|_| true)
        {
            self.complete.remove(index);
        }
        while self
            .complete
            .iter()
            .map(|report| report.bytes)
            .sum::<usize>()
            > EVIDENCE_BYTES_MAX
            && let Some(index) = self.most_expendable(|report| report.bytes > 0)
        {
            let report = &mut self.complete[index];
            (report.evidence, report.bytes) = (Vec::new(), 0);
        }
    }

    /// Finds the oldest report of the site that has the most, so that a flood displaces itself.
    fn most_expendable(&self, counts: impl Fn(&StoredReport) -> bool) -> Option<usize> {
        let mut sites = BTreeMap::new();
        for (index, report) in self
            .complete
            .iter()
            .enumerate()
            .filter(|numbered| counts(numbered.1))
        {
            sites
                .entry(report.head.site)
                .or_insert((0, Reverse(index)))
                .0 += 1;
        }
        sites.into_values().max().map(|(_, Reverse(index))| index)
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::{
        limits::{MAX_GAME_BYTES, MAX_NAME_BYTES},
        message::NetworkHash,
        player_report::ReportReason,
        replica,
        versions::Format,
    };

    use super::*;
    use crate::{
        bans::BanTarget, directory::change::DirectoryPart, gateway::attempts::Requester,
        reports::Party,
    };

    /// Returns the two parts of a report with the longest texts.
    fn parts(id: usize, site: u64, at: u64) -> [ReportPart; 2] {
        let party = Party {
            name: "n".repeat(MAX_NAME_BYTES),
            identity: Some(PlayerIdentity([7; 16])),
        };
        let head = Arc::new(ReportHead {
            id: format!("{id:012}"),
            at: Micros(at),
            evidence_until: Micros(u64::MAX),
            game: "g".repeat(MAX_GAME_BYTES),
            room: "BBBBBB".parse().ok(),
            reporter: Some(party.clone()),
            site: Requester::site_of(NetworkHash(site)),
            reported: party,
            ban_target: BanTarget::Network(NetworkHash(u64::MAX)),
            reason: ReportReason::new(&"r".repeat(300)),
        });
        let evidence = [(); 2].map(|()| Arc::new(Evidence::Speech(vec![at as u8; 20_000])));
        [0, 1].map(|index| ReportPart::new(&head, &evidence, index))
    }

    #[test]
    fn a_flood_displaces_only_its_own_reports_and_a_snapshot_keeps_the_rest() {
        let mut list = ReportList::default();
        for id in 0..REPORTS_MAX + 50 {
            let site = if id < 3 { 1 } else { 2 };
            parts(id, site, 0)
                .into_iter()
                .for_each(|part| list.add(part));
        }
        (5_000..5_100).for_each(|id| list.add(parts(id, 2, 0)[0].clone()));
        assert_eq!(
            (list.complete.len(), list.drafts.len()),
            (REPORTS_MAX, DRAFTS_MAX)
        );
        let with_evidence = list
            .complete
            .iter()
            .filter(|report| !report.evidence.is_empty());
        assert_eq!(with_evidence.count(), EVIDENCE_BYTES_MAX / 40_000);
        let pieces = |id| Some(list.get(&format!("{id:012}"))?.evidence.len());
        assert_eq!([0, 3, 60].map(pieces), [Some(2), None, Some(0)]);

        let mut restored = ReportList::default();
        for group in list.snapshot() {
            replica::encode(Format::NEWEST, &DirectoryPart::Reports(group.clone())).unwrap();
            group.into_iter().for_each(|part| restored.add(part));
        }
        assert!(restored == list);
        list.drop_abandoned(REPORT_TIMEOUT + Micros(1));
        assert!(list.drafts.is_empty());
    }

    #[test]
    fn the_attempts_of_two_servers_give_one_report_with_the_evidence_of_one() {
        let (mut list, one, other) = (ReportList::default(), parts(1, 1, 1), parts(1, 1, 2));
        for part in [&one[1], &one[0], &other[0], &other[0], &other[1], &one[1]] {
            list.add(part.clone());
        }
        assert_eq!((list.complete.len(), list.drafts.len()), (1, 0));
        assert!(list.complete[0].evidence == other.map(|part| part.evidence.unwrap()));
    }
}
