//! [`Ring`]: the order in which the servers of a region share rooms.

use std::iter;

use synced_protocol::id::ServerId;

/// Servers in a ring. A room's followers are the nearest neighbors of its leader, so each server
/// exchanges pings with the same few others, however large the cluster is.
///
/// The ring alternates between machines, and is otherwise in the order of the ids.
#[derive(Debug)]
pub(super) struct Ring<'a>(Vec<(ServerId, &'a str)>);

impl<'a> Ring<'a> {
    /// Takes each server with the name of its machine.
    pub(super) fn new(servers: impl IntoIterator<Item = (ServerId, &'a str)>) -> Self {
        let servers: Vec<_> = servers.into_iter().collect();
        let mut ring = servers.clone();
        ring.sort_by_cached_key(|&(server, machine)| {
            let beside = servers.iter().filter(|(_, other)| *other == machine);
            let earlier = beside.clone().filter(|(other, _)| *other < server);
            (earlier.count(), beside.min().copied())
        });
        Self(ring)
    }

    pub(super) fn servers(&self) -> impl Iterator<Item = ServerId> + Clone {
        self.0.iter().map(|(server, _)| *server)
    }

    /// Returns all servers in the order in which they join a room of `leader`, which comes first.
    /// No machine gets a further replica while another has fewer.
    pub(super) fn team(&self, leader: ServerId) -> impl Iterator<Item = ServerId> {
        let center = self.servers().position(|server| server == leader);
        let nearest = center
            .into_iter()
            .flat_map(|center| neighborhood(&self.0, center));
        let mut left: Vec<_> = nearest.map(|seat| (seat, 0)).collect();
        iter::from_fn(move || {
            let next = (0..left.len()).min_by_key(|index| left[*index].1)?;
            let (&(server, machine), _) = left.remove(next);
            for ((_, other), replicas) in &mut left {
                *replicas += usize::from(*other == machine);
            }
            Some(server)
        })
    }
}

/// Iterates over a ring by the distance from `center`, which comes first.
fn neighborhood<T>(ring: &[T], center: usize) -> impl Iterator<Item = &T> {
    let length = ring.len();
    (0..length).map(move |step| {
        let distance = step.div_ceil(2);
        let offset = if step % 2 == 1 {
            distance
        } else {
            length - distance
        };
        &ring[(center + offset) % length]
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `machines` has one letter for each server, from server 1.
    fn team(machines: &str, leader: u16) -> Vec<u16> {
        let seat = |index: usize| (ServerId(index as u16 + 1), &machines[index..=index]);
        let ring = Ring::new((0..machines.len()).map(seat));
        ring.team(ServerId(leader)).map(|server| server.0).collect()
    }

    #[test]
    fn a_team_alternates_between_both_sides_and_has_each_server_once() {
        assert_eq!(team("abcdef", 1), [1, 2, 6, 3, 5, 4]);
        assert_eq!(team("aaaaaa", 1), [1, 2, 6, 3, 5, 4]);
        assert_eq!(team("abc", 3), [3, 1, 2]);
        assert_eq!(team("a", 1), [1]);
    }

    #[test]
    fn a_team_uses_every_machine_before_it_uses_one_twice() {
        assert_eq!(team("aaabbbccc", 5)[..3], [5, 8, 2]);
        assert_eq!(team("aaaaaabc", 4)[..3], [4, 8, 7]);
    }
}
