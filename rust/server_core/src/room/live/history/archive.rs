//! The evidence that is kept after a departure or a kick.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use synced_protocol::{
    id::PlayerId, message::NetworkHash, moderation::DEPARTURE_TIME, time::Micros,
};

use crate::reports::Evidence;

/// The limit of one room. It counts bytes, not players, so that brief visits displace nothing.
const ARCHIVE_BYTES_MAX: usize = 32 << 20;
/// What an entry costs besides its evidence. It also bounds their number.
const ENTRY_BYTES: usize = 1024;

/// A player's history at one moment.
#[derive(Debug, Clone)]
pub(super) struct Excerpt {
    pub(super) until: Micros,
    pub(super) pieces: Vec<Arc<Evidence>>,
}

#[derive(Debug, Default)]
pub(super) struct Archive {
    /// The earliest first.
    entries: VecDeque<Entry>,
    bytes_by_site: BTreeMap<NetworkHash, usize>,
}

#[derive(Debug)]
struct Entry {
    accused: PlayerId,
    /// The only player whose reports get this evidence, or `None` for all.
    reporter: Option<PlayerId>,
    site: NetworkHash,
    excerpt: Excerpt,
    expires_at: Micros,
}

impl Excerpt {
    pub(super) fn bytes(&self) -> usize {
        ENTRY_BYTES + self.pieces.iter().map(|piece| piece.bytes()).sum::<usize>()
    }
}

impl Archive {
    pub(super) fn add(
        &mut self,
        now: Micros,
        accused: PlayerId,
        reporter: Option<PlayerId>,
        payer: NetworkHash,
        excerpt: Excerpt,
    ) {
        let site = payer.site();
        *self.bytes_by_site.entry(site).or_default() += excerpt.bytes();
        self.entries.push_back(Entry {
            accused,
            reporter,
            site,
            excerpt,
            expires_at: now + DEPARTURE_TIME,
        });
        while self.bytes_by_site.values().sum::<usize>() > ARCHIVE_BYTES_MAX
            && let Some(index) = self.least_needed()
        {
            self.remove(index);
        }
    }

    pub(super) fn get(&self, accused: PlayerId, reporter: Option<PlayerId>) -> Option<&Excerpt> {
        let is_wanted = |entry: &&Entry| (entry.accused, entry.reporter) == (accused, reporter);
        self.entries
            .iter()
            .rfind(is_wanted)
            .map(|entry| &entry.excerpt)
    }

    pub(super) fn deadline(&self) -> Option<Micros> {
        self.entries.front().map(|entry| entry.expires_at)
    }

    pub(super) fn expire(&mut self, now: Micros) {
        while self.deadline().is_some_and(|at| at <= now) {
            self.remove(0);
        }
    }

    pub(super) fn bytes_by_site(&self) -> impl Iterator<Item = (NetworkHash, usize)> {
        self.bytes_by_site
            .iter()
            .map(|(site, bytes)| (*site, *bytes))
    }

    /// Returns the earliest entry of the largest site. Entries from kicks go first, because a host
    /// can cause any number of them without moving.
    fn least_needed(&self) -> Option<usize> {
        let (site, _) = self.bytes_by_site().max_by_key(|(_, bytes)| *bytes)?;
        let entries = self.entries.iter().enumerate();
        let of_site = entries.filter(|(_, entry)| entry.site == site);
        of_site
            .min_by_key(|(_, entry)| entry.reporter.is_none())
            .map(|(index, _)| index)
    }

    fn remove(&mut self, index: usize) {
        if let Some(entry) = self.entries.remove(index)
            && let Some(bytes) = self.bytes_by_site.get_mut(&entry.site)
        {
            *bytes -= entry.excerpt.bytes();
            if *bytes == 0 {
                self.bytes_by_site.remove(&entry.site);
            }
        }
        if self.entries.is_empty() {
            *self = Self::default();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neither_visits_nor_kicks_nor_another_site_displace_evidence() {
        let (mut archive, offender) = (Archive::default(), PlayerId(1));
        let [own, other] = [1, 2].map(|byte| NetworkHash(u64::from_le_bytes([byte; 8])));
        let mut add = |accused, reporter, site, bytes| {
            let (until, pieces) = (
                Micros::ZERO,
                vec![Arc::new(Evidence::Speech(vec![0; bytes]))],
            );
            archive.add(until, accused, reporter, site, Excerpt { until, pieces });
        };
        add(offender, None, own, 100);
        (2..2_000).for_each(|id| add(PlayerId(id), None, own, 1_000));
        (2..99).for_each(|id| add(PlayerId(2), Some(PlayerId(id)), own, 1 << 20));
        (2..99).for_each(|id| add(PlayerId(id), None, other, 1 << 20));
        assert!(archive.get(offender, None).is_some());
        let held = archive.entries.iter().map(|entry| entry.excerpt.bytes());
        assert!(held.sum::<usize>() <= ARCHIVE_BYTES_MAX);
        archive.expire(DEPARTURE_TIME);
        assert_eq!(
            (archive.deadline(), archive.bytes_by_site().count()),
            (None, 0)
        );
    }
}
