//! Reads datagrams of live values, keeps the baselines and acknowledges.

use bytes::Bytes;

use super::{
    ack::{ACK_DELAY_MAX, Ack, is_after},
    check::{Comparison, Round, Step, ValueCheck, Values},
    config::PushConfig,
    entry::{Context, EntryHeader, ValueName, ValueUpdate, ValuesDatagram},
    numbers::Numbers,
    packed::Packed,
    writer::ValueWriter,
};
use crate::{bits::BitReader, error::DecodeError, time::Micros, value::Value};

/// This many bytes are acknowledged at once: recent baselines then save more than the packet costs.
const ACK_AT_ONCE_BYTES: usize = 512;
/// Values that are always sent whole gain nothing from a baseline. They count only enough to keep
/// their datagrams within the range of an acknowledgement.
const WHOLE_BYTES_PER_BYTE: usize = 32;
/// The shortest time between two acknowledgements, which count against the rate of datagrams.
const ACK_INTERVAL_MIN: Micros = Micros::from_millis(12);

/// Rounds that begin sooner after another one are ignored, because each visits all values.
const ROUND_INTERVAL_MIN: Micros = Micros(PushConfig::INTERVAL_MIN.0 / 2);

/// The receiving end of one direction of a connection.
#[derive(Debug, Default)]
pub struct ValueReceiver {
    aliases: Vec<Option<Alias>>,
    /// The number of aliases up to which the table may grow, if it is limited.
    aliases_max: Option<usize>,
    ack: Ack,
    ack_at: Option<Micros>,
    acked_at: Micros,
    unacked_bytes: usize,
    /// Holds each string, array or dictionary while it is passed on.
    spare: Vec<u8>,
    /// The sender's current round of the refresh, and the earliest time for the next one.
    comparison: Option<Comparison>,
    next_round_at: Micros,
}

#[derive(Debug, Clone, Copy)]
struct Alias {
    name: ValueName,
    /// The first and the last datagram that gave this name.
    named_in: (u32, u32),
    /// The acknowledged baseline and its successor, each with the datagram that brought it.
    banks: [(u32, Option<Numbers>); 2],
    /// The last datagram with a value, and its timestamp unless the value differs from the
    /// sender's.
    newest: (u32, Option<Micros>),
}

/// The values that were sent before a round began, and that are still in use.
struct HeldValues<'a, F> {
    round: Round,
    aliases: &'a mut [Option<Alias>],
    holds: F,
}

impl ValueReceiver {
    /// The memory of one alias, in bytes.
    pub const ALIAS_BYTES: usize = size_of::<Option<Alias>>();

    /// The number of aliases for which the table has memory.
    #[must_use]
    pub const fn capacity(&self) -> usize {
        self.aliases.capacity()
    }

    /// Passes each value to `accept`, including late and repeated ones. If `accept` returns `false`
    /// for any value, the datagram is not acknowledged, so that the sender repeats its values. The
    /// same happens if the datagram is so late that one of its baselines has been replaced.
    ///
    /// # Errors
    /// Returns a [`DecodeError`] if an entry is malformed. Earlier values have been passed on.
    pub fn receive(
        &mut self,
        now: Micros,
        datagram: &ValuesDatagram<'_>,
        mut accept: impl FnMut(ValueUpdate<'_>, Value) -> bool,
    ) -> Result<(), DecodeError> {
        let sequence = datagram.sequence;
        let (mut bits, mut context) = (
            BitReader::new(datagram.body),
            Context::new(datagram.sent_at),
        );
        let (mut is_complete, mut whole_bytes) = (true, 0);
        while let Some(header) = context.take(&mut bits)? {
            let alias = self
                .aliases
                .get(usize::from(header.alias))
                .and_then(Option::as_ref);
            let alias = alias.filter(|alias| is_after(sequence, alias.named_in.0));
            let Some(name) = header.name.or(alias.map(|alias| alias.name)) else {
                return Ok(());
            };
            let packed = match alias.map(|alias| &alias.banks[usize::from(header.bank)]) {
                _ if !header.is_delta => Packed::take(&mut bits, &mut self.spare)?,
                Some((kept_in, Some(baseline))) if is_after(sequence, *kept_in) => {
                    baseline.take_difference(&mut bits)?.into()
                }
                _ => return Ok(()),
            };
            let value = packed.value()?;
            if header.is_kept {
                is_complete &= self.keep(sequence, &header, name, packed.numbers());
            }
            let EntryHeader {
                stamp, is_thinned, ..
            } = header;
            if let Some(Some(alias)) = self.aliases.get_mut(usize::from(header.alias))
                && alias.name == name
                && !is_after(alias.newest.0, sequence)
            {
                alias.newest = (sequence, Some(stamp));
            }
            is_complete &= accept(
                ValueUpdate {
                    name,
                    stamp,
                    is_thinned,
                    packed: &packed,
                },
                value,
            );
            whole_bytes += packed.heap_bytes();
            packed.recycle(&mut self.spare);
        }
        if is_complete {
            let bytes = datagram.entry_bytes() - whole_bytes + whole_bytes / WHOLE_BYTES_PER_BYTE;
            self.acknowledge(now, sequence, bytes);
        }
        Ok(())
    }

    /// Compares the sender's checksums with the values that have arrived, and passes any answers to
    /// `send`. `holds` returns whether a value with this timestamp was used and is still current.
    /// Each round calls it for every value that the sender has neither withdrawn nor just sent.
    pub fn on_check(
        &mut self,
        now: Micros,
        check: &ValueCheck<'_>,
        writer: &mut ValueWriter,
        holds: impl FnMut(ValueName, Micros) -> bool,
        send: impl FnMut(Bytes),
    ) {
        let (round, aliases) = (check.round, &mut self.aliases);
        let mut values = HeldValues {
            round,
            aliases,
            holds,
        };
        if check.step == Step::Opening {
            if now < self.next_round_at {
                return;
            }
            self.next_round_at = now + ROUND_INTERVAL_MIN;
            self.comparison = Some(Comparison::new(round, check.end()));
            (check.end()..values.end()).for_each(|alias| values.repair(alias));
        }
        if let Some(comparison) = &mut self.comparison {
            comparison.compare(check, &mut values, writer, send);
        }
    }

    /// Limits the growth of the table of aliases, so that one entry with a high alias cannot claim
    /// megabytes. Values beyond the limit are passed on, but not acknowledged.
    pub const fn limit_aliases(&mut self, count: usize) {
        self.aliases_max = Some(count);
    }

    /// The time at which the next acknowledgement is due.
    #[must_use]
    pub const fn ack_at(&self) -> Option<Micros> {
        self.ack_at
    }

    /// Returns an acknowledgement if one is due.
    pub fn poll_ack(&mut self, now: Micros) -> Option<Ack> {
        self.ack_at.take_if(|at| *at <= now)?;
        (self.acked_at, self.unacked_bytes) = (now, 0);
        Some(self.ack)
    }

    /// Stores a name and a baseline. Returns `false` if there is no space, or if a newer datagram
    /// has replaced either.
    fn keep(
        &mut self,
        sequence: u32,
        header: &EntryHeader,
        name: ValueName,
        numbers: Option<Numbers>,
    ) -> bool {
        let index = usize::from(header.alias);
        if self.aliases.len() <= index {
            if self.aliases_max.is_some_and(|max| index >= max) {
                return false;
            }
            self.aliases.resize(index + 1, None);
        }
        let new = Alias {
            name,
            named_in: (sequence, sequence),
            banks: [(sequence, None); 2],
            newest: (sequence, None),
        };
        let alias = self.aliases[index].get_or_insert(new);
        if header.name.is_some() {
            if is_after(alias.named_in.1, sequence) {
                return false;
            }
            if alias.name != name {
                *alias = new;
            }
            alias.named_in.1 = sequence;
        }
        let bank = &mut alias.banks[usize::from(!header.bank)];
        let is_newest = !is_after(bank.0, sequence);
        if is_newest {
            *bank = (sequence, numbers);
        }
        is_newest
    }

    fn acknowledge(&mut self, now: Micros, sequence: u32, bytes: usize) {
        self.ack.insert(sequence);
        self.unacked_bytes += bytes;
        let at = if self.unacked_bytes >= ACK_AT_ONCE_BYTES {
            now.max(self.acked_at + ACK_INTERVAL_MIN)
        } else {
            now + ACK_DELAY_MAX
        };
        self.ack_at = Some(self.ack_at.map_or(at, |earlier| earlier.min(at)));
    }
}

impl<F: FnMut(ValueName, Micros) -> bool> Values for HeldValues<'_, F> {
    fn end(&self) -> usize {
        self.aliases.len()
    }

    fn get(&mut self, alias: usize) -> Option<(ValueName, Micros)> {
        let &Alias {
            name,
            newest: (sequence, stamp),
            ..
        } = self.aliases[alias].as_ref()?;
        let stamp = stamp.filter(|_| self.round.includes(sequence))?;
        (self.holds)(name, stamp).then_some((name, stamp))
    }

    /// The sender has either withdrawn the value, or will send it again.
    fn repair(&mut self, alias: usize) {
        if let Some(alias) = &mut self.aliases[alias]
            && self.round.includes(alias.newest.0)
        {
            alias.newest.1 = None;
        }
    }
}
