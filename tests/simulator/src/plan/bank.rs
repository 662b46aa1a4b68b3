//! The settings of the bank, a workload of transactions between rooms.

use serde::Deserialize;
use synced_protocol::limits::MAX_TRANSACTION_ROOMS;

use super::validation::{PlanError, probability, within};

/// The maximum number of concurrent players in a bank. One transaction creates a room's nodes.
pub const BANK_PLAYERS_MAX: u16 = 32;

/// The rooms of the bank, and what its players do.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct BankPlan {
    /// The number of open rooms. A room that is closed is replaced.
    pub rooms: u8,
    /// The number of servers per room: 1, 3 or 5. Rooms share no server if there are enough.
    pub replicas: u8,
    /// The fewest and the most rooms in a transaction, including the player's own.
    pub rooms_per_transaction: [u8; 2],
    /// The initial coins of each account. With few, some payments are not covered.
    pub coins: u32,
    /// Probability that a player uses the shared account of a room, or any player's item.
    pub contention: f64,
    /// Probability that an action is an ordinary transaction within the room.
    pub local_writes: f64,
    /// Probability that any other action takes the player to another room. Half of these carry an
    /// item along in a transaction.
    pub room_changes: f64,
    /// Probability that an action concerns a node at its size limit, its live value or the host
    /// role. An order moves that node with the same probability.
    pub ballast: f64,
    /// Probability that an order also involves the player's own data. If it is not zero, two
    /// players at a time share each identity.
    pub wallets: f64,
    /// Whether the servers use two-phase commit.
    pub two_phase: bool,
    /// The run ends early once this many transactions between rooms were proposed.
    pub transactions: Option<u64>,
    /// Whether the report includes a trace of the transactions.
    #[serde(skip)]
    pub is_traced: bool,
}

impl Default for BankPlan {
    fn default() -> Self {
        Self {
            rooms: 3,
            replicas: 3,
            rooms_per_transaction: [1, 3],
            coins: 1_000_000,
            contention: 0.3,
            local_writes: 0.2,
            room_changes: 0.04,
            ballast: 0.0,
            wallets: 0.0,
            two_phase: false,
            transactions: None,
            is_traced: false,
        }
    }
}

impl BankPlan {
    pub(super) fn check(&self, players: u16) -> Result<(), PlanError> {
        within(
            "bank.rooms",
            self.rooms.into(),
            2,
            MAX_TRANSACTION_ROOMS as u64,
        )?;
        within(
            "players.count",
            players.into(),
            self.rooms.into(),
            BANK_PLAYERS_MAX.into(),
        )?;
        if ![1, 3, 5].contains(&self.replicas) {
            return Err(PlanError::new(format!(
                "bank.replicas must be 1, 3 or 5, got {}",
                self.replicas
            )));
        }
        let [min, max] = self.rooms_per_transaction.map(u64::from);
        within("bank.rooms_per_transaction", min, 1, max)?;
        within("bank.rooms_per_transaction", max, min, self.rooms.into())?;
        probability("bank.ballast", self.ballast)?;
        probability("bank.wallets", self.wallets)?;
        probability("bank.contention", self.contention)?;
        probability("bank.local_writes", self.local_writes)?;
        probability("bank.room_changes", self.room_changes)
    }
}
