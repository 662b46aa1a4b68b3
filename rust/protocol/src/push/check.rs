//! Finds the values in which the two ends of a connection differ.
//!
//! The sender opens a round with one checksum of all its values. An end that disagrees with the
//! checksum of a range of aliases replies with those of its parts, until single aliases remain.
//! Aliases are dense and known to both ends, so this needs neither the names nor the state of a
//! [sketch](crate::sketch), and each datagram is useful without the others.

use std::{hash::Hasher, iter, ops::Range};

use bytes::Bytes;
use siphasher::sip::SipHasher13;

use super::{
    ack::is_after,
    entry::{MAX_ALIASES, MAX_VALUES_DATAGRAM_BYTES, ValueName},
    writer::ValueWriter,
};
use crate::{
    bits::{BitReader, BitWriter},
    bytes_io::Reader,
    error::DecodeError,
    sketch::Epsilon,
    time::Micros,
};

pub(crate) const KIND_CHECK: u8 = 10;

const ALIAS_BITS: u32 = MAX_ALIASES.ilog2();
const SIZE_BITS: u32 = 4;
/// A range is split into at most 32 parts, so a difference is found by at most four comparisons.
const SPLIT_BITS: u32 = 5;
/// Each of the four comparisons may use a quarter of epsilon.
const SPARE_BITS: u32 = 2;
/// An end compares each alias at most this often in a round, unless the other end is dishonest.
const PASSES_MAX: usize = 3;
/// The largest group, with the bits that may precede and follow it.
const GROUP_BYTES_MAX: usize = 8 + (65 << SPLIT_BITS) / 8;

const _: () = assert!(ALIAS_BITS.div_ceil(SPLIT_BITS) < 1 << SPARE_BITS);

/// The place of a datagram in its round.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    Opening,
    FromSender,
    FromReceiver,
}

/// What all datagrams of a round repeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Round {
    pub(super) salt: u32,
    /// The oldest datagram of values that was in flight when the round began.
    pub(super) in_flight_from: u32,
    pub(super) epsilon: Epsilon,
}

/// A datagram with checksums of live values.
#[derive(Debug, Clone, Copy)]
pub struct ValueCheck<'a> {
    pub(super) step: Step,
    pub(super) round: Round,
    body: &'a [u8],
}

/// Consecutive ranges of aliases.
#[derive(Debug, Clone, Copy)]
struct Group {
    first: usize,
    /// The binary logarithm of each range's length.
    size: u32,
    count: usize,
}

/// The values of one end, as far as the current round includes them.
pub(super) trait Values {
    /// The alias after the highest one in use.
    fn end(&self) -> usize;

    /// The name and the timestamp identify a value, whatever its precision.
    fn get(&mut self, alias: usize) -> Option<(ValueName, Micros)>;

    /// Acts on an alias that differs.
    fn repair(&mut self, alias: usize);
}

/// One end's part in a round.
#[derive(Debug)]
pub(super) struct Comparison {
    round: Round,
    /// The number of aliases that may still be compared. It bounds the work and the replies.
    allowance: usize,
}

impl<'a> ValueCheck<'a> {
    /// Whether the datagram is for a [`ValueSender`](super::ValueSender). Otherwise it is for a
    /// [`ValueReceiver`](super::ValueReceiver).
    #[must_use]
    pub fn is_answer(&self) -> bool {
        self.step == Step::FromReceiver
    }

    /// The setting from which the width of the checksums follows.
    #[must_use]
    pub const fn epsilon(&self) -> Epsilon {
        self.round.epsilon
    }

    pub(crate) fn take(reader: &mut Reader<'a>) -> Result<Self, DecodeError> {
        let (tag, what) = (reader.u8()?, "step of a check");
        let steps = [Step::Opening, Step::FromSender, Step::FromReceiver];
        let check = Self {
            step: *steps
                .get(usize::from(tag))
                .ok_or(DecodeError::BadTag { what, tag })?,
            round: Round {
                salt: reader.u32()?,
                in_flight_from: reader.u32()?,
                epsilon: reader.u8()?.try_into()?,
            },
            body: reader.take(reader.rest().len())?,
        };
        check.checksums().try_for_each(|read| read.map(drop))?;
        Ok(check)
    }

    /// The alias after the first range. An opening says that the sender has none from there on.
    pub(super) fn end(&self) -> usize {
        let first = self.checksums().map_while(Result::ok).next();
        first.map_or(0, |(range, _)| range.end)
    }

    /// Returns each range with its checksum, which is `None` if the range has no values.
    fn checksums(&self) -> impl Iterator<Item = Result<(Range<usize>, Option<u64>), DecodeError>> {
        let (mut bits, width) = (BitReader::new(self.body), self.round.width());
        let mut ranges = Group {
            first: 0,
            size: 0,
            count: 0,
        }
        .ranges();
        let mut take = move || loop {
            if let Some(range) = ranges.next() {
                let checksum = (bits.take(1)? == 1).then(|| bits.take_wide(width));
                return Ok(Some((range, checksum.transpose()?)));
            }
            if bits.take(1)? == 0 {
                return bits.finish().map(|()| None);
            }
            ranges = Group::take(&mut bits)?.ranges();
        };
        iter::from_fn(move || take().transpose())
    }
}

impl Round {
    /// Whether the round includes a value that was last sent in this datagram. Later ones are left
    /// to acknowledgements, so a value that keeps changing is never a difference.
    pub(super) const fn includes(self, sequence: u32) -> bool {
        is_after(self.in_flight_from, sequence)
    }

    fn width(self) -> u32 {
        (u32::from(self.epsilon.bits()) + SPARE_BITS).min(u64::BITS)
    }

    fn checksum(self, range: Range<usize>, values: &mut impl Values) -> Option<u64> {
        // Each range has a key of its own, so that a collision does not recur in its parts.
        let bounds = (range.start as u64) << 32 | range.end as u64;
        let (mut hasher, mut is_empty) =
            (SipHasher13::new_with_keys(self.salt.into(), bounds), true);
        for alias in range.start..range.end.min(values.end()) {
            if let Some((
                ValueName {
                    node,
                    property,
                    player,
                },
                stamp,
            )) = values.get(alias)
            {
                let ids = u64::from(player.0) << 32 | u64::from(property.0) << 16 | alias as u64;
                hasher.write([node.0, ids, stamp.0].map(u64::to_le_bytes).as_flattened());
                is_empty = false;
            }
        }
        (!is_empty).then(|| hasher.finish() >> (u64::BITS - self.width()))
    }

    /// Adds a group to the writer's datagram, which is started if necessary.
    fn put(self, step: Step, group: Group, values: &mut impl Values, writer: &mut ValueWriter) {
        if writer.len() == 0 {
            writer.put(|bits| {
                bits.put_bytes(&[KIND_CHECK, step as u8]);
                bits.put(self.salt, 32);
                bits.put(self.in_flight_from, 32);
                bits.put(self.epsilon.bits().into(), 8);
            });
        }
        writer.put(|bits| {
            group.put(bits);
            for range in group.ranges() {
                let checksum = self.checksum(range, values);
                bits.put(checksum.is_some().into(), 1);
                checksum.inspect(|checksum| bits.put_wide(*checksum, self.width()));
            }
        });
    }
}

impl Comparison {
    /// Begins a round about the aliases below `end`.
    pub(super) const fn new(round: Round, end: usize) -> Self {
        Self {
            round,
            allowance: PASSES_MAX * end.next_power_of_two(),
        }
    }

    /// Returns the datagram that opens the round.
    pub(super) fn open(&self, values: &mut impl Values, writer: &mut ValueWriter) -> Bytes {
        let all = Group::of(&(0..values.end().next_power_of_two()), 0);
        writer.clear();
        self.round.put(Step::Opening, all, values, writer);
        writer.finish_check()
    }

    /// Repairs the differences that a datagram pins down, and replies to the others. Ignores a
    /// datagram of another round.
    pub(super) fn compare(
        &mut self,
        check: &ValueCheck<'_>,
        values: &mut impl Values,
        writer: &mut ValueWriter,
        mut send: impl FnMut(Bytes),
    ) {
        if check.round != self.round {
            return;
        }
        let step = if check.is_answer() {
            Step::FromSender
        } else {
            Step::FromReceiver
        };
        writer.clear();
        for (range, theirs) in check.checksums().map_while(Result::ok) {
            let Some(allowance) = self.allowance.checked_sub(range.len()) else {
                break;
            };
            self.allowance = allowance;
            let ours = self.round.checksum(range.clone(), values);
            if ours == theirs {
                continue;
            }
            let is_split = ours.and(theirs).is_some() && range.len() > 1;
            if !is_split {
                (range.start..range.end.min(values.end())).for_each(|alias| values.repair(alias));
                // Only an end that has nothing in the range needs the other end to act.
                if theirs.is_none() || ours.is_some() && check.is_answer() {
                    continue;
                }
            }
            let group = Group::of(&range, if is_split { SPLIT_BITS } else { 0 });
            self.round.put(step, group, values, writer);
            if writer.len() + GROUP_BYTES_MAX > MAX_VALUES_DATAGRAM_BYTES {
                send(writer.finish_check());
            }
        }
        if writer.len() > 0 {
            send(writer.finish_check());
        }
    }
}

impl Group {
    /// Halves a range, whose length is a power of two, up to `splits` times.
    fn of(range: &Range<usize>, splits: u32) -> Self {
        let size = range.len().ilog2().saturating_sub(splits);
        Self {
            first: range.start,
            size,
            count: range.len() >> size,
        }
    }

    fn ranges(self) -> impl Iterator<Item = Range<usize>> {
        let start = move |index: usize| self.first + (index << self.size);
        (0..self.count).map(move |index| start(index)..start(index + 1))
    }

    fn put(self, bits: &mut BitWriter<'_>) {
        bits.put(1, 1);
        bits.put(self.first as u32, ALIAS_BITS);
        bits.put(self.size, SIZE_BITS);
        bits.put(self.count as u32 - 1, SPLIT_BITS);
    }

    fn take(bits: &mut BitReader<'_>) -> Result<Self, DecodeError> {
        let (first, size) = (bits.take(ALIAS_BITS)? as usize, bits.take(SIZE_BITS)?);
        let count = bits.take(SPLIT_BITS)? as usize + 1;
        (first + (count << size) <= MAX_ALIASES)
            .then_some(Self { first, size, count })
            .ok_or(DecodeError::OutOfRange {
                what: "range of aliases",
            })
    }
}
