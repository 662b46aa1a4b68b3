//! Fault plans: TOML files that describe the cluster, its players, network, clocks and disks, and
//! the faults to inject.

mod bank;
mod fault;
mod physics;
mod validation;

use serde::Deserialize;
use synced_protocol::{limits::MAX_SERVERS, store::Durability, time::Micros};

pub use bank::{BANK_PLAYERS_MAX, BankPlan};
pub use fault::{
    DataLoss, FaultKind, FaultTarget, FaultTiming, PartitionShape, PlannedFault, Procedure,
};
pub use physics::{PhysicsGame, PhysicsPlan};
pub use validation::{DRIFT_PPM_MAX, PROBABILITY_MAX, PlanError};
use validation::{probability, within};

/// The maximum number of concurrent players in a run.
pub const PLAYERS_MAX: u16 = 64;
/// A fault plan. Together with a seed, it determines a run.
#[derive(Debug, Clone)]
pub struct FaultPlan {
    /// The servers.
    pub cluster: ClusterPlan,
    /// The players.
    pub players: PlayersPlan,
    /// The network.
    pub network: NetworkPlan,
    /// The clocks.
    pub clocks: ClocksPlan,
    /// The disks.
    pub disks: DisksPlan,
    /// Crashes at critical moments.
    pub crashes: CrashesPlan,
    /// The bank, if the players use its rooms instead of the default room.
    pub bank: Option<BankPlan>,
    /// The adversary, if the run is an attack instead of a series of faults.
    pub adversary: Option<AdversaryPlan>,
    /// The physics game, if the run is one. It uses no other section.
    pub physics: Option<PhysicsPlan>,
    /// The injected faults.
    pub faults: Vec<PlannedFault>,
}

/// The modified clients of a run.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AdversaryPlan {
    /// The number of concurrent connections, which all come from one address.
    pub connections: u16,
}

/// The servers of a run.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ClusterPlan {
    /// The initial number of servers, which must be odd.
    pub servers: u16,
    /// When a server acknowledges an entry.
    pub durability: DurabilityKind,
    /// The time between two ticks, in microseconds.
    pub tick_us: u64,
    /// The size of the log, in bytes, above which a server takes a snapshot.
    pub log_bytes_kept: usize,
}

/// When a server acknowledges an entry, named as in the server's configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DurabilityKind {
    /// After the entry is handed to the operating system.
    QuorumMemory,
    /// After the entry is synced to the disk.
    QuorumDisk,
}

/// The players.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct PlayersPlan {
    /// Number of concurrent players; when one leaves, another joins.
    pub count: u16,
    /// Mean time between two actions of a player, in milliseconds.
    pub think_ms: u64,
    /// Mean time until a player leaves, in milliseconds.
    pub stay_ms: u64,
    /// Whether half of the transactions also write two more nodes, with guards.
    pub multi_node_transactions: bool,
    /// Whether players hide nodes, change teams, make private calls and move.
    pub views: bool,
    /// Whether players enter, leave and reload levels instead.
    pub levels: bool,
    /// The number of further nodes in one of those levels.
    pub crates: u16,
    /// Whether the first player's game runs the server. Empty levels then end.
    pub hosted: bool,
}

/// The network between servers, and between servers and players.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct NetworkPlan {
    /// Minimum and mean one-way delay between servers, in microseconds.
    pub server_delay_us: [u64; 2],
    /// Minimum and mean one-way delay between players and servers, in microseconds.
    pub player_delay_us: [u64; 2],
    /// Probability of packet loss.
    pub loss: f64,
    /// Probability of a duplicated datagram.
    pub duplication: f64,
    /// Probability that a datagram is delayed by ten times the mean, so that later ones overtake
    /// it.
    pub reordering: f64,
    /// Bandwidth of the bulk lane between two servers, in bytes per second.
    pub bulk_bytes_per_second: u64,
}

/// The inaccuracy of clocks.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ClocksPlan {
    /// Largest offset of a server's wall clock, in either direction, in milliseconds.
    pub offset_ms_max: u64,
    /// Largest drift of clocks, in either direction, in ppm.
    pub drift_ppm_max: u32,
}

/// The speed of disks.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct DisksPlan {
    /// Minimum and mean time of a sync, in microseconds.
    pub sync_us: [u64; 2],
}

/// Crashes at critical moments.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct CrashesPlan {
    /// Probability that a server crashes right after it has voted for another, and restarts soon.
    pub after_vote: f64,
    /// Probability that the leader crashes at one of the steps of committing an entry.
    pub in_commit: f64,
    /// Probability that a room's leader crashes when a transaction reaches the step whose turn it
    /// is. The steps take turns, so a run visits all of them.
    pub in_transaction: f64,
}

impl Default for ClusterPlan {
    fn default() -> Self {
        Self {
            servers: 5,
            durability: DurabilityKind::QuorumMemory,
            tick_us: 1_000,
            log_bytes_kept: 64 * 1024,
        }
    }
}

impl Default for PlayersPlan {
    fn default() -> Self {
        Self {
            count: 5,
            think_ms: 40,
            stay_ms: 30_000,
            multi_node_transactions: false,
            views: false,
            levels: false,
            crates: 0,
            hosted: false,
        }
    }
}

impl Default for NetworkPlan {
    fn default() -> Self {
        Self {
            server_delay_us: [40, 120],
            player_delay_us: [500, 3_000],
            loss: 0.0,
            duplication: 0.0,
            reordering: 0.0,
            bulk_bytes_per_second: 50_000_000,
        }
    }
}

impl Default for ClocksPlan {
    fn default() -> Self {
        Self {
            offset_ms_max: 20,
            drift_ppm_max: 50,
        }
    }
}

impl Default for DisksPlan {
    fn default() -> Self {
        Self {
            sync_us: [100, 1_000],
        }
    }
}

impl From<DurabilityKind> for Durability {
    fn from(kind: DurabilityKind) -> Self {
        match kind {
            DurabilityKind::QuorumMemory => Self::Memory,
            DurabilityKind::QuorumDisk => Self::Disk,
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct PlanFile {
    /// Whether the faults of the plan `all` are injected as well.
    #[serde(default)]
    all_faults: bool,
    physics: Option<PhysicsPlan>,
    adversary: Option<AdversaryPlan>,
    bank: Option<BankPlan>,
    #[serde(default)]
    cluster: ClusterPlan,
    #[serde(default)]
    players: PlayersPlan,
    #[serde(default)]
    network: NetworkPlan,
    #[serde(default)]
    clocks: ClocksPlan,
    #[serde(default)]
    disks: DisksPlan,
    #[serde(default)]
    crashes: CrashesPlan,
    #[serde(default, rename = "fault")]
    faults: Vec<fault::FaultEntry>,
}

impl FaultPlan {
    /// Returns whether the servers begin as the baseline, because they are
    /// [upgraded](Procedure::Upgrade).
    #[must_use]
    pub fn has_upgrade(&self) -> bool {
        self.faults
            .iter()
            .any(|fault| matches!(fault.kind, FaultKind::Procedure(Procedure::Upgrade)))
    }

    /// Returns whether an operator carries out [procedures](Procedure).
    #[must_use]
    pub fn has_procedures(&self) -> bool {
        self.faults
            .iter()
            .any(|fault| matches!(fault.kind, FaultKind::Procedure(_)))
    }

    /// Parses a plan.
    ///
    /// # Errors
    /// Returns a [`PlanError`] that names the invalid line or fault, and the valid values.
    pub fn parse(text: &str) -> Result<Self, PlanError> {
        let file: PlanFile =
            toml::from_str(text).map_err(|error| PlanError::new(error.to_string()))?;
        let faults = file.faults.into_iter().enumerate();
        let mut plan = Self {
            bank: file.bank,
            adversary: file.adversary,
            physics: file.physics,
            cluster: file.cluster,
            players: file.players,
            network: file.network,
            clocks: file.clocks,
            disks: file.disks,
            crashes: file.crashes,
            faults: faults
                .map(|(index, entry)| entry.check(index + 1))
                .collect::<Result<_, _>>()?,
        };
        if file.all_faults {
            plan.faults
                .extend(Self::parse(include_str!("../../plans/all.toml"))?.faults);
        }
        plan.check()?;
        Ok(plan)
    }

    fn check(&self) -> Result<(), PlanError> {
        let servers = self.cluster.servers;
        if servers.is_multiple_of(2) || usize::from(servers) > MAX_SERVERS {
            return Err(PlanError::new(format!(
                "cluster.servers must be an odd number up to {MAX_SERVERS}, got {servers}"
            )));
        }
        match &self.bank {
            Some(bank) => bank.check(self.players.count)?,
            None if self.faults.iter().any(|fault| fault.kind.needs_rooms()) => {
                return Err(PlanError::new(
                    "faults that concern rooms need a [bank] section",
                ));
            }
            None => {}
        }
        if let Some(physics) = &self.physics {
            physics.check()?;
            if self.adversary.is_some() || self.bank.is_some() || !self.faults.is_empty() {
                return Err(PlanError::new(
                    "a plan with a [physics] section cannot have an adversary, a bank or faults",
                ));
            }
        }
        if let Some(adversary) = self.adversary {
            within(
                "adversary.connections",
                adversary.connections.into(),
                1,
                PLAYERS_MAX.into(),
            )?;
            if self.bank.is_some() || !self.faults.is_empty() {
                return Err(PlanError::new(
                    "a plan with an [adversary] section cannot have a bank or faults",
                ));
            }
        }
        within("cluster.tick_us", self.cluster.tick_us, 100, 100_000)?;
        let players = u64::from(self.players.count);
        within("players.count", players, 1, u64::from(PLAYERS_MAX))?;
        // Faster players would hit the rate limit, and the checker would report the skipped
        // proposals as lost.
        within("players.think_ms", self.players.think_ms, 2, 60_000)?;
        within("players.stay_ms", self.players.stay_ms, 100, 3_600_000)?;
        let drift = u64::from(self.clocks.drift_ppm_max);
        within("clocks.drift_ppm_max", drift, 0, u64::from(DRIFT_PPM_MAX))?;
        within("clocks.offset_ms_max", self.clocks.offset_ms_max, 0, 10_000)?;
        let bulk = self.network.bulk_bytes_per_second;
        within("network.bulk_bytes_per_second", bulk, 10_000, u64::MAX)?;
        delay("network.server_delay_us", self.network.server_delay_us)?;
        delay("network.player_delay_us", self.network.player_delay_us)?;
        delay("disks.sync_us", self.disks.sync_us)?;
        probability("crashes.after_vote", self.crashes.after_vote)?;
        probability("crashes.in_commit", self.crashes.in_commit)?;
        probability("crashes.in_transaction", self.crashes.in_transaction)?;
        probability("network.loss", self.network.loss)?;
        probability("network.duplication", self.network.duplication)?;
        probability("network.reordering", self.network.reordering)
    }

    /// The time between two ticks.
    #[must_use]
    pub const fn tick(&self) -> Micros {
        Micros(self.cluster.tick_us)
    }

    /// Returns whether entries are acknowledged only after they are synced to the disk.
    #[must_use]
    pub fn is_on_disk(&self) -> bool {
        self.cluster.durability == DurabilityKind::QuorumDisk
    }
}

/// Converts a probability to millionths.
pub(crate) fn ppm(probability: f64) -> u32 {
    (probability * 1e6) as u32
}

fn delay(name: &str, [min, mean]: [u64; 2]) -> Result<(), PlanError> {
    if min <= mean && mean <= 10_000_000 {
        return Ok(());
    }
    Err(PlanError::new(format!(
        "{name} must be [minimum, mean], in this order and up to 10 seconds, got [{min}, {mean}]"
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error(text: &str) -> String {
        match FaultPlan::parse(text) {
            Ok(plan) => panic!("{plan:?}"),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn an_empty_plan_defaults_to_five_servers_and_no_faults() {
        let plan = FaultPlan::parse("").unwrap();
        assert_eq!((plan.cluster.servers, plan.faults.len()), (5, 0));
    }

    #[test]
    fn the_error_for_an_invalid_value_names_the_valid_ones() {
        let cases = [
            ("[cluster]\nservers = 4", "odd number up to 64"),
            ("[cluster]\nservers = 65", "odd number up to 64"),
            ("[cluster]\ndurability = \"none\"", "`quorum-disk`"),
            ("[network]\nloss = 1.5", "between 0 and 0.9"),
            (
                "[network]\nserver_delay_us = [9, 3]",
                "must be [minimum, mean]",
            ),
            ("[clocks]\ndrift_ppm_max = 501", "between 0 and 500"),
            ("[players]\ncount = 0", "between 1 and 64"),
            ("[player]\ncount = 1", "unknown field `player`"),
        ];
        for (text, expected) in cases {
            let error = error(text);
            assert!(error.contains(expected), "{text}: {error}");
        }
    }
}
