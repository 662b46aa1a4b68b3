//! Shares the places of the TCP port.

use std::{
    io,
    net::IpAddr,
    sync::{
        Arc, Weak,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};

use tokio::sync::Notify;

use crate::{
    clock,
    connection::{
        port_rate::{Address, PortRate, site_of},
        slots::{ConnectionSlot, ConnectionSlots, first_of_largest_holder},
    },
    limits::SITE_TUNNELS_KEPT,
};

/// The connections of the TCP port.
#[derive(Debug)]
pub(super) struct Occupants {
    slots: Arc<ConnectionSlots>,
    rate: PortRate,
    /// Oldest first.
    admitted: Vec<(Weak<Occupant>, ConnectionSlot)>,
}

/// Holds a place until it is dropped or displaced.
#[derive(Debug)]
pub(super) struct Occupant {
    client: IpAddr,
    is_used: AtomicBool,
    displaced: Notify,
}

impl Occupants {
    pub(super) fn new(connections_max: usize) -> Self {
        Self {
            slots: ConnectionSlots::new(connections_max),
            rate: PortRate::of_handshakes(),
            admitted: Vec::new(),
        }
    }

    pub(super) fn admit(&mut self, client: IpAddr) -> Option<Arc<Occupant>> {
        // A trusted proxy appears as localhost. Its connection counts once its client is known.
        if site_of(client).is_some() && !self.rate.admits(clock::now(), client, Address::Validated)
        {
            return None;
        }
        self.admitted
            .retain(|(occupant, _)| occupant.strong_count() > 0);
        let (is_full, slot) = (self.slots.is_full(), self.slots.take_displacing(client)?);
        if is_full {
            let (displaced, _) = self.admitted.remove(self.to_displace(client)?);
            displaced.upgrade()?.displaced.notify_one();
        }
        let occupant = Arc::new(Occupant {
            client,
            is_used: AtomicBool::new(false),
            displaced: Notify::new(),
        });
        self.admitted.push((Arc::downgrade(&occupant), slot));
        Some(occupant)
    }

    fn to_displace(&self, newcomer: IpAddr) -> Option<usize> {
        let all = self
            .admitted
            .iter()
            .map(|(_, slot)| slot.client())
            .enumerate();
        let unused = all.clone().filter(|(index, _)| {
            let occupant = self.admitted[*index].0.upgrade();
            occupant.is_some_and(|occupant| !occupant.is_used.load(Relaxed))
        });
        first_of_largest_holder(all.rev(), site_of(newcomer), SITE_TUNNELS_KEPT)
            .or_else(|| first_of_largest_holder(unused, site_of(newcomer), 1))
    }
}

impl Occupant {
    pub(super) const fn client(&self) -> IpAddr {
        self.client
    }

    /// Records that an established connection uses the tunnel.
    pub(super) fn mark_used(&self) {
        self.is_used.store(true, Relaxed);
    }

    pub(super) async fn unless_displaced<T>(&self, task: impl Future<Output = T>) -> io::Result<T> {
        tokio::select! {
            biased;
            () = self.displaced.notified() => Err(io::Error::other("displaced by a newcomer")),
            result = task => Ok(result),
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt as _;

    use super::*;
    use crate::limits::TUNNELS_MAX;

    #[test]
    fn a_full_tcp_port_admits_newcomers_and_keeps_thirty_players_of_one_address() {
        let mut port = Occupants::new(TUNNELS_MAX);
        let mut open = |host: u8, count| -> Vec<_> {
            (0..count)
                .filter_map(|_| port.admit([192, 0, 2, host].into()))
                .collect()
        };
        let greedy = [open(1, 64), open(2, 64)].concat();
        greedy.iter().for_each(|occupant| occupant.mark_used());
        let players = open(3, 30);
        players.iter().for_each(|occupant| occupant.mark_used());
        let _idle: Vec<_> = (4..20).map(|host| open(host, 64)).collect();
        assert_eq!(open(20, 1).len(), 1);
        let kept = |occupants: &[Arc<Occupant>]| {
            let ends = occupants
                .iter()
                .map(|occupant| occupant.displaced.notified().now_or_never());
            ends.filter(Option::is_none).count()
        };
        assert_eq!((kept(&players), kept(&greedy)), (30, 2 * SITE_TUNNELS_KEPT));
    }
}
