//! Chooses the servers of a new room.
//!
//! The servers of a region form a ring, in the order of their ids. A room's followers are the
//! nearest neighbors of its leader. Each server thus exchanges pings with the same few others,
//! however large the cluster is.

use synced_protocol::id::{GroupId, ReplicaId, ServerId, mix};

use super::{record::RoomSettings, state::DirectoryState};

/// Returns the replicas of a room, the preferred leader first. `available` must not be empty.
pub(super) fn choose(
    state: &DirectoryState,
    room: GroupId,
    settings: &RoomSettings,
    mut available: Vec<ReplicaId>,
) -> Vec<ReplicaId> {
    let count = usize::from(settings.replicas.max(1));
    let is_remote = |it: &ReplicaId| !state.is_in_region(it.server(), &settings.info.region);
    let load = |it: &ReplicaId| state.load(it.server());
    // Ties are broken differently for each room.
    let shuffled = |ServerId(server)| mix(u64::from(room.0) << 16 | u64::from(server));
    available.sort_by_key(|it| (is_remote(it), it.server()));
    let local = available.partition_point(|it| !is_remote(it));
    let ring_length = if local == 0 { available.len() } else { local };
    let (ring, others) = available.split_at_mut(ring_length);

    let team_of = |leader: usize| neighborhood(ring, leader).take(count);
    let leader = (0..ring.len()).min_by_key(|&index| {
        let replicas: u64 = team_of(index).map(|it| u64::from(load(it).replicas)).sum();
        let leader = &ring[index];
        (load(leader).leaders, replicas, shuffled(leader.server()))
    });
    let mut team: Vec<_> = leader.into_iter().flat_map(team_of).copied().collect();
    others.sort_by_key(|it| (load(it).replicas, shuffled(it.server())));
    team.extend(others.iter().take(count - team.len()));
    team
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

    #[test]
    fn a_neighborhood_alternates_between_both_sides_and_has_each_member_once() {
        let around = |ring: &[u8], center| neighborhood(ring, center).copied().collect::<Vec<_>>();
        assert_eq!(around(&[1, 2, 3, 4, 5, 6], 0), [1, 2, 6, 3, 5, 4]);
        assert_eq!(around(&[1, 2, 3], 2), [3, 1, 2]);
        assert_eq!(around(&[1], 0), [1]);
    }
}
