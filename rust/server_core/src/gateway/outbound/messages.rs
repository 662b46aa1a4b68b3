//! Limits the messages that one player receives, and shares that limit among their senders.

use synced_protocol::{
    id::PlayerId,
    limits::PACKET_OVERHEAD_BYTES,
    rate_limit::{RateLimit, TokenBucket},
    time::Micros,
};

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
    /// `None` before the first message.
    bytes: Option<TokenBucket>,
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
        let earned = rate * MESSAGE_BURST_TIME.as_secs_f64() as f32;
        let burst = earned.max(MESSAGE_BURST_BYTES_MIN as f32);
        let limit = RateLimit::new(rate as u32, burst as u32);
        let credit = self.bytes.get_or_insert(TokenBucket::new(limit, now));
        credit.refill(now, limit);
        if now.since(self.counted_from) >= MESSAGE_BURST_TIME {
            self.senders.clear();
            self.counted_from = now;
        }
        let index = self
            .senders
            .binary_search_by_key(&sender.player, |(id, _)| *id);
        let sent = index.map_or(0.0, |index| self.senders[index].1);
        let share = if sender.is_host {
            0.5
        } else {
            0.25 / self.senders.len().max(2) as f32
        };
        let reserve = match (sent < share * earned, sender.is_host) {
            (true, true) => 0.0,
            (true, false) => 0.25,
            (false, _) => 0.5,
        };
        if credit.available(now) as f32 <= reserve * burst {
            return false;
        }
        let bytes = (payload + PACKET_OVERHEAD_BYTES) as f32;
        credit.overdraw(now, bytes as usize);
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
