//! Finds the games on the local network.

use std::{
    io,
    sync::mpsc::{self, Receiver, SyncSender},
};

use mdns_sd::ServiceEvent;
use synced_protocol::{message::Game, time::Micros};

use super::{
    announcement::{LanGame, SERVICE_TYPE, Subnet},
    game_list::{GameList, SILENCE_MAX},
    worker::{Round, Worker},
};
use crate::clock;

/// Each round starts with an empty cache and asks again, which only running games answer.
const ROUND_TIME: Micros = Micros::from_secs(5);
// Wi-Fi does not repeat lost multicast packets, so a game must outlast two rounds without it.
const _: () = assert!(SILENCE_MAX.0 >= 3 * ROUND_TIME.0);

/// Searches for games from a thread. Dropping this ends the search without waiting.
#[derive(Debug)]
pub struct Browser {
    worker: Worker,
    lists: Receiver<Vec<LanGame>>,
}

impl Browser {
    /// Starts searching for all versions of `game`. If multicast DNS is unavailable, the thread
    /// calls `warn` once and keeps trying.
    ///
    /// # Errors
    /// Fails if the thread cannot be started.
    pub fn start(game: Game, warn: fn(String)) -> io::Result<Self> {
        let (sender, lists) = mpsc::sync_channel(1);
        let mut search = Search {
            game,
            list: GameList::default(),
            published: Vec::new(),
            sender,
        };
        let report = move |error| {
            warn(format!(
                "cannot search the local network: {error}. Check the game's network permissions"
            ));
        };
        let worker = Worker::spawn(move |round| search.run(round), report)?;
        Ok(Self { worker, lists })
    }

    /// Returns the list of at most 64 games if it has changed. Never blocks.
    #[must_use]
    pub fn changed_list(&self) -> Option<Vec<LanGame>> {
        self.lists.try_recv().ok()
    }

    /// Ends the search without waiting.
    pub fn stop(&self) {
        self.worker.stop();
    }

    /// Whether the thread has exited.
    #[must_use]
    pub fn is_finished(&self) -> bool {
        self.worker.is_finished()
    }

    /// Ends the search, and waits for the thread.
    pub fn join(self) {
        self.worker.join();
    }
}

struct Search {
    game: Game,
    list: GameList,
    published: Vec<LanGame>,
    sender: SyncSender<Vec<LanGame>>,
}

impl Search {
    fn run(&mut self, round: &mut Round<'_>) -> mdns_sd::Result<()> {
        let (subnets, end) = (Subnet::of_this_machine(), clock::now() + ROUND_TIME);
        let events = round.daemon().browse(SERVICE_TYPE)?;
        loop {
            let (continues, now) = (round.tick(), clock::now());
            self.list.expire(now);
            for event in events.drain() {
                self.handle(event, &subnets, now);
            }
            self.publish();
            if !continues || now >= end {
                return Ok(());
            }
        }
    }

    fn handle(&mut self, event: ServiceEvent, subnets: &[Subnet], now: Micros) {
        match event {
            ServiceEvent::ServiceResolved(service) => {
                if let Some(game) = LanGame::read(&service, &self.game, subnets) {
                    self.list.saw(service.get_fullname(), game, now);
                }
            }
            ServiceEvent::ServiceRemoved(_, instance) => self.list.withdraw(&instance),
            _ => {}
        }
    }

    /// If the previous list is still unread, a later tick sends the change.
    fn publish(&mut self) {
        if !self.list.games().eq(&self.published) {
            let games: Vec<_> = self.list.games().cloned().collect();
            if self.sender.try_send(games.clone()).is_ok() {
                self.published = games;
            }
        }
    }
}
