//! The link that `synced cluster up --dashboard` prints.

use std::thread;

use synced_protocol::id::ServerId;

use super::{child::ServerChild, folder::ClusterFolder};
use crate::{cli::TargetDirectory, commands::api_token, exit::Failure, output};

/// Every server's dashboard shows the whole cluster, so one link is enough while its server runs.
#[derive(Debug, Default)]
pub(super) struct DashboardLink {
    server: Option<ServerId>,
}

impl DashboardLink {
    /// Prints the link of a running server, unless the last link still works.
    pub(super) fn update(
        &mut self,
        folder: &ClusterFolder,
        children: &[ServerChild],
    ) -> Result<(), Failure> {
        let running = || children.iter().filter(|child| child.is_running());
        if running().any(|child| Some(child.server()) == self.server) {
            return Ok(());
        }
        let found = running().find_map(|child| Some((child.server(), child.api_url()?)));
        self.server = found.as_ref().map(|(server, _)| *server);
        let Some((_, url)) = found else {
            return Ok(());
        };
        let target = TargetDirectory {
            directory: Some(folder.path().to_owned()),
        };
        // The request starts a runtime, which it cannot do within the caller's.
        let tokens = thread::spawn(move || api_token::fetch(&target).ok()).join();
        // Without a token, the page asks for it.
        let fragment = tokens
            .ok()
            .flatten()
            .map(|tokens| format!("#token={}", tokens.operator));
        output::print(&format!(
            "dashboard {url}/{}\n",
            fragment.unwrap_or_default()
        ))
    }
}
