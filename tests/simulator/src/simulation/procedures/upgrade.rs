//! Upgrades the servers one at a time, takes them back, upgrades them again, and finalizes.

use synced_protocol::id::ServerId;
use synced_server_core::{
    ClusterHealth,
    backup::Servers as _,
    requests::{Finalize, GetStatus},
};

use super::stage::Stage;
use crate::system::Program;

const PASSES: [Program; 3] = [Program::Current, Program::Baseline, Program::Current];

/// How far the upgrade has got.
#[derive(Default)]
pub(super) struct Upgrade {
    restarts: usize,
}

impl Upgrade {
    /// Returns the next server to restart with its release, if the servers' status allows that.
    pub(super) fn next(&mut self, stage: &mut Stage<'_>) -> Option<(ServerId, Program)> {
        let servers = stage.ids();
        let statuses = servers
            .iter()
            .map(|server| stage.ask(*server, GetStatus {}).ok())
            .collect::<Option<Vec<_>>>()?;
        if !ClusterHealth::new(&statuses).is_healthy() {
            return None;
        }
        let (pass, position) = (self.restarts / servers.len(), self.restarts % servers.len());
        // If a premature request succeeds, a later server cannot go back.
        if (position > 0 || pass == PASSES.len())
            && servers
                .iter()
                .any(|server| stage.ask(*server, Finalize {}).is_ok())
        {
            stage.env().report.count("finalized upgrades");
        }
        let program = *PASSES.get(pass)?;
        self.restarts += 1;
        Some((servers[position], program))
    }
}
