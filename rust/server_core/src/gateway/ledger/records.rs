//! The limits on the [records](synced_protocol::player_data) that an address has created.
//!
//! Records outlast their players, and identities are free. They have a share of their own, so that
//! the players of an address with many records can still spawn nodes and open their data.

use synced_protocol::{
    id::GroupId,
    network::Resource,
    rate_limit::{RateLimit, TokenBucket},
    time::Micros,
};

use super::{Holding, Ledger, Payer};

/// The tokens of one record. A rate of one token per second is one record per day.
const DAY_S: u32 = 24 * 3_600;

/// What a write adds to the records of an address.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RecordGrowth {
    /// The memory of the added values, in bytes.
    pub(crate) bytes: u64,
    pub(crate) is_new: bool,
    /// Whether a mod or a game server writes. These may exceed both limits by a quarter, or any
    /// player could make a payment to all players fail.
    pub(crate) is_by_rules: bool,
}

impl Ledger {
    /// Holds the space for a new or a larger record, if its address and the server have it.
    pub(crate) fn reserve_record(
        &mut self,
        now: Micros,
        room: GroupId,
        payer: Payer,
        growth: RecordGrowth,
        new_per_day: u32,
    ) -> Result<(), Resource> {
        let RecordGrowth {
            bytes,
            is_new,
            is_by_rules,
        } = growth;
        let space = Holding {
            memory: bytes,
            disk: bytes,
            ..Holding::NONE
        };
        self.check(None, space)?;
        let share = self.share_max.records / 4 * (4 + u64::from(is_by_rules));
        if let Some(account) = self.open(now, payer) {
            if account.held.records + bytes > share {
                return Err(Resource::AddressRecords);
            }
            if is_new {
                let reserve = new_per_day.saturating_mul(DAY_S / 4);
                let limit = RateLimit::new(new_per_day, reserve.saturating_mul(5));
                let bucket = account
                    .new_records
                    .get_or_insert(TokenBucket::new(limit, now));
                let kept = if is_by_rules { 0 } else { reserve as usize };
                if !bucket.has(now, kept + DAY_S as usize) {
                    return Err(Resource::AddressNewRecords);
                }
                bucket.take(now, DAY_S as usize);
            }
        }
        self.hold(now, room, payer, Holding::of_records(bytes));
        self.hold(now, room, None, space);
        Ok(())
    }

    /// Takes back the count of new records that were not stored.
    pub(crate) fn refund_new_records(&mut self, payer: Payer, count: usize) {
        let account = payer.and_then(|payer| self.accounts.get_mut(&payer));
        if let Some(bucket) = account.and_then(|account| account.new_records.as_mut()) {
            bucket.refund(count * DAY_S as usize);
        }
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::message::NetworkHash;

    use super::*;
    use crate::{
        config::{Limits, RoomsConfig},
        gateway::attempts::Requester,
    };

    /// Returns how many of `count` new records with this size are accepted on a day.
    fn create(ledger: &mut Ledger, day: u64, count: usize, bytes: u64, is_by_rules: bool) -> usize {
        let (now, payer) = (
            Micros::from_secs(day * u64::from(DAY_S)),
            Requester::site_of(NetworkHash(1)),
        );
        let growth = RecordGrowth {
            bytes,
            is_new: true,
            is_by_rules,
        };
        let per_day = RoomsConfig::DEFAULT.new_records_per_day;
        (0..count)
            .filter(|_| {
                ledger
                    .reserve_record(now, GroupId(2), payer, growth, per_day)
                    .is_ok()
            })
            .count()
    }

    /// A record with ten numbers counts as less than 6,000 bytes.
    #[test]
    fn the_defaults_hold_a_year_of_an_arcade() {
        let mut ledger = Ledger::new(&Limits::DEFAULT, true);
        assert!((0..366).all(|day| create(&mut ledger, day, 30, 6_000, false) == 30));
    }

    #[test]
    fn a_quarter_beyond_each_limit_is_kept_for_the_rules() {
        for (bytes, expected) in [(1, [200, 50, 150]), (1 << 20, [64, 16, 0])] {
            let mut ledger = Ledger::new(&Limits::DEFAULT, true);
            let created = [(0, false), (0, true), (1, false)]
                .map(|(day, is_by_rules)| create(&mut ledger, day, 999, bytes, is_by_rules));
            assert_eq!(created, expected);
        }
    }
}
