//! The accounts and items in a room's world.

use std::ops::{Add, Neg};

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId, mix},
    mutation::{Access, Lane, Mutation, Origin, Policy, Spawn, Transaction, Transfer},
    room::RoomCode,
    value::Value,
};
use synced_testbed::builders::{authored_node, below, property, scene_instance, steps};
use synced_world::{Node, World};

use super::wallet;
use crate::plan::{BANK_PLAYERS_MAX, BankPlan};

/// The only property of each node: the coins of an account, or the serial number of an item.
pub(super) const NUMBER: PropertyId = PropertyId(0);
/// The path of [`NUMBER`].
pub(super) const NUMBER_PATH: &str = "number";
/// The path of the parent of all items.
pub(super) const ITEMS_PATH: &str = "Items";
/// The account that all players of all rooms share.
pub(super) const SHARED_ACCOUNT: u16 = BANK_PLAYERS_MAX;

/// An amount of coins and a set of items, or a change to them.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub struct Holdings {
    /// The number of coins.
    pub coins: i64,
    /// The number of items.
    pub items: i64,
    /// The wrapping sum of the hashes of the items' serial numbers.
    pub serials: u64,
}

impl Holdings {
    pub(super) const fn coins(coins: i64) -> Self {
        Self {
            coins,
            items: 0,
            serials: 0,
        }
    }

    pub(super) fn of_node(node: &Node) -> Self {
        if is_item(node) {
            Self {
                coins: 0,
                items: 1,
                serials: mix(number(node).cast_unsigned()),
            }
        } else {
            Self::coins(number(node))
        }
    }

    /// Returns everything that a world contains.
    #[must_use]
    pub fn of(world: &World) -> Self {
        world
            .nodes()
            .filter(|node| !node.id().is_mirror())
            .map(Self::of_node)
            .fold(Self::default(), Add::add)
    }
}

impl Add for Holdings {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            coins: self.coins + other.coins,
            items: self.items + other.items,
            serials: self.serials.wrapping_add(other.serials),
        }
    }
}

impl Neg for Holdings {
    type Output = Self;

    fn neg(self) -> Self {
        Self {
            coins: -self.coins,
            items: -self.items,
            serials: self.serials.wrapping_neg(),
        }
    }
}

/// Returns the coins of an account or a wallet, or the serial number of an item.
#[must_use]
pub fn number(node: &Node) -> i64 {
    match node.property(NUMBER).map(|property| property.value()) {
        Some(Value::Int(number)) => *number,
        Some(record) => wallet::stored(record, wallet::COINS).unwrap_or(0),
        None => 0,
    }
}

/// Whether a room lacks its accounts. It can have a mirror if a recovery has lost them.
#[must_use]
pub fn is_bare(world: &World) -> bool {
    world.nodes().all(|node| node.id().is_mirror())
}

pub(super) fn is_item(node: &Node) -> bool {
    matches!(node.origin(), Origin::Scene { .. })
}

/// Returns the player slot that an item was made for.
pub(super) fn slot_of(item: &Node) -> u16 {
    (number(item) % i64::from(BANK_PLAYERS_MAX)) as u16
}

pub(super) fn account_path(account: u16) -> String {
    format!("Account{account}")
}

pub(super) fn account_id(account: u16) -> NodeId {
    NodeId::derived(NodeId::ROOT, &account_path(account))
}

/// Returns the transaction that creates the accounts and items of a room. Only the first one in a
/// room succeeds. The ids of the items follow `last_spawned`.
pub(super) fn endowment(
    room: RoomCode,
    plan: &BankPlan,
    slots: u16,
    last_spawned: NodeId,
) -> Transaction {
    let open = |spawn, name, number| {
        Mutation::Spawn(Spawn {
            name,
            policy: Policy {
                write: Access::Anyone,
                transfer: Transfer::Always,
                ..Policy::default()
            },
            properties: vec![property(NUMBER_PATH, Lane::Confirmed, Value::Int(number))],
            ..spawn
        })
    };
    let accounts = (0..slots).chain([SHARED_ACCOUNT]).map(|account| {
        open(
            authored_node(account_id(account)),
            account_path(account),
            plan.coins.into(),
        )
    });
    let items = (0..slots).map(|slot| {
        let id = NodeId(last_spawned.0 + 1 + u64::from(slot));
        let serial = i64::from(u32::from(room)) * i64::from(BANK_PLAYERS_MAX) + i64::from(slot);
        let spawn = Spawn {
            parent: below(NodeId::ROOT, ITEMS_PATH),
            ..scene_instance(id, PlayerId::SERVER)
        };
        open(spawn, format!("Item{slot}"), serial)
    });
    steps(accounts.chain(items))
}
