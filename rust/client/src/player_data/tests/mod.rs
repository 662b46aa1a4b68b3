//! The races between a script's assignments and the room's answers.

mod hosted;

use synced_protocol::{
    id::{ClientSeq, LogIndex, PlayerId, PropertyId},
    mutation::{Access, Guard, Lane, Mutation, PropertySpec, Rejection, Spawn, Transaction},
    player_data::{LOADED_PATH, mirror_id, value_hash},
    room_part::RoomFault,
    time::Micros,
    value::Value::{self, Int},
};

use super::{Link, Mirrors, Notice, Save, Section, SectionSpec};
use crate::event::{SessionEvent, SpawnedNode};

const ME: PlayerId = PlayerId(2);
const CONFLICT: Rejection = Rejection::Room(RoomFault::Conflict);

struct Game {
    section: Section,
    mirrors: Mirrors,
    save: Save,
    sent: Vec<Transaction>,
    now: Micros,
}

impl Game {
    /// Returns a game with 3 coins on the device, and 10 in the service that it has joined.
    fn new() -> Self {
        let (name, write) = ("progress".to_owned(), Access::Owner);
        let mut section = Section::new(SectionSpec {
            name,
            write,
            properties: vec![("coins".to_owned(), Int(0))],
        });
        let mut save = Save::default();
        save.load("progress", [("coins".to_owned(), Int(3))].into());
        section.load_from_device(&save);
        let mut game = Self {
            section,
            save,
            mirrors: Mirrors::default(),
            sent: Vec::new(),
            now: Micros::ZERO,
        };
        game.join(10);
        game
    }

    fn join(&mut self, coins: i64) {
        self.mirrors = Mirrors::default();
        self.frame();
        let mut spawn = Spawn::mirror(
            ME,
            "progress",
            Access::Owner,
            [("coins".to_owned(), Int(0))].into_iter(),
        );
        assert_eq!(self.sent.pop(), Some(Mutation::Spawn(spawn.clone()).into()));
        assert!(self.section.is_loading());
        spawn.properties[0].value = Int(coins);
        spawn.properties.push(PropertySpec {
            path: LOADED_PATH.to_owned(),
            lane: Lane::Spawn,
            value: Value::Bool(true),
        });
        self.mirrors.apply(spawned(spawn));
        assert_eq!(self.frame().last(), Some(&Notice::Loaded));
    }

    fn frame(&mut self) -> Vec<Notice> {
        self.now = self.now + Micros::from_secs(1);
        self.section
            .follow(Link::Service(ME), &self.mirrors, &mut self.save);
        self.section.send_if_due(self.now, |transaction| {
            self.sent.push(transaction);
            Some(ClientSeq(self.sent.len() as u64))
        });
        std::iter::from_fn(|| self.section.poll_notice()).collect()
    }

    fn assign(&mut self, coins: i64) {
        self.section.assign(0, Int(coins), &mut self.save);
        self.frame();
    }

    fn confirm(&mut self, coins: i64) {
        let (node, property) = (mirror_id(ME, "progress"), PropertyId(0));
        self.mirrors.apply(SessionEvent::PropertySet {
            node,
            property,
            value: Int(coins),
            version: LogIndex(1),
        });
    }

    fn answer(&mut self, answer: Result<(), Rejection>) -> Vec<Notice> {
        self.section.on_answer(
            self.now,
            ClientSeq(self.sent.len() as u64),
            answer,
            &mut self.save,
        );
        self.frame()
    }
}

fn spawned(spawn: Spawn) -> SessionEvent {
    SessionEvent::Spawned(Box::new(SpawnedNode {
        last_toucher: Default::default(),
        spawn,
        versions: Vec::new(),
        simulator: Default::default(),
        audience: None,
        attachment: None,
        location: None,
        is_gift: false,
        round: Default::default(),
    }))
}

fn write(from: i64, to: i64) -> Transaction {
    let (node, property) = (mirror_id(ME, "progress"), PropertyId(0));
    Transaction {
        guards: vec![Guard::ValueIs {
            node,
            property,
            hash: value_hash(&Int(from)),
        }],
        steps: vec![Mutation::SetProperties {
            node,
            properties: vec![(property, Int(to))],
        }],
    }
}

#[test]
fn assignments_behind_a_write_are_merged_and_survive_its_confirmation() {
    let mut game = Game::new();
    (11..=13).for_each(|coins| game.assign(coins));
    game.confirm(11);
    assert_eq!(game.frame(), []);
    assert_eq!(game.answer(Ok(())), []);
    assert_eq!(game.sent, [write(10, 11), write(11, 13)]);
}

#[test]
fn a_write_is_repeated_until_another_device_has_changed_its_property() {
    let mut game = Game::new();
    game.assign(11);
    assert_eq!(
        game.answer(Err(Rejection::Room(RoomFault::Unavailable))),
        []
    );
    assert_eq!(game.answer(Err(CONFLICT)), []);
    game.confirm(4);
    assert_eq!(
        game.answer(Err(CONFLICT)),
        [Notice::Changed(0), Notice::Rejected(0, CONFLICT)]
    );
    assert_eq!(game.sent, vec![write(10, 11); 3]);
    assert_eq!(game.section.value(0), &Int(4));
}

#[test]
fn an_assignment_between_two_rooms_reaches_the_second() {
    let mut game = Game::new();
    game.section.end_session(&game.mirrors, &mut game.save);
    game.section.assign(0, Int(11), &mut game.save);
    game.join(10);
    assert_eq!(game.sent, [write(10, 11)]);
}

#[test]
fn the_values_of_a_service_never_reach_the_device() {
    let mut game = Game::new();
    game.assign(11);
    game.section.end_session(&game.mirrors, &mut game.save);
    game.section
        .follow(Link::Offline, &Mirrors::default(), &mut game.save);
    assert_eq!(game.section.value(0), &Int(3));
    assert_eq!(game.save.poll_batch(None), None);
    game.section.assign(0, Int(4), &mut game.save);
    let mut files = Default::default();
    for change in game.save.poll_batch(None).unwrap() {
        change.apply(&mut files).unwrap();
    }
    assert_eq!(files["progress"]["coins"], Int(4));
}

#[test]
fn an_unanswered_write_is_repeated_in_the_next_room_unless_it_was_stored() {
    for (stored, writes) in [(10, 2), (11, 1)] {
        let mut game = Game::new();
        game.assign(11);
        game.section.end_session(&game.mirrors, &mut game.save);
        game.join(stored);
        assert_eq!(game.sent, vec![write(10, 11); writes]);
    }
}
