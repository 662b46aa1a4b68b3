//! Limits the messages that one player receives, and shares that limit among their senders.

use synced_protocol::{id::PlayerId, limits::PACKET_OVERHEAD_BYTES, time::Micros};

use crate::config::{MESSAGE_BURST_BYTES_MIN, MESSAGE_BURST_TIME};

/// The player that a packet of messages comes from.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MessageSender {
    pub(crate) player: PlayerId,
    pub(crate) is_host: bool,
}

/// The bytes of messages that may be sent to one player.
///
/// The last quarter of the credit is kept for the host, and the quarter before for players who have
/// sent little. Players who flood therefore cannot displace their messages.
#[derive(Debug, Default)]
pub(super) struct MessageCredit {
    /// The bytes that were sent beyond the rate.
    used: f32,
    updated_at: Micros,
    /// The bytes from each sender since `counted_from`, ordered by sender.
    senders: Vec<(PlayerId, f32)>,
    counted_from: Micros,
}

impl MessageCredit {
    /// Charges a datagram if the limit of `rate` bytes per second allows it, and returns whether it
    /// does.
    pub(super) fn take(
        &mut self,
        now: Micros,
        rate: f32,
        sender: MessageSender,
        payload: usize,
    ) -> bool {
        let bytes_in = |time: Micros| rate * time.0 as f32 * 1e-6;
        self.used = (self.used - bytes_in(now.since(self.updated_at))).max(0.0);
        self.updated_at = now;
        if now.since(self.counted_from) >= MESSAGE_BURST_TIME {
            self.senders.clear();
            self.counted_from = now;
        }
        let index = self
            .senders
            .binary_search_by_key(&sender.player, |(id, _)| *id);
        let sent = index.map_or(0.0, |index| self.senders[index].1);
        let burst = bytes_in(MESSAGE_BURST_TIME).max(MESSAGE_BURST_BYTES_MIN as f32);
        let share = if sender.is_host {
            0.5
        } else {
            0.25 / self.senders.len().max(2) as f32
        };
        let ceiling = match (sent < share * bytes_in(MESSAGE_BURST_TIME), sender.is_host) {
            (true, true) => 1.0,
            (true, false) => 0.75,
            (false, _) => 0.5,
        };
        if self.used >= ceiling * burst {
            return false;
        }
        let bytes = (payload + PACKET_OVERHEAD_BYTES) as f32;
        self.used += bytes;
        match index {
            Ok(index) => self.senders[index].1 += bytes,
            Err(index) => self.senders.insert(index, (sender.player, bytes)),
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_is_cut_to_the_rate_and_displaces_no_other_sender() {
        let (mut credit, mut flooded) = (MessageCredit::default(), 0);
        for millisecond in 0..10_000 {
            let mut take = |sender, is_host, bytes| {
                let now = Micros::from_millis(millisecond);
                let player = PlayerId(sender);
                credit.take(now, 100_000.0, MessageSender { player, is_host }, bytes)
            };
            flooded += (3..19).filter(|sender| take(*sender, false, 53)).count() * 100;
            if millisecond % 20 == 0 {
                assert!(
                    take(1, true, 500) && (millisecond % 100 > 0 || take(2, false, 50)),
                    "{millisecond} ms"
                );
            }
        }
        assert!((500_000..740_000).contains(&flooded), "{flooded}");
    }
}
