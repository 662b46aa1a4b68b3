//! The nftables rules by which the bridge drops packets.

use std::{
    io::{self, BufRead, BufReader, PipeReader, Write},
    process::{Child, ChildStdin, Command, Stdio},
};

use super::command::run;
use crate::{Failure, Outcome};

const CREATE_CHAIN: &str = "add table bridge faults; add chain bridge faults drops { type filter \
    hook forward priority 0; }";
const FLUSH_RULES: &str = "flush chain bridge faults drops";
const LIST_TABLES: &str = "list tables bridge";
/// The output of [`LIST_TABLES`], which shows that all earlier commands have completed.
const LISTED_TABLES: &str = "table bridge faults";

/// An interactive `nft` process: starting one for each fault would take longer than a failover.
#[derive(Debug)]
pub(super) struct BridgeFaults {
    nft: Child,
    commands: ChildStdin,
    output: BufReader<PipeReader>,
}

impl BridgeFaults {
    /// Starts with no faults. `nft` returns a command that runs the `nft` program.
    pub(super) fn begin(nft: impl Fn() -> Command) -> Outcome<Self> {
        run(nft().arg(CREATE_CHAIN))?;
        let (output, writer) = io::pipe().map_err(Failure::of("cannot create a pipe"))?;
        let same = writer
            .try_clone()
            .map_err(Failure::of("cannot create a pipe"))?;
        let mut command = nft();
        command.arg("-i").stdin(Stdio::piped());
        command.stdout(writer).stderr(same);
        let mut nft = command.spawn().map_err(Failure::of("cannot start nft"))?;
        let commands = nft.stdin.take();
        Ok(Self {
            nft,
            commands: commands.ok_or_else(|| Failure::new("nft has no standard input"))?,
            output: BufReader::new(output),
        })
    }

    /// Adds rules atomically.
    pub(super) fn add(&mut self, rules: &[String]) -> Outcome {
        let commands = rules
            .iter()
            .map(|rule| format!("add rule bridge faults drops {rule}"));
        self.execute(&commands.collect::<Vec<_>>().join("; "))
    }

    /// Removes all rules atomically.
    pub(super) fn end_all(&mut self) -> Outcome {
        self.execute(FLUSH_RULES)
    }

    /// Runs a command and waits for it to complete.
    fn execute(&mut self, command: &str) -> Outcome {
        let failed = |error| Failure::of(format!("nft failed to run {command:?}"))(error);
        writeln!(self.commands, "{command}\n{LIST_TABLES}").map_err(failed)?;
        let mut output = String::new();
        loop {
            let before = output.len();
            let length = self.output.read_line(&mut output).map_err(failed)?;
            let is_done = output[before..].trim_end() == LISTED_TABLES;
            match (length, before) {
                (0, _) => return Err(refused(command, &output)),
                (_, 0) if is_done => return Ok(()),
                _ if is_done => return Err(refused(command, &output[..before])),
                _ => {}
            }
        }
    }
}

impl Drop for BridgeFaults {
    fn drop(&mut self) {
        let _ = self.nft.kill();
        let _ = self.nft.wait();
    }
}

fn refused(command: &str, output: &str) -> Failure {
    Failure::new(format!("nft failed to run {command:?}")).with("output", output)
}
