//! The two delays that a player feels.
//!
//! The demo's games are not optimized, and saturate a small machine. The delays are therefore
//! measured beforehand, with two players in an empty scene.

use std::{fmt, path::Path, time::Duration};

use synced_harness::{
    Failure, Outcome, folder,
    godot::Godot,
    process::Process,
    server::{ServerOptions, SyncedServer},
};

use crate::host::Game;

const SCENE: &str = "res://tools/probe/probe.tscn";
/// Allows for a busy machine.
const WAIT_MAX: Duration = Duration::from_secs(120);

/// The medians, which are displayed with their conditions.
#[derive(Debug)]
pub(crate) struct Delays {
    hand_age_ms: f64,
    confirmation_ms: f64,
}

impl Delays {
    pub(crate) fn measure(godot: &Godot, project: &Path, (game, version): &Game) -> Outcome<Self> {
        let folder = folder::fresh("demo-delays")?;
        let server = SyncedServer::start(&folder, &ServerOptions::new(game, version))?;
        let url = server.url();
        let start = |name: &str, arguments: &[&str]| {
            let mut command = godot.headless(project, &folder.join(name))?;
            command
                .args([SCENE, "--", "--server", &url])
                .args(arguments);
            Process::spawn(name, &mut command, &folder.join(format!("{name}.log")))
        };
        let _sender = start("sender", &[])?;
        let mut viewer = start("viewer", &["--measures"])?;
        viewer.wait(WAIT_MAX)?;
        let output = viewer.output();
        let medians_us: [f64; 2] = output
            .lines()
            .find_map(|line| serde_json::from_str(line.strip_prefix("medians ")?).ok())
            .ok_or_else(|| {
                Failure::new("no delays were measured").with("the viewer's log", &output)
            })?;
        let [hand_age_ms, confirmation_ms] = medians_us.map(|micros| micros / 1e3);
        Ok(Self {
            hand_age_ms,
            confirmation_ms,
        })
    }
}

impl fmt::Display for Delays {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            formatter,
            "Medians for two players in an empty scene (one server, loopback, debug build):\n\
             {:7.1} ms  age of another player's hand, before prediction\n\
             {:7.1} ms  from sending a change to its confirmation",
            self.hand_age_ms, self.confirmation_ms
        )
    }
}
