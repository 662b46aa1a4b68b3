//! Runs the game servers of this server's rooms, from a thread of its own.

mod plan;
mod process;

use std::{
    collections::BTreeMap,
    fmt::Display,
    sync::mpsc::{self, RecvTimeoutError},
    thread::{self, JoinHandle},
    time::Duration,
};

use synced_protocol::{
    game_server::{EXIT_DISMISSED, Ticket},
    message::Game,
    time::Micros,
};
use synced_server_core::{GameServerDemand, GameServerMode};
use synced_transport::clock;

use self::{
    plan::{Action, Exit, Plan, Restart, Room},
    process::Process,
};
use super::monitored_server::ServerControl;
use crate::{
    config::{game_server::GameServerCommand, settings::Settings},
    exit::Failure,
};

/// How often the processes and the demands are checked.
const POLL_INTERVAL: Duration = Duration::from_millis(25);

/// Fails if the program of a game server is missing, which the first player would otherwise find.
pub(super) fn check_programs(settings: &Settings) -> Result<(), Failure> {
    for (_, GameServerCommand { program, .. }) in commands(settings)? {
        if !process::is_program(&program) {
            return Err(Failure::configuration(format_args!(
                "game_server: {program:?} is missing or not executable; a name is looked up in \
                 PATH, and a path such as ./my_game is relative to the working directory"
            )));
        }
    }
    Ok(())
}

/// Returns the games whose game servers this server starts.
fn commands(settings: &Settings) -> Result<Vec<(Game, GameServerCommand)>, Failure> {
    let games = settings.games()?.into_iter();
    Ok(games
        .filter_map(|game| Some((game.game(), game.game_server?)))
        .filter(|(_, command)| command.mode() == GameServerMode::Supervised)
        .collect())
}

/// The supervising thread. Dropping it stops all game servers, and waits for them.
#[derive(Debug)]
pub(super) struct GameServers(Option<(mpsc::Sender<()>, JoinHandle<()>)>);

impl GameServers {
    /// Starts the thread if a game has a command. Game servers connect to `url`.
    pub(super) fn start(
        settings: &Settings,
        url: String,
        control: ServerControl,
    ) -> Result<Self, Failure> {
        let commands = commands(settings)?;
        if commands.is_empty() {
            return Ok(Self(None));
        }
        let plan = Plan::new(
            settings.game_servers_max.0 as usize,
            settings.game_server_timeout_ms.0,
        );
        let mut driver = Driver {
            plan,
            commands,
            url,
            processes: BTreeMap::new(),
        };
        let (stop, stopped) = mpsc::channel();
        let run = move || {
            while stopped.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                driver.step(&control.exchange_game_servers(driver.plan.statuses()));
            }
            let deadline = clock::now() + plan::STOP_TIME_MAX;
            while !driver.processes.is_empty() && clock::now() < deadline {
                driver.step(&[]);
                thread::sleep(POLL_INTERVAL);
            }
        };
        let thread = thread::Builder::new()
            .name("synced-games".to_owned())
            .spawn(run);
        Ok(Self(Some((stop, thread.map_err(Failure::internal)?))))
    }
}

impl Drop for GameServers {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.0.take() {
            drop(stop);
            // A panic has been printed already.
            let _ = thread.join();
        }
    }
}

struct Driver {
    plan: Plan,
    commands: Vec<(Game, GameServerCommand)>,
    url: String,
    processes: BTreeMap<Room, (Ticket, Process)>,
}

impl Driver {
    fn step(&mut self, demands: &[GameServerDemand]) {
        let now = clock::now();
        self.processes.retain(|room, (ticket, process)| {
            if process.take_heartbeat() {
                self.plan.on_heartbeat(now, *room);
            }
            let Some(status) = process.exit_status() else {
                return true;
            };
            let exit = if status.code() == Some(EXIT_DISMISSED) {
                Exit::Dismissed
            } else {
                Exit::Unexplained
            };
            let restart = self.plan.on_exit(now, *room, exit);
            report_exit(ticket, format_args!("has ended ({status})"), restart);
            false
        });
        for (demand, action) in self.plan.update(now, demands) {
            let room = demand.ticket.room_name();
            match (action, self.processes.get_mut(&demand.ticket.room)) {
                (Action::Start, _) => self.start(now, &demand),
                (Action::Stop, Some((_, process))) => process.ask_to_stop(),
                (Action::Kill, Some((_, process))) => {
                    tracing::warn!(
                        "room {room}: killing the game server, which does not respond; \
                         if it only needs longer to start or to load a scene, raise \
                         game_server_timeout_ms"
                    );
                    process.kill();
                }
                (Action::ReportLimit, _) => tracing::warn!(
                    "room {room}: waiting for another game server to stop; \
                     raise game_servers_max, or add servers"
                ),
                (Action::Stop | Action::Kill, None) => {}
            }
        }
    }

    fn start(&mut self, now: Micros, GameServerDemand { ticket, game, .. }: &GameServerDemand) {
        let Some((_, command)) = self.commands.iter().find(|(other, _)| other == game) else {
            return;
        };
        match Process::start(command, *ticket, &self.url) {
            Ok(process) => {
                tracing::info!(
                    "room {}: started the game server as process {}",
                    ticket.room_name(),
                    process.id()
                );
                self.processes.insert(ticket.room, (*ticket, process));
            }
            Err(error) => {
                let restart = self.plan.on_exit(now, ticket.room, Exit::Unexplained);
                report_exit(
                    ticket,
                    format_args!("{:?} cannot be started ({error})", command.program),
                    restart,
                );
            }
        }
    }
}

fn report_exit(ticket: &Ticket, what: impl Display, restart: Option<Restart>) {
    let room = ticket.room_name();
    match restart {
        None => tracing::info!("room {room}: the game server {what}"),
        Some(Restart {
            is_crash_loop: false,
            ..
        }) => tracing::warn!("room {room}: the game server {what}; restarting it"),
        Some(Restart { delay, .. }) => tracing::error!(
            "room {room}: the game server {what}, and is in a crash loop; \
             the next attempt is in {} s. Check its output above, and the setting game_server",
            delay.as_secs_f64()
        ),
    }
}
