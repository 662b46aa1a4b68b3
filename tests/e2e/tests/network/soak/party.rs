//! Groups of players who write, move and talk in a room.

use std::{thread, time::Instant};

use glam::Vec3;
use rtrb::{Producer, RingBuffer};
use synced_client::{
    TrackerFeed,
    limits::TRACKER_BACKLOG_MAX,
    voice::{Spoken, VoicePort},
};
use synced_harness::{
    Outcome,
    bot::{
        Bot,
        numbers::{spawn_counter, write_counter},
        spawn::spawn_own,
        teller,
    },
};
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    input::InputFrame,
    mutation::{Access, Lane, Mutation, OnOwnerLeft, Spawn},
    room::{RoomOptions, RoomRequest},
    value::Value,
    voice::{Frame, Payload, Scope, Source, VoiceSettings},
};
use synced_testbed::builders::property;
use synced_transport::clock;

use super::{
    audit::{audit, lacks},
    load::{FRAME, Load, Work, room_of, settle},
};

/// The persistent rooms besides the bank's, with their replicas. They are unloaded between visits.
const SAVED_ROOMS: [(&str, u8); 2] = [("saved thrice", 3), ("saved everywhere", 5)];
pub(super) const PERSISTENT_ROOMS: u64 = (SAVED_ROOMS.len() + teller::ROOMS.len()) as u64;
const PLAYERS: usize = 3;
/// The time between two audits, which is also the length of a visit.
const PLAY_SECONDS: u64 = 4;
const FRAMES_PER_WRITE: u64 = 10;
/// The size of a write. It fills the logs and resume buffers of all rooms in about 20 minutes.
const WRITE_BYTES: usize = 3_000;
/// A player pauses while this many writes are unconfirmed.
const PENDING_MAX: usize = 50;

/// Keeps the same sessions for the whole run, in the room that is under attack.
pub(super) fn stay_in_the_default_room(load: &Load) -> Outcome {
    let mut room = Room::new(RoomRequest::Default);
    let mut players = room.enter(load)?;
    while load.goes_on() {
        room.play(load, &mut players)?;
    }
    room.audit(load)?;
    players
        .into_iter()
        .try_for_each(|player| player.bot.leave().map(drop))
}

pub(super) fn open_rooms(load: &Load) -> Outcome {
    for replicas in [3, 5].into_iter().cycle().take_while(|_| load.goes_on()) {
        let options = RoomOptions {
            replicas,
            is_public: true,
            ..RoomOptions::default()
        };
        Room::new(RoomRequest::Create(Box::new(options))).visit(load)?;
        load.count(Work::Rooms, 1);
    }
    Ok(())
}

pub(super) fn tour_persistent_rooms(load: &Load) -> Outcome {
    let all = SAVED_ROOMS
        .into_iter()
        .chain(teller::ROOMS.map(|(name, _)| (name, 0)));
    let mut rooms: Vec<_> = all
        .map(|(name, replicas)| Room::new(persistent(name, replicas)))
        .collect();
    for turn in (0..rooms.len()).cycle().take_while(|_| load.goes_on()) {
        rooms[turn].visit(load)?;
        load.count(Work::Returns, 1);
    }
    rooms.iter().try_for_each(|room| room.audit(load))
}

pub(super) fn persistent(name: &str, replicas: u8) -> RoomRequest {
    RoomRequest::JoinOrCreate(Box::new(RoomOptions {
        name: name.to_owned(),
        is_persistent: true,
        replicas,
        ..RoomOptions::default()
    }))
}

/// A room, and what has been written to it.
struct Room {
    request: RoomRequest,
    /// One for each player. They stay in the room between visits.
    counters: Vec<(String, i64)>,
}

impl Room {
    const fn new(request: RoomRequest) -> Self {
        Self {
            request,
            counters: Vec::new(),
        }
    }

    fn visit(&mut self, load: &Load) -> Outcome {
        let mut players = self.enter(load)?;
        self.play(load, &mut players)?;
        self.audit(load)?;
        players
            .into_iter()
            .try_for_each(|player| player.bot.leave().map(drop))
    }

    fn audit(&self, load: &Load) -> Outcome {
        audit(load, &self.request, &self.counters)
    }

    fn enter(&mut self, load: &Load) -> Outcome<Vec<Player>> {
        let mut bots = Vec::new();
        for seat in 0..PLAYERS {
            let mut bot = load.join(&self.request)?;
            self.request = room_of(&bot);
            let me = bot.player();
            let place = vec![property("place", Lane::Live, Value::Vector3([0.0; 3]))];
            bot.queue(Mutation::Spawn(spawn_own(
                avatar(me),
                me,
                &format!("Avatar{}", me.0),
                place,
            )));
            if self.counters.len() == seat {
                let counter = shared_counter(me, seat);
                self.counters.push((counter.name.clone(), 0));
                bot.queue(Mutation::Spawn(counter));
            }
            bots.push(bot);
        }
        self.settle(load, bots.iter_mut().collect())?;
        Ok(bots.into_iter().map(Player::new).collect())
    }

    /// Plays until the time is up and each player has written and been heard.
    fn play(&mut self, load: &Load, players: &mut [Player]) -> Outcome {
        let (end, mut frame) = (load.after(PLAY_SECONDS), 0);
        let mut run_frame = |speaker: usize| -> Outcome<u64> {
            let mut heard = 0;
            for (seat, (player, counter)) in players.iter_mut().zip(&mut self.counters).enumerate()
            {
                if frame % FRAMES_PER_WRITE == seat as u64 {
                    player.write(counter);
                }
                player.act(seat == speaker);
                load.poll(&mut player.bot)?;
                while player.voice.next_heard().is_some() {
                    heard += 1;
                }
            }
            frame += 1;
            load.count(Work::Voice, heard);
            Ok(heard)
        };
        for speaker in 0..PLAYERS {
            let silence = || format!("nobody is heard in {:?}", self.request);
            settle(|| Ok((run_frame(speaker)? == 0).then(silence)))?;
        }
        while let Some(left) = end.checked_duration_since(Instant::now()) {
            run_frame(left.as_secs() as usize % PLAYERS)?;
            thread::sleep(FRAME);
        }
        self.settle(
            load,
            players.iter_mut().map(|player| &mut player.bot).collect(),
        )
    }

    /// Waits until all writes are confirmed, and everyone has seen them.
    fn settle(&self, load: &Load, mut bots: Vec<&mut Bot>) -> Outcome {
        settle(|| {
            bots.iter_mut().try_for_each(|bot| load.poll(bot))?;
            Ok(bots.iter().find_map(|bot| lacks(bot, &self.counters)))
        })
    }
}

struct Player {
    bot: Bot,
    hand: Producer<InputFrame>,
    voice: VoicePort,
    frames: u16,
}

impl Player {
    fn new(mut bot: Bot) -> Self {
        let (hand, samples) = RingBuffer::new(TRACKER_BACKLOG_MAX);
        let node = avatar(bot.player());
        let channel = bot.channel();
        channel.attach_tracker(node, TrackerFeed::new(samples));
        channel.set_voice_settings(VoiceSettings::default());
        let voice = channel.open_voice();
        Self {
            bot,
            hand,
            voice,
            frames: 0,
        }
    }

    fn write(&mut self, (name, number): &mut (String, i64)) {
        let node = self.bot.numbers().find(name);
        let Some(node) = node.filter(|_| self.bot.proposals().pending() < PENDING_MAX) else {
            return;
        };
        *number += 1;
        self.bot.queue(write_counter(node, *number, WRITE_BYTES));
    }

    fn act(&mut self, speaks: bool) {
        self.frames = self.frames.wrapping_add(1);
        let (now, node) = (clock::now(), avatar(self.bot.player()));
        let (sin, cos) = now.as_secs_f64().sin_cos();
        let position = Vec3::new(sin as f32, 1.0, cos as f32);
        if self.frames.is_multiple_of(2) {
            // A full ring loses samples, as that of a capture thread does.
            let _ = self.hand.push(InputFrame {
                sampled_at: now,
                position,
                ..InputFrame::default()
            });
        }
        if self.frames.is_multiple_of(4) {
            let place = Value::Vector3(position.into());
            self.bot.channel().set_live(node, PropertyId(0), now, place);
        }
        if speaks {
            let frame = Frame {
                sequence: self.frames,
                time: now,
                loudness: 100,
                is_last: false,
                payload: Payload::new(&[0; 40]).unwrap(),
            };
            self.voice.speak(Spoken {
                scope: Scope::Room,
                source: Source::default(),
                frame,
            });
        }
    }
}

const fn avatar(player: PlayerId) -> NodeId {
    NodeId::spawned(player, 1)
}

/// A counter that outlasts its creator's visit, and that the next visitors write.
fn shared_counter(creator: PlayerId, seat: usize) -> Spawn {
    let mut spawn = spawn_counter(NodeId::spawned(creator, 2), PlayerId::SERVER, seat);
    spawn.policy.write = Access::Anyone;
    spawn.policy.on_owner_left = OnOwnerLeft::Release;
    spawn
}
