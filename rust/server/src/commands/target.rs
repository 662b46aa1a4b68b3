//! Finds the standalone server or the cluster that an admin command is for.

use std::path::{Path, PathBuf};

use synced_protocol::{id::ServerId, peer::PeerAddress};

use super::{admin_client::AdminClient, cluster::folder::ClusterFolder};
use crate::{cli::TargetDirectory, config::data_dir::DATA_DIR, exit::Failure, runtime::admin_file};

pub(super) const CLUSTER_DIR: &str = "synced-cluster";

pub(crate) struct Target {
    client: AdminClient,
    cluster: Option<ClusterFolder>,
    folder: PathBuf,
}

impl Target {
    /// Uses the given folder, or else a default folder in the working directory.
    ///
    /// # Errors
    /// Fails if there is no such folder, or if its standalone server is not running.
    pub(crate) fn find(target_dir: &TargetDirectory) -> Result<Self, Failure> {
        let given = target_dir.directory.as_deref();
        let cluster_dir = given.unwrap_or(Path::new(CLUSTER_DIR));
        let data_dir = given.unwrap_or(Path::new(DATA_DIR));
        if admin_file::exists_in(data_dir) {
            let standalone = Self::standalone(data_dir);
            if !ClusterFolder::is_at(cluster_dir) {
                return standalone;
            }
            // Prefer the running server, since the cluster's folder may be left from a trial.
            if standalone.is_ok() {
                eprintln!(
                    "using the server in {DATA_DIR}; pass --directory {CLUSTER_DIR} for the cluster"
                );
                return standalone;
            }
            eprintln!(
                "the server in {DATA_DIR} is not available; using the cluster in {CLUSTER_DIR}"
            );
        }
        if given.is_none() && !ClusterFolder::is_at(cluster_dir) {
            return Err(Failure::configuration(format_args!(
                "found neither {DATA_DIR} nor {CLUSTER_DIR}: pass --directory with the data_dir \
                 of a standalone server or the folder of a cluster, or create a cluster with \
                 `synced cluster init`"
            )));
        }
        let folder = ClusterFolder::open(cluster_dir)?;
        Ok(Self {
            client: folder.admin_client()?,
            cluster: Some(folder),
            folder: cluster_dir.to_owned(),
        })
    }

    fn standalone(data_dir: &Path) -> Result<Self, Failure> {
        let (address, credentials) = admin_file::read(data_dir)?;
        let server = PeerAddress {
            server: ServerId(1),
            address: address.to_string(),
        };
        Ok(Self {
            client: AdminClient::standalone(credentials, server)?,
            cluster: None,
            folder: data_dir.to_owned(),
        })
    }

    /// Finds a standalone server again, if it runs. A restart changes its address and credentials.
    pub(crate) fn refresh(&mut self) {
        if self.cluster.is_none()
            && let Ok(found) = Self::standalone(&self.folder)
        {
            *self = found;
        }
    }

    pub(crate) const fn client(&self) -> &AdminClient {
        &self.client
    }

    /// The cluster's folder, or the standalone server's `data_dir`.
    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    /// Returns `None` for a standalone server.
    pub(crate) const fn cluster(&self) -> Option<&ClusterFolder> {
        self.cluster.as_ref()
    }
}
