//! One run of the demo, from starting the server to stopping it.

use std::{
    fs,
    path::{Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

use synced_tests::{Failure, Outcome, folder, godot::Godot};

use crate::{
    bots::{Bot, BotOptions, BotResult},
    host::{DemoServer, Failover, Game},
    options::Options,
    report::ServerStats,
};

const PROJECT: &str = "godot_project";
const POLL: Duration = Duration::from_millis(100);
/// The timeout for players to start, throw their balls or settle. Allows for a busy machine.
const WAIT_MAX: Duration = Duration::from_secs(120);

/// The result of a run.
#[derive(Debug)]
pub(crate) struct DemoResult {
    /// The players who were present for the whole run.
    pub(crate) players: Vec<BotResult>,
    /// The player who joined after the tower was hit.
    pub(crate) late: BotResult,
    /// The last leader's statistics.
    pub(crate) server: ServerStats,
    /// The result of the failover, if a cluster was used.
    pub(crate) failover: Option<Failover>,
}

impl DemoResult {
    /// Returns all players, with the late joiner last.
    pub(crate) fn all(&self) -> impl Iterator<Item = &BotResult> {
        self.players.iter().chain([&self.late])
    }
}

/// Runs the demo. All processes have exited when this returns.
pub(crate) fn play(options: &Options) -> Outcome<DemoResult> {
    let mut run = DemoRun::open(options)?;
    run.announce();
    let play_time = Duration::from_secs(u64::from(options.seconds));
    let mut bots: Vec<_> = (1..=options.players)
        .map(|number| run.start(run.bot_options(number)))
        .collect::<Outcome<_>>()?;
    if options.cluster {
        wait_until(&mut bots, |bots| bots.iter().all(Bot::is_joined))?;
    }
    let began = Instant::now();
    run.server.start_workload()?;
    watch(&mut bots, began + play_time / 2)?;
    run.server.kill_leader()?;
    watch(&mut bots, began + play_time)?;
    run.server.stop_workload()?;

    wait_until(&mut bots, |bots| bots.last().is_none_or(Bot::has_ended))?;
    if let Some(leaver) = bots.pop() {
        leaver.check_log()?;
    }
    bots.push(run.start(run.late_bot_options())?);
    wait_until(&mut bots, |bots| bots.iter().all(Bot::has_ended))?;

    let mut players: Vec<_> = bots.into_iter().map(Bot::end).collect::<Outcome<_>>()?;
    let late = players.pop().ok_or_else(|| Failure::new("nobody played"))?;
    let (server, failover) = run.server.end()?;
    Ok(DemoResult {
        players,
        late,
        server,
        failover,
    })
}

/// The state that is set up before the first player starts.
struct DemoRun<'a> {
    options: &'a Options,
    godot: Godot,
    project: PathBuf,
    folder: PathBuf,
    server: DemoServer,
}

impl<'a> DemoRun<'a> {
    fn open(options: &'a Options) -> Outcome<Self> {
        let godot = options.godot()?;
        let folder = folder::fresh("demo")?;
        let project = folder::repository().join(PROJECT);
        let game = game_of(&project)?;
        let server = if options.cluster {
            DemoServer::cluster(&folder, &game)?
        } else {
            DemoServer::standalone(&folder, &game, u64::from(options.seed))?
        };
        Ok(Self {
            options,
            godot,
            project,
            folder,
            server,
        })
    }

    fn announce(&self) {
        let Options {
            players, seconds, ..
        } = self.options;
        println!(
            "{}; logs and reports are in {}",
            self.server.announcement(),
            self.folder.display()
        );
        println!(
            "{players} players play for {seconds} s{}; then they throw balls at a tower, one leaves in mid-throw, and another one joins.",
            self.server.remark(*players)
        );
    }

    fn start(&self, options: BotOptions) -> Outcome<Bot> {
        Bot::start(&self.godot, &self.project, &self.folder, options)
    }

    /// Every second player has synthetic hands, so that both capture methods are used.
    fn bot_options(&self, number: u32) -> BotOptions {
        let has_bad_network = number == self.options.players;
        BotOptions {
            name: format!("player-{number}"),
            url: self.server.url(has_bad_network),
            seed: self.options.seed.wrapping_mul(1_000).wrapping_add(number),
            seconds: self.options.seconds,
            players: self.options.players,
            is_synthetic: number.is_multiple_of(2),
            leaves: number == self.options.players,
        }
    }

    fn late_bot_options(&self) -> BotOptions {
        BotOptions {
            name: "late-joiner".to_owned(),
            seconds: 0,
            is_synthetic: false,
            leaves: false,
            ..self.bot_options(self.options.players + 1)
        }
    }
}

/// Prints the players' output until `deadline`.
fn watch(bots: &mut [Bot], deadline: Instant) -> Outcome {
    while Instant::now() < deadline {
        poll(bots)?;
    }
    Ok(())
}

/// Prints the players' output until `is_reached` returns true.
fn wait_until(bots: &mut [Bot], is_reached: impl Fn(&[Bot]) -> bool) -> Outcome {
    let deadline = Instant::now() + WAIT_MAX;
    while !is_reached(bots) {
        if Instant::now() > deadline {
            let late = bots.iter().find(|bot| !bot.has_ended());
            return late.map_or(Ok(()), |bot| Err(bot.late()));
        }
        poll(bots)?;
    }
    Ok(())
}

fn poll(bots: &mut [Bot]) -> Outcome {
    for (index, bot) in bots.iter_mut().enumerate() {
        bot.poll(index == 0)?;
    }
    thread::sleep(POLL);
    Ok(())
}

/// The game's name and version, from the project's settings.
fn game_of(project: &Path) -> Outcome<Game> {
    let file = project.join("project.godot");
    let text = fs::read_to_string(&file)
        .map_err(Failure::of(format!("cannot read {}", file.display())))?;
    let setting = |key: &str| {
        let found = text.lines().find_map(|line| {
            line.strip_prefix(key)?
                .strip_prefix("=\"")?
                .strip_suffix('"')
        });
        let missing = || Failure::new(format!("{} has no {key}", file.display()));
        found.map(str::to_owned).ok_or_else(missing)
    };
    Ok((setting("config/name")?, setting("config/version")?))
}
