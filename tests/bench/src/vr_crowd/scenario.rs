//! The rooms, players and servers of each scenario.

use super::options::VrScenario;

/// The fewest players in a reduced room.
const PLAYERS_MIN: usize = 3;

#[derive(Debug, Clone, Copy)]
pub(super) struct Scenario {
    pub(super) name: &'static str,
    pub(super) rooms: usize,
    /// The players of each room, and the area of their square.
    pub(super) players: usize,
    pub(super) area_m2: f64,
    pub(super) servers: u16,
    pub(super) player_bandwidth: Option<u32>,
    /// The number of players who may be joining at once.
    pub(super) joining_max: usize,
    /// The cells of the scenery's grid, or 0 for no scenery.
    pub(super) nodes: usize,
    /// Whether the cells that no player sees stay empty.
    pub(super) omits_unseen: bool,
    /// Whether the first player's link drops. That player is then the only viewer.
    pub(super) has_slow_link: bool,
    /// If set, all players listen, and one in this many talks.
    pub(super) talker_step: Option<usize>,
}

const ROOM: Scenario = Scenario {
    name: "room",
    rooms: 1,
    players: 8,
    area_m2: 10.0 * 10.0,
    servers: 1,
    player_bandwidth: None,
    joining_max: 16,
    nodes: 0,
    omits_unseen: false,
    has_slow_link: false,
    talker_step: None,
};
const ROOMS: Scenario = Scenario {
    name: "rooms",
    rooms: 25,
    ..ROOM
};
const CROWD: Scenario = Scenario {
    name: "crowd",
    players: 200,
    area_m2: 30.0 * 30.0,
    player_bandwidth: Some(56_000),
    ..ROOM
};
const HALL: Scenario = Scenario {
    name: "hall",
    players: 100,
    area_m2: 0.5 * CROWD.area_m2,
    ..CROWD
};
const TALKING_CROWD: Scenario = Scenario {
    name: "talking crowd",
    talker_step: Some(20),
    // Voice counts toward the budget, and a listener hears four speakers.
    player_bandwidth: Some(56_000 + 21_000),
    ..CROWD
};
const CLUSTER: Scenario = Scenario {
    name: "cluster",
    players: 500,
    area_m2: 2.5 * CROWD.area_m2,
    servers: 5,
    ..CROWD
};
const WORLD: Scenario = Scenario {
    name: "world",
    players: 20,
    area_m2: 8.0 * 8.0,
    joining_max: 1,
    nodes: 10_000,
    ..ROOM
};
/// The scenario that [`WORLD`] is compared with.
pub(super) const SEEN_NODES: Scenario = Scenario {
    name: "seen nodes",
    omits_unseen: true,
    ..WORLD
};
const SLOW_LINK: Scenario = Scenario {
    name: "slow link",
    players: 40,
    area_m2: 125.0,
    has_slow_link: true,
    ..ROOM
};

impl From<VrScenario> for Scenario {
    fn from(name: VrScenario) -> Self {
        match name {
            VrScenario::Room => ROOM,
            VrScenario::Rooms => ROOMS,
            VrScenario::Hall => HALL,
            VrScenario::Crowd => CROWD,
            VrScenario::TalkingCrowd => TALKING_CROWD,
            VrScenario::Cluster => CLUSTER,
            VrScenario::World => WORLD,
            VrScenario::SlowLink => SLOW_LINK,
        }
    }
}

impl Scenario {
    /// Keeps this percentage of the rooms, or of a single room's players and nodes.
    pub(super) fn reduced(self, percent: u32) -> Self {
        let reduce = |count: usize| (count * percent as usize).div_ceil(100);
        if self.rooms > 1 {
            return Self {
                rooms: reduce(self.rooms),
                ..self
            };
        }
        let players = reduce(self.players).max(PLAYERS_MIN);
        Self {
            players,
            nodes: reduce(self.nodes),
            area_m2: self.area_m2 * players as f64 / self.players as f64,
            ..self
        }
    }
}
