//! Chooses which body states to send within a bandwidth budget, because each player's connection
//! must carry the whole scene.

use synced_protocol::{time::Micros, value::BodyState};

use crate::thresholds::{
    BATCH_BYTES, BATCH_PAUSE_MAX, BODY_BYTES, CREDIT_BYTES_MAX, IMPACT_PRIORITY_TICKS,
    IMPACT_PRIORITY_TICKS_MAX, STREAM_BYTES_PER_S,
};

/// The priority accumulator of a body. It grows each tick until the body is sent. Impacts add more,
/// because other players cannot predict them.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) struct SendPriority {
    urgency: f32,
    velocity: [f32; 3],
}

impl SendPriority {
    /// Advances by one tick and returns the priority.
    pub(crate) fn grow(&mut self, state: &BodyState) -> f32 {
        let change = state.linear_velocity.iter().zip(self.velocity);
        let squares = change.map(|(now, before)| (now - before).powi(2));
        let impact = squares.sum::<f32>().sqrt() * IMPACT_PRIORITY_TICKS;
        self.velocity = state.linear_velocity;
        self.urgency += 1.0 + impact.min(IMPACT_PRIORITY_TICKS_MAX);
        self.urgency
    }

    /// Resets the priority after the body was sent.
    pub(crate) const fn sent(&mut self) {
        self.urgency = 0.0;
    }
}

/// The bodies that could be sent in this tick.
#[derive(Debug)]
pub(crate) struct SendQueue<K> {
    credit: f32,
    /// The time since the last body was sent.
    pause: Micros,
    waiting: Vec<(f32, K, BodyState)>,
}

impl<K> Default for SendQueue<K> {
    fn default() -> Self {
        Self {
            credit: CREDIT_BYTES_MAX,
            pause: Micros::ZERO,
            waiting: Vec::new(),
        }
    }
}

impl<K> SendQueue<K> {
    /// Adds a body that this player moves.
    pub(crate) fn add(&mut self, urgency: f32, key: K, state: BodyState) {
        self.waiting.push((urgency, key, state));
    }

    /// Ends a tick of the given `length`, in which other players move `others` bodies. Returns all
    /// bodies if the budget allows, or otherwise a periodic batch of the highest-priority bodies.
    pub(crate) fn take(
        &mut self,
        length: Micros,
        others: usize,
    ) -> impl Iterator<Item = (K, BodyState)> + '_ {
        let own = self.waiting.len();
        let share = own as f32 / (own + others).max(1) as f32;
        let earned = STREAM_BYTES_PER_S * share * length.as_secs_f64() as f32;
        self.credit = (self.credit + earned).min(CREDIT_BYTES_MAX);
        let affordable = (self.credit / BODY_BYTES) as usize;
        self.pause = self.pause + length;
        let count = if own <= affordable {
            own
        } else if self.credit >= BATCH_BYTES || self.pause >= BATCH_PAUSE_MAX {
            self.waiting
                .select_nth_unstable_by(affordable, |(one, ..), (other, ..)| other.total_cmp(one));
            affordable
        } else {
            0
        };
        if count > 0 {
            self.pause = Micros::ZERO;
            self.credit -= count as f32 * BODY_BYTES;
        }
        let sent = self.waiting.drain(..).take(count);
        sent.map(|(_, key, state)| (key, state))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    const TICK: Micros = Micros(16_667);
    const TICKS: usize = 600;

    /// Returns how often each of `count` bodies is sent in ten seconds. The first body is hit in
    /// every tick.
    fn times_sent(count: usize, others: usize) -> BTreeMap<usize, usize> {
        let mut queue = SendQueue::default();
        let mut priorities = vec![SendPriority::default(); count];
        let mut sent = BTreeMap::new();
        for tick in 0..TICKS {
            for (body, priority) in priorities.iter_mut().enumerate() {
                let mut state = BodyState::default();
                if body == 0 && tick % 2 == 0 {
                    state.linear_velocity = [1.0, 0.0, 0.0];
                }
                let urgency = priority.grow(&state);
                queue.add(urgency, body, state);
            }
            for (body, _) in queue.take(TICK, others) {
                priorities[body].sent();
                *sent.entry(body).or_default() += 1;
            }
        }
        sent
    }

    #[test]
    fn a_few_bodies_are_sent_in_every_tick() {
        assert!(times_sent(5, 0).values().all(|times| *times == TICKS));
    }

    #[test]
    fn many_bodies_share_the_budget_and_none_starves() {
        for others in [0, 200] {
            let sent = times_sent(200, others);
            let all: usize = sent.values().sum();
            let bytes = all as f32 * BODY_BYTES;
            let budget = 10.0 * STREAM_BYTES_PER_S * 200.0 / (200 + others) as f32;
            assert!(bytes <= budget + CREDIT_BYTES_MAX && bytes > 0.9 * budget);
            let (hit, least) = (sent[&0], sent.values().min().unwrap());
            assert_eq!(sent.len(), 200);
            assert!(hit > 3 * least, "{hit} and {least}");
        }
    }
}
