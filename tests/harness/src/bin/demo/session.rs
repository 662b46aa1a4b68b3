//! One run of the demo, from starting the server to stopping it.

use std::{
    fs,
    path::{Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

use synced_harness::{
    Failure, Outcome, folder, godot::Godot, process::Process, server::Stats, voice::SoundServer,
};

use crate::{
    bots::{Bot, BotOptions, BotResult},
    figures::Delays,
    host::{DemoServer, Failover, Game},
    options::Options,
};

const PROJECT: &str = "godot_project";
const NAMES: [&str; 4] = ["Ada", "Ben", "Cleo", "Dev"];
const POLL: Duration = Duration::from_millis(100);
/// The timeout for players to start, finish their games or settle. Allows for a busy machine.
const WAIT_MAX: Duration = Duration::from_secs(300);

/// The result of a run.
#[derive(Debug)]
pub(crate) struct DemoResult {
    /// The players who were present for the whole run.
    pub(crate) players: Vec<BotResult>,
    /// The player who joined after the tower was hit.
    pub(crate) late: BotResult,
    /// The code of the room that the first player created. Empty in a cluster.
    pub(crate) code: String,
    /// Whether this machine could give the first player a microphone.
    pub(crate) has_microphone: bool,
    /// The last leader's statistics.
    pub(crate) stats: Stats,
    /// The result of the failover, if a cluster was used.
    pub(crate) failover: Option<Failover>,
    pub(crate) delays: Delays,
}

impl DemoResult {
    /// Returns all players, with the late joiner last.
    pub(crate) fn all(&self) -> impl Iterator<Item = &BotResult> {
        self.players.iter().chain([&self.late])
    }

    /// Returns how often all players together performed an action.
    pub(crate) fn count(&self, action: &str) -> u64 {
        self.all().map(|player| player.report.count(action)).sum()
    }
}

/// Runs the demo. All processes have exited when this returns.
pub(crate) fn play(options: &Options) -> Outcome<DemoResult> {
    let mut run = DemoRun::open(options)?;
    run.announce();
    let play_time = Duration::from_secs(u64::from(options.seconds));
    let mut bots = vec![run.start(run.bot_options(1))?];
    wait_until(&mut bots, |bots| bots.iter().all(Bot::is_joined))?;
    let code = bots.first().map_or("", Bot::code).to_owned();
    let mut recorder = run.server.record(&run.folder, &code)?;
    run.code = Some(code.clone());
    for number in 2..=options.players {
        bots.push(run.start(run.bot_options(number))?);
    }
    wait_until(&mut bots, |bots| bots.iter().all(Bot::is_joined))?;
    let began = Instant::now();
    run.server.start_workload()?;
    watch(&mut bots, began + play_time / 2)?;
    run.server.kill_leader()?;
    watch(&mut bots, began + play_time)?;
    run.server.stop_workload();

    wait_until(&mut bots, |bots| bots.last().is_none_or(Bot::has_ended))?;
    if let Some(leaver) = bots.pop() {
        leaver.check_log()?;
    }
    bots.push(run.start(run.late_bot_options())?);
    wait_until(&mut bots, |bots| bots.iter().all(Bot::has_ended))?;

    let mut players: Vec<_> = bots.into_iter().map(Bot::end).collect::<Outcome<_>>()?;
    let late = players.pop().ok_or_else(|| Failure::new("nobody played"))?;
    recorder.stop(WAIT_MAX)?;
    let (stats, failover) = run.server.end()?;
    Ok(DemoResult {
        players,
        late,
        code,
        has_microphone: run.microphone.is_some(),
        stats,
        failover,
        delays: run.delays,
    })
}

/// The state that is set up before the first player starts.
struct DemoRun<'a> {
    options: &'a Options,
    godot: Godot,
    project: PathBuf,
    folder: PathBuf,
    server: DemoServer,
    delays: Delays,
    /// The sound server, and the process that speaks into its microphone.
    microphone: Option<(SoundServer, Process)>,
    /// The code of the first player's room, once it is known.
    code: Option<String>,
}

impl<'a> DemoRun<'a> {
    fn open(options: &'a Options) -> Outcome<Self> {
        let godot = options.godot()?;
        let folder = folder::fresh("demo")?;
        let project = folder::repository().join(PROJECT);
        let game = game_of(&project)?;
        let delays = Delays::measure(&godot, &project, &game)?;
        let server = if options.cluster {
            DemoServer::cluster(&folder, &game)?
        } else {
            DemoServer::standalone(&folder, &game, u64::from(options.seed))?
        };
        let microphone = microphone(&folder)
            .inspect_err(|failure| println!("The players have no microphone: {failure}"))
            .ok();
        Ok(Self {
            microphone,
            code: None,
            options,
            godot,
            project,
            folder,
            server,
            delays,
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
            "{players} players meet{}. They compete for mugs for {seconds} s, play cards and \
             table tennis, and throw balls at a tower. One leaves in mid-throw, and another one \
             joins.",
            self.server.remark()
        );
    }

    fn start(&self, options: BotOptions) -> Outcome<Bot> {
        let home = self.folder.join(&options.name);
        let mut command = self.godot.headless(&self.project, &home)?;
        if let Some((sound, _)) = &self.microphone {
            sound.attach(&mut command);
        }
        Bot::start(command, &self.folder, options)
    }

    fn bot_options(&self, number: u32) -> BotOptions {
        let is_last = number == self.options.players;
        let url = self.server.url(is_last);
        let name = NAMES.get(number as usize - 1);
        BotOptions {
            name: name.map_or_else(|| format!("Player-{number}"), ToString::to_string),
            number,
            // A cluster's players use the default room, because that room's leader is killed.
            room: if self.options.cluster {
                Some(url.clone())
            } else {
                self.code.clone()
            },
            url,
            seed: self.options.seed.wrapping_mul(1_000).wrapping_add(number),
            seconds: self.options.seconds,
            players: self.options.players,
            leaves: is_last,
        }
    }

    fn late_bot_options(&self) -> BotOptions {
        BotOptions {
            seconds: 0,
            ..self.bot_options(self.options.players + 1)
        }
    }
}

fn microphone(folder: &Path) -> Outcome<(SoundServer, Process)> {
    let sound = SoundServer::start(folder)?;
    sound.plug_in("microphone")?;
    let speech = sound.speak(WAIT_MAX)?;
    Ok((sound, speech))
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
    for bot in bots {
        bot.poll()?;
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
