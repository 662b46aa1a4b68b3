//! The nodes of the bank, from which an audit can tell exactly which operations have run.
//!
//! Each round has its own *page* in every room: a journal, and an account for each room's clerk.
//! Besides coins, an account has a small counter for each payment of its clerk. Items move freely.

use std::collections::BTreeMap;

use synced_harness::{
    Outcome,
    bot::{
        Bot,
        spawn::{NUMBER, spawn_own},
    },
};
use synced_protocol::{
    id::{PlayerId, PropertyId},
    limits::MAX_PROPERTIES,
    mutation::{Access, Lane, Mutation, PropertySpec},
    room::{RoomOptions, RoomRequest},
    room_part::{Action, Operation},
    time::Micros,
    value::Value,
};
use synced_testbed::builders::{property, set, steps};
use synced_world::World;

use crate::GAME;

/// The code and the number of replicas of each room.
pub(super) const ROOMS: [(&str, u8); 4] =
    [("BBBBBB", 3), ("CCCCCC", 3), ("DDDDDD", 5), ("FFFFFF", 5)];
pub(super) const ITEMS_PER_ROOM: usize = 5;
pub(super) const ITEM: &str = "Item";
/// A counter has two bits, so that it also shows a repeated payment.
const COUNTERS_PER_PROPERTY: usize = 31;
const NOTE: PropertyId = PropertyId(1);
const FIRST_COUNTERS: usize = 2;
/// The number of payments of a clerk, and of appends, that fit on a page.
pub(super) const PAGE_LINES: usize = (MAX_PROPERTIES - FIRST_COUNTERS) * COUNTERS_PER_PROPERTY;

/// The content of one room.
#[derive(Debug, Clone, Default)]
pub(super) struct Book {
    pub(super) pages: Vec<Page>,
    /// How often the room has each item.
    pub(super) items: BTreeMap<i64, i64>,
}

#[derive(Debug, Clone, PartialEq)]
pub(super) struct Page {
    pub(super) journal: Vec<i64>,
    accounts: Vec<Vec<i64>>,
}

impl Book {
    pub(super) fn of(world: &World) -> Self {
        let find = |name: String| world.nodes().find(|node| node.name() == name);
        let number = |value: &Value| {
            if let Value::Int(number) = value {
                Some(*number)
            } else {
                None
            }
        };
        let page = |page| {
            let Value::PackedInt64Array(journal) =
                find(journal_name(page))?.property(NUMBER)?.value().clone()
            else {
                return None;
            };
            let account = |clerk| {
                find(account_name(page, clerk))?
                    .properties()
                    .iter()
                    .map(|property| number(property.value()))
                    .collect()
            };
            let accounts = (0..ROOMS.len()).map(account).collect::<Option<_>>()?;
            Some(Page { journal, accounts })
        };
        let mut items = BTreeMap::new();
        for item in world.nodes().filter(|node| node.name().starts_with(ITEM)) {
            *items
                .entry(number(item.properties()[0].value()).unwrap())
                .or_default() += 1;
        }
        Self {
            pages: (0..).map_while(page).collect(),
            items,
        }
    }
}

impl Page {
    pub(super) fn coins(&self) -> i64 {
        self.accounts.iter().map(|account| account[0]).sum()
    }

    /// How often the room has run its part of a clerk's payment.
    pub(super) fn runs(&self, clerk: usize, line: usize) -> i64 {
        let (property, shift) = counter(line);
        (self.accounts[clerk][property] >> shift) & 3
    }
}

/// Returns one room's part of a payment.
pub(super) fn booking(page: usize, clerk: usize, line: usize, coins: i64) -> Vec<Operation> {
    let (property, shift) = counter(line);
    let add = |(property, amount)| Operation {
        path: account_name(page, clerk),
        action: Action::Add {
            property: format!("p{property}"),
            value: Value::Int(amount),
        },
    };
    [(0, coins), (property, 1 << shift)].map(add).into()
}

const fn counter(line: usize) -> (usize, usize) {
    (
        FIRST_COUNTERS + line / COUNTERS_PER_PROPERTY,
        2 * (line % COUNTERS_PER_PROPERTY),
    )
}

pub(super) fn room_name(room: usize) -> String {
    format!("branch {room}")
}

pub(super) fn journal_name(page: usize) -> String {
    format!("Journal{page}")
}

fn account_name(page: usize, clerk: usize) -> String {
    format!("Account{page}_{clerk}")
}

/// The invite URL and the game's version.
#[derive(Debug, Clone, Copy)]
pub(super) struct Entrance<'a>(pub(super) &'a str, pub(super) &'a str);

impl Entrance<'_> {
    /// Starts joining by name, so that a name which leads to another room fails the audit.
    pub(super) fn enter(self, room: usize) -> Outcome<Bot> {
        let mut config = Bot::config(GAME.0, self.1, &format!("player in {}", ROOMS[room].0));
        config.room = RoomRequest::JoinOrCreate(Box::new(RoomOptions {
            name: room_name(room),
            ..RoomOptions::default()
        }));
        config.retry.first_connect = true;
        config.retry.max = Micros::from_millis(500);
        Bot::start(&synced_harness::bot::address(self.0)?, config)
    }

    /// Spawns empty pages and the items of a room.
    pub(super) fn furnish(self, room: usize, pages: usize) -> Outcome {
        let mut bot = self.enter(room)?.joined()?;
        let field = |index, value| property(&format!("p{index}"), Lane::Confirmed, value);
        for page in 0..pages {
            spawn(
                &mut bot,
                &journal_name(page),
                vec![field(0, Value::PackedInt64Array(Vec::new()))],
            );
            for clerk in 0..ROOMS.len() {
                let zeros = (0..MAX_PROPERTIES).map(|index| field(index, Value::Int(0)));
                spawn(&mut bot, &account_name(page, clerk), zeros.collect());
            }
        }
        for item in (room * ITEMS_PER_ROOM..).take(ITEMS_PER_ROOM) {
            spawn(
                &mut bot,
                &format!("{ITEM}{item}"),
                vec![field(0, Value::Int(item as i64))],
            );
        }
        bot.settle()?;
        bot.leave().map(drop)
    }

    /// Reads all rooms, once the payments on this page have ended.
    pub(super) fn read(self, page: usize) -> Outcome<Vec<Book>> {
        let mut readers = (0..ROOMS.len())
            .map(|room| self.enter(room))
            .collect::<Outcome<Vec<_>>>()?;
        // A write waits for locks. The first pass ends each payment at its home, the second
        // everywhere.
        for _ in 0..2 {
            for reader in &mut readers {
                reader.wait_for_join(drop)?;
                let accounts = (0..ROOMS.len())
                    .map(|clerk| reader.numbers().find(&account_name(page, clerk)).unwrap());
                let write = steps(accounts.map(|node| set(node, NOTE, Value::Int(0))));
                reader.confirm(write)?;
            }
        }
        readers.iter_mut().for_each(Bot::begin_leave);
        readers
            .into_iter()
            .map(|reader| Ok(Book::of(reader.leave()?.session().world().unwrap())))
            .collect()
    }
}

fn spawn(bot: &mut Bot, name: &str, properties: Vec<PropertySpec>) {
    let mut spawn = spawn_own(bot.new_node(), PlayerId::SERVER, name, properties);
    spawn.policy.write = Access::Anyone;
    bot.propose(Mutation::Spawn(spawn));
}
