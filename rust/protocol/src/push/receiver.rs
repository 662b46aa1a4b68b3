//! Reads datagrams of live values, keeps the baselines and acknowledges.

use super::{
    ack::{ACK_DELAY_MAX, Ack, is_after},
    entry::{Context, EntryHeader, ValueName, ValueUpdate, ValuesDatagram},
    numbers::Numbers,
    packed::Packed,
};
use crate::{bits::BitReader, error::DecodeError, time::Micros, value::Value};

/// This many bytes are acknowledged at once: recent baselines then save more than the packet costs.
const ACK_AT_ONCE_BYTES: usize = 512;
/// The shortest time between two acknowledgements, which count against the rate of datagrams.
const ACK_INTERVAL_MIN: Micros = Micros::from_millis(12);

/// The receiving end of one direction of a connection. It holds about 150 bytes per alias.
#[derive(Debug, Default)]
pub struct ValueReceiver {
    aliases: Vec<Option<Alias>>,
    /// The number of aliases up to which the table may grow, if it is limited.
    aliases_max: Option<usize>,
    ack: Ack,
    ack_at: Option<Micros>,
    acked_at: Micros,
    unacked_bytes: usize,
}

#[derive(Debug, Clone, Copy)]
struct Alias {
    name: ValueName,
    /// The first and the last datagram that gave this name.
    named_in: (u32, u32),
    /// The acknowledged baseline and its successor, each with the datagram that brought it.
    banks: [(u32, Option<Numbers>); 2],
}

impl ValueReceiver {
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
        let mut is_complete = true;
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
                _ if !header.is_delta => Packed::take(&mut bits)?,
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
            is_complete &= accept(
                ValueUpdate {
                    name,
                    stamp,
                    is_thinned,
                    packed: &packed,
                },
                value,
            );
        }
        if is_complete {
            self.acknowledge(now, datagram);
        }
        Ok(())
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

    fn acknowledge(&mut self, now: Micros, datagram: &ValuesDatagram<'_>) {
        self.ack.insert(datagram.sequence);
        self.unacked_bytes += datagram.entry_bytes();
        let at = if self.unacked_bytes >= ACK_AT_ONCE_BYTES {
            now.max(self.acked_at + ACK_INTERVAL_MIN)
        } else {
            now + ACK_DELAY_MAX
        };
        self.ack_at = Some(self.ack_at.map_or(at, |earlier| earlier.min(at)));
    }
}
