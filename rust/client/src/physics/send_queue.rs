//! Chooses which body states to send within a bandwidth budget, because each player's connection
//! must carry the whole scene.

use synced_protocol::{time::Micros, value::BodyState};

/// The bandwidth for bodies that all players share, in bytes per second. Including hands and packet
/// headers, a player should receive less than 256 kbit/s, the target in Fiedler's "Networked
/// Physics in Virtual Reality".
const BYTES_PER_SECOND: f32 = 13_500.0;
/// The average size of a body in a datagram.
const BODY_BYTES: f32 = 16.0;
/// When the budget does not cover all bodies, they are batched until a datagram is full or
/// `PAUSE_MAX` has passed. After a longer pause, other players would consider this player absent.
const BATCH_BYTES: f32 = 900.0;
const PAUSE_MAX: Micros = Micros::from_millis(60);
/// The maximum unused budget that can accumulate.
const CREDIT_BYTES_MAX: f32 = 1_100.0;

/// The priority added by a velocity change of 1 m/s, relative to the priority added per tick.
const IMPACT_WEIGHT: f32 = 8.0;
/// The maximum priority that a single impact adds.
const IMPACT_MAX: f32 = 60.0;

/// The priority accumulator of a body. It grows each tick until the body is sent. Impacts add more,
/// because other players cannot predict them.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct SendPriority {
    urgency: f32,
    velocity: [f32; 3],
}

impl SendPriority {
    /// Advances by one tick and returns the priority.
    pub fn grow(&mut self, state: &BodyState) -> f32 {
        let change = state.linear_velocity.iter().zip(self.velocity);
        let squares = change.map(|(now, before)| (now - before).powi(2));
        let impact = squares.sum::<f32>().sqrt() * IMPACT_WEIGHT;
        self.velocity = state.linear_velocity;
        self.urgency += 1.0 + impact.min(IMPACT_MAX);
        self.urgency
    }

    /// Resets the priority after the body was sent.
    pub const fn sent(&mut self) {
        self.urgency = 0.0;
    }
}

/// The bodies that could be sent in this tick.
#[derive(Debug)]
pub struct SendQueue<K> {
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
    pub fn add(&mut self, urgency: f32, key: K, state: BodyState) {
        self.waiting.push((urgency, key, state));
    }

    /// Ends a tick of the given `length`, in which other players move `others` bodies. Returns all
    /// bodies if the budget allows, or otherwise a periodic batch of the highest-priority bodies.
    pub fn take(
        &mut self,
        length: Micros,
        others: usize,
    ) -> impl Iterator<Item = (K, BodyState)> + '_ {
        let own = self.waiting.len();
        let share = own as f32 / (own + others).max(1) as f32;
        let earned = BYTES_PER_SECOND * share * length.as_secs_f64() as f32;
        self.credit = (self.credit + earned).min(CREDIT_BYTES_MAX);
        let affordable = (self.credit / BODY_BYTES) as usize;
        self.pause = self.pause + length;
        let count = if own <= affordable {
            own
        } else if self.credit >= BATCH_BYTES || self.pause >= PAUSE_MAX {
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
            let budget = 10.0 * BYTES_PER_SECOND * 200.0 / (200 + others) as f32;
            assert!(bytes <= budget + CREDIT_BYTES_MAX && bytes > 0.9 * budget);
            let (hit, least) = (sent[&0], sent.values().min().unwrap());
            assert_eq!(sent.len(), 200);
            assert!(hit > 3 * least, "{hit} and {least}");
        }
    }
}
