//! Opens a cluster member's store, or recreates it for a new replica.

use std::path::Path;

use synced_protocol::{
    id::{GroupId, ReplicaId},
    store::{Durability, Members, StoredGroup},
    time::Micros,
    versions::Format,
};
use synced_storage::{LastStop, OpenedStore, StorageError, Store, StoreIdentity};

use crate::{
    auth::random_secret::random_secret,
    config::{
        cluster::{ClusterConfig, DEFAULT_DURABILITY, initial_members},
        values::DurabilitySetting,
    },
    exit::Failure,
    files::with_suffix,
};

/// How far ahead `bootstrap_until` may be.
const BOOTSTRAP_TIME_MAX: Micros = Micros::from_secs(3_600);

/// Marks a data folder that `synced cluster recover` has prepared but not yet moved into place.
pub(crate) const RECOVERED_SUFFIX: &str = ".recovered";

/// Returns whether a recovery stopped while this data folder was moved aside. Starting a new
/// replica in its place would hide the interruption.
pub(crate) fn is_recovery_interrupted(data: &Path) -> bool {
    !data.exists() && with_suffix(data, RECOVERED_SUFFIX).exists()
}

/// Opens the server's store. If the store is missing or cannot be trusted, the server starts as a
/// new replica.
///
/// # Errors
/// Fails if the data is corrupt, in use, or belongs to another server.
pub(crate) fn open(config: &ClusterConfig, unix_now: Micros) -> Result<OpenedStore, Failure> {
    let folder = &config.store_dir;
    if is_recovery_interrupted(folder) {
        return Err(Failure::storage(format_args!(
            "{} is missing because a cluster recovery was interrupted; run `synced cluster \
             recover` again, then start all servers",
            folder.display()
        )));
    }
    let mut opened = Store::open(folder);
    if matches!(opened, Err(StorageError::NotCreated(_))) && bootstrap(config, unix_now)? {
        opened = Store::open(folder);
    }
    match opened {
        Ok(mut opened) => {
            check_owner(config, &opened.identity)?;
            log_last_stop(&opened);
            if let Some(wanted) = config.durability
                && wanted != opened.identity.durability
            {
                opened = opened.with_durability(wanted).map_err(Failure::storage)?;
                tracing::info!("the durability is now {}", DurabilitySetting(wanted));
            }
            Ok(opened)
        }
        Err(error) if error.needs_new_replica() => {
            tracing::warn!("{error}");
            let (mut identity, group) = new_replica(config, new_incarnation()?);
            if config.durability.is_none() && matches!(error, StorageError::MemoryLost(_)) {
                identity.durability = Durability::Memory;
            }
            let opened = Store::recreate(folder, &identity, &[group]).map_err(Failure::storage)?;
            let replica = opened.identity.replica();
            tracing::warn!(
                "this server rejoins as the new replica {replica:?}, and copies the state from \
                 its peers"
            );
            Ok(opened)
        }
        Err(error) => Err(Failure::storage(error)),
    }
}

/// Creates the store of an initial server, if `bootstrap_until` allows that. Returns whether it
/// did.
///
/// The permission expires by itself, because a server that has lost its disk must not come back as
/// the replica that it was: it would have forgotten its votes and the entries that it acknowledged.
fn bootstrap(config: &ClusterConfig, unix_now: Micros) -> Result<bool, Failure> {
    let is_initial = config.servers.contains(&config.me);
    let Some(until) = config
        .bootstrap_until
        .filter(|until| is_initial && unix_now < *until)
    else {
        return Ok(false);
    };
    if until.since(unix_now) > BOOTSTRAP_TIME_MAX {
        return Err(Failure::configuration(
            "cluster.bootstrap_until: must be at most an hour ahead, because a server that loses \
             its disk before that time can lose confirmed changes; set an earlier time",
        ));
    }
    let (identity, _) = new_replica(config, 0);
    let group = StoredGroup::new(GroupId(0), initial_members(&config.servers, 0));
    Store::create(&config.store_dir, &identity, &[group]).map_err(Failure::storage)?;
    tracing::info!("this server starts as an initial server of a new cluster");
    Ok(true)
}

fn log_last_stop(opened: &OpenedStore) {
    let last_stop = match opened.last_stop {
        LastStop::Orderly => "stopped gracefully",
        LastStop::Killed => "was killed, and lost no data",
        LastStop::PowerLost => "ended in a machine crash, with all data on disk",
    };
    let replica: ReplicaId = opened.identity.replica();
    tracing::info!("resuming {replica}, whose last run {last_stop}");
}

fn check_owner(config: &ClusterConfig, found: &StoreIdentity) -> Result<(), Failure> {
    let folder = config.store_dir.display();
    let (server, cluster) = (config.me.peer.server, config.id.as_str());
    if found.server != server || found.cluster != cluster {
        return Err(Failure::storage(format_args!(
            "{folder} belongs to {} of cluster {}, not to {server} of cluster {cluster}; set \
             data_dir to this server's own folder",
            found.server, found.cluster
        )));
    }
    Ok(())
}

/// Returns the incarnation for a new replica, which is never that of an initial server.
///
/// # Errors
/// Fails if the system has no random numbers.
pub(crate) fn new_incarnation() -> Result<u32, Failure> {
    let [a, b, c, d, ..] = random_secret()?;
    Ok(u32::from_le_bytes([a, b, c, d]).max(1))
}

/// Returns an empty replica that knows only the servers' addresses.
fn new_replica(config: &ClusterConfig, incarnation: u32) -> (StoreIdentity, StoredGroup) {
    let others = config.others().cloned();
    let identity = StoreIdentity {
        cluster: config.id.to_string(),
        server: config.me.peer.server,
        incarnation,
        durability: config.durability.unwrap_or(DEFAULT_DURABILITY),
        // The other servers tell the format. A new disk must not finalize an upgrade.
        format: Format::OLDEST_WRITTEN,
    };
    let members = Members {
        addresses: others.chain([config.me.clone()]).collect(),
        ..Members::default()
    };
    (identity, StoredGroup::new(GroupId(0), members))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use synced_protocol::id::ServerId;
    use tempfile::TempDir;

    use super::*;
    use crate::config::settings::Settings;

    /// Returns the configuration of server 1 of 3, with its data below `folder`.
    fn config(folder: &TempDir) -> ClusterConfig {
        let folder = folder.path().join("data");
        let section = "[cluster]\nid = \"x\"\nserver = 1\n\
            servers = [\"1 a:1 a:2\", \"2 b:1 b:2\", \"3 c:1 c:2\"]";
        let settings = format!("data_dir = {folder:?}\n{section}");
        let settings = Settings::parse(&settings).unwrap();
        ClusterConfig::new(&settings).unwrap().unwrap()
    }

    fn create(config: &ClusterConfig, change: impl FnOnce(&mut StoreIdentity)) {
        let (mut identity, group) = new_replica(config, 0);
        change(&mut identity);
        Store::create(&config.store_dir, &identity, &[group]).unwrap();
    }

    fn refusal(config: &ClusterConfig) -> String {
        let failure = open(config, Micros::ZERO).unwrap_err();
        assert_eq!(failure.exit(), crate::exit::Exit::Storage);
        failure.to_string()
    }

    #[test]
    fn a_server_without_data_starts_as_a_new_replica() {
        let folder = TempDir::new().unwrap();
        let config = config(&folder);
        let opened = open(&config, Micros::from_secs(77)).unwrap();
        let members = &opened.groups[0].snapshot.members;
        assert!(members.voters.is_empty());
        assert_eq!(members.addresses.len(), 3);
        opened.store.close().unwrap();
        let again = open(&config, Micros::from_secs(78)).unwrap();
        assert_eq!(again.identity, opened.identity);
        again.store.close().unwrap();
        fs::remove_dir_all(&config.store_dir).unwrap();
        let next = open(&config, Micros::from_secs(77)).unwrap();
        assert_ne!(next.identity, opened.identity, "the clock decides nothing");
    }

    #[test]
    fn a_server_without_data_is_an_initial_server_only_shortly_before_the_bootstrap_time() {
        let (folder, until) = (TempDir::new().unwrap(), Micros::from_secs(10_000));
        let config = ClusterConfig {
            bootstrap_until: Some(until),
            ..config(&folder)
        };
        let early = open(&config, Micros::from_secs(6_399)).unwrap_err();
        assert!(early.to_string().contains("at most an hour"), "{early}");
        for (now, is_initial, voters) in [(6_400, true, 3), (10_000, false, 0)] {
            let opened = open(&config, Micros::from_secs(now)).unwrap();
            assert_eq!(opened.identity.incarnation == 0, is_initial);
            assert_eq!(opened.groups[0].snapshot.members.voters.len(), voters);
            opened.store.close().unwrap();
            fs::remove_dir_all(&config.store_dir).unwrap();
        }
    }

    #[test]
    fn data_of_another_server_is_refused() {
        let folder = TempDir::new().unwrap();
        let config = config(&folder);
        create(&config, |identity| identity.server = ServerId(2));
        let text = refusal(&config);
        assert!(
            text.contains("server 2 of cluster x") && text.contains("set data_dir"),
            "{text}"
        );
    }

    #[test]
    fn a_store_keeps_its_durability_until_the_configuration_names_another() {
        let folder = TempDir::new().unwrap();
        let mut config = config(&folder);
        create(&config, |identity| identity.durability = Durability::Memory);
        for (configured, expected) in [
            (None, Durability::Memory),
            (Some(Durability::Disk), Durability::Disk),
            (None, Durability::Disk),
            (Some(Durability::Memory), Durability::Memory),
        ] {
            config.durability = configured;
            let opened = open(&config, Micros::ZERO).unwrap();
            assert_eq!(opened.identity.incarnation, 0, "it stays the same replica");
            assert_eq!(opened.identity.durability, expected);
            assert_eq!(opened.store.durability(), expected);
        }
    }

    #[test]
    fn a_new_store_confirms_from_disk() {
        let folder = TempDir::new().unwrap();
        let opened = open(&config(&folder), Micros::ZERO).unwrap();
        assert_eq!(opened.identity.durability, Durability::Disk);
    }
}
