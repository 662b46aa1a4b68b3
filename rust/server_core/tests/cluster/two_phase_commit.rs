//! How long a transaction over three shards takes, beside one in a single shard, and beside two-phase commit on the same servers.
//!
//! Two-phase commit is played by clients of one server: each writes a prepare record to one shard, and when all are confirmed, the first
//! writes the decision. The ways between these clients and their server do not count.

use synced_protocol::{mutation::Transaction, time::Micros};

use crate::{
    net::DELAY,
    player::Player,
    rooms::{Rooms, SETTLED, paint},
};

const ROUNDS: u64 = 51;

/// The median time from the receipt at a server to the decision there, of phases that follow each other.
fn median(world: &mut Rooms, phases: &[&[(usize, Transaction)]]) -> u64 {
    let time = |round| {
        world.net.run(Micros(20_000 + 137 * round));
        phases
            .iter()
            .map(|it| world.confirm(it).0 - 2 * DELAY.0)
            .sum()
    };
    let mut times: Vec<u64> = (0..ROUNDS).map(time).collect();
    times.sort_unstable();
    times[times.len() / 2]
}

#[test]
fn three_shards_take_as_long_as_one_and_half_as_long_as_two_phases() {
    let mut world = Rooms::own(3);
    world.net.network.conditions.delay = Micros::from_millis(2);
    world.net.run(SETTLED);
    let cups = world.cups.clone();
    // The first writes the shard of the first room, the other none.
    for at in [world.followers[0], world.followers[3]] {
        let prepare = [0, 1, 2].map(|room| {
            let client = Player::join_at(&mut world.net, &format!("{room} at {at}"), at);
            (client, paint(&[cups[room]]))
        });
        let single = median(&mut world, &[&prepare[..1]]);
        let across = median(&mut world, &[&[(prepare[0].0, paint(&cups))]]);
        let two_phases = median(&mut world, &[&prepare, &prepare[..1]]);
        println!(
            "at {at}: {single} us in one shard, {across} across three, {two_phases} in two phases"
        );
        assert!(10 * across <= 13 * single && 10 * across <= 6 * two_phases);
        assert!(
            two_phases <= 4 * single,
            "something holds the two phases up"
        );
    }
}
