//! Passes a player's datagrams through the network conditioner in virtual time.

use synced_protocol::{
    link::{ConnectionId, Event, Logic, Output},
    time::Micros,
};
use synced_transport::{Link, NetworkConditions};

use super::player::VrPlayer;

/// A player behind an emulated link. Reliable frames bypass the link.
pub(super) struct LinkedPlayer {
    player: VrPlayer,
    /// `None` leaves the datagrams alone.
    conditions: Option<NetworkConditions>,
    up: Link<ConnectionId>,
    down: Link<ConnectionId>,
    now: Micros,
}

impl LinkedPlayer {
    /// Each `seed` gives other stalls.
    pub(super) const fn new(
        player: VrPlayer,
        conditions: Option<NetworkConditions>,
        seed: u64,
    ) -> Self {
        Self {
            player,
            conditions,
            up: Link::new(2 * seed),
            down: Link::new(2 * seed + 1),
            now: Micros::ZERO,
        }
    }

    pub(super) const fn player(&self) -> &VrPlayer {
        &self.player
    }
}

impl Logic for LinkedPlayer {
    fn handle(&mut self, now: Micros, event: Event) {
        self.now = now;
        while let Some((connection, bytes)) = self.down.pop(now) {
            let bytes = bytes.into();
            self.player
                .handle(now, Event::Datagram { connection, bytes });
        }
        match (event, &self.conditions) {
            (Event::Datagram { connection, bytes }, Some(conditions)) => {
                self.down.push(now, conditions, connection, &bytes);
            }
            (event, _) => self.player.handle(now, event),
        }
    }

    fn poll_output(&mut self) -> Option<Output> {
        while let Some(output) = self.player.poll_output() {
            match (output, &self.conditions) {
                (Output::Datagram { connection, bytes }, Some(conditions)) => {
                    self.up.push(self.now, conditions, connection, &bytes);
                }
                (output, _) => return Some(output),
            }
        }
        let (connection, bytes) = self.up.pop(self.now)?;
        let bytes = bytes.into();
        Some(Output::Datagram { connection, bytes })
    }

    fn poll_deadline(&self) -> Option<Micros> {
        let arrivals = [&self.up, &self.down].map(Link::next_arrival);
        let arrivals = arrivals.into_iter().flatten();
        arrivals.chain(self.player.poll_deadline()).min()
    }

    fn is_finished(&self) -> bool {
        self.player.is_finished()
    }
}
