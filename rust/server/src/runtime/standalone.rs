//! The startup steps of a standalone server.
//!
//! A standalone server accepts admin requests on the same kind of QUIC endpoint as a member of a
//! cluster. The endpoint listens on a free loopback port, and its certificate authority exists only
//! in memory, for one run. The authority that players pin is another one, in `data_dir`.

use std::{
    fs::{self, File},
    net::{Ipv4Addr, SocketAddr},
    path::{Path, PathBuf},
};

use synced_consensus::RaftConfig;
use synced_protocol::id::ServerId;
use synced_server_core::{Server, ServerConfig, config::Accounts};
use synced_transport::{
    CERTIFICATE_FILE, PeerEndpointConfig, ServerAddress, ServerEndpoint, ServerIdentity, clock,
    cluster::{
        AUTHORITY_FILE, CertificateAuthority, ClusterId, Credentials, IssuedCertificate, Subject,
    },
    reachable_ip,
};

use super::{
    admin_file,
    certificates::WatchedCertificate,
    deployment::{Deployment, OpenedServer},
    disk::StoreDisk,
    world_dir::SavedWorld,
    world_keys,
};
use crate::{
    auth::random_secret::random_secret,
    config::{
        cluster::{ACCOUNTS_KEY_FILE, API_KEY_FILE},
        settings::Settings,
        world,
    },
    exit::{Exit, Failure},
    files::{absolute, lock, replace_private},
};

/// It differs from the store's lock, because `world_dir` may be the same folder.
const LOCK_FILE: &str = "server.lock";

pub(super) struct Standalone {
    data_dir: PathBuf,
    /// Keeps other servers out of `data_dir`, through which admin commands find this one.
    _lock: File,
    accounts: Accounts,
    /// `None` for a temporary world.
    world_dir: Option<PathBuf>,
    /// A warning to log once the world has taken new keys.
    doubt: Option<String>,
    public_host: Option<String>,
    credentials: Credentials,
    operator: IssuedCertificate,
}

impl Standalone {
    /// Claims the data folder. A refused server leaves no new keys behind.
    pub(super) fn new(settings: &Settings) -> Result<Self, Failure> {
        let (data_dir, world_dir) = (&settings.data_dir.0, world::folder(settings)?);
        if let Some(folder) = &world_dir {
            world_keys::check(folder, data_dir)?;
        }
        let lock = lock(data_dir, LOCK_FILE)?.ok_or_else(|| {
            Failure::storage(format_args!(
                "another server uses {}; stop it first, or give this one its own folder with \
                 --data-dir",
                absolute(data_dir).display()
            ))
        })?;
        let authority = CertificateAuthority::new(&ClusterId::random()?)?;
        let server = authority.issue_without_expiry(Subject::Server(ServerId(1)))?;
        Ok(Self {
            data_dir: data_dir.clone(),
            _lock: lock,
            accounts: accounts(data_dir)?,
            doubt: (world_dir.as_ref()).and_then(|folder| world_keys::doubt(folder, data_dir)),
            world_dir,
            public_host: settings.public_host.clone().map(|host| host.0),
            credentials: Credentials::issued(&server)?,
            operator: authority.issue_without_expiry(Subject::Operator)?,
        })
    }
}

impl Deployment for Standalone {
    fn peer_endpoint(&self) -> PeerEndpointConfig {
        PeerEndpointConfig::new((Ipv4Addr::LOCALHOST, 0).into(), self.credentials.clone())
    }

    fn own_identity(&self) -> Result<ServerIdentity, Failure> {
        let self_signed = self.data_dir.join(CERTIFICATE_FILE);
        if self_signed.exists() && !self.data_dir.join(AUTHORITY_FILE).exists() {
            return Err(Failure::new(
                Exit::Identity,
                format_args!(
                    "{} may be the identity of an earlier server, which this one cannot keep; \
                     move the file away to start with a new invite URL",
                    self_signed.display()
                ),
            ));
        }
        let authority = CertificateAuthority::load_or_create(&self.data_dir)?;
        Ok(authority.standalone(self.public_host.as_deref())?)
    }

    fn watch_certificate(&self) -> Option<WatchedCertificate> {
        None
    }

    fn invitation(&self, players: &ServerEndpoint) -> Result<ServerAddress, Failure> {
        let local = players.local_addr();
        let host = self.public_host.clone();
        let host = host.unwrap_or_else(|| reachable_ip(local.ip()).to_string());
        let address = if host.contains(':') {
            format!("[{host}]:{}", local.port())
        } else {
            format!("{host}:{}", local.port())
        };
        let address: ServerAddress = address
            .parse()
            .map_err(|error| Failure::configuration(format_args!("public_host: {error}")))?;
        Ok(address.pinned(players.fingerprint()))
    }

    fn api_secret(&self) -> Result<[u8; 32], Failure> {
        let remedy = "delete it to get a new API token";
        secret_in(&self.data_dir.join(API_KEY_FILE), remedy)
    }

    fn open(&self, config: ServerConfig) -> Result<OpenedServer, Failure> {
        tracing::info!(
            "the server keeps its keys in the folder {}",
            absolute(&self.data_dir).display()
        );
        let accounts = self.accounts;
        let config = ServerConfig { accounts, ..config };
        let Some(folder) = &self.world_dir else {
            tracing::info!("temporary_world is set, so the world is lost when this server stops");
            let secret = random_secret()?;
            return Ok(OpenedServer {
                server: Server::new(config, secret).map_err(Failure::internal)?,
                disk: StoreDisk::in_memory(),
                secret,
            });
        };
        let is_new = !world::is_at(folder);
        let SavedWorld { opened, resume_key } = SavedWorld::open(folder, &config.game.name)?;
        let raft = RaftConfig {
            durability: opened.identity.durability,
            ..RaftConfig::new(opened.identity.replica())
        };
        let config = ServerConfig {
            format: opened.identity.format,
            ..config
        };
        let server = Server::stored(config, raft, opened.groups, resume_key, clock::now());
        let server = server.map_err(Failure::storage)?;
        world_keys::record(folder, &self.data_dir)?;
        if let Some(doubt) = &self.doubt {
            tracing::warn!("{doubt}");
        }
        let (shown, nodes) = (folder.display(), server.world().nodes().len());
        if is_new {
            tracing::info!("the server keeps a new world in {shown}");
        } else {
            tracing::info!("the world in {shown} has {nodes} nodes");
        }
        Ok(OpenedServer {
            server,
            disk: StoreDisk::new(opened.store),
            secret: resume_key,
        })
    }

    fn on_started(&self, peer_addr: SocketAddr) -> Result<(), Failure> {
        admin_file::write(&self.data_dir, peer_addr, &self.operator)
    }
}

/// A folder with other keys but none for accounts is that of a service which has begun without one,
/// even if it has never stored a world.
fn accounts(data_dir: &Path) -> Result<Accounts, Failure> {
    let has = |name| data_dir.join(name).exists();
    if !has(ACCOUNTS_KEY_FILE) && (has(AUTHORITY_FILE) || has(API_KEY_FILE)) {
        return Ok(Accounts::Unkeyed);
    }
    let remedy = "restore it from a copy, or write 32 random bytes to it";
    secret_in(&data_dir.join(ACCOUNTS_KEY_FILE), remedy).map(Accounts::KeyedBy)
}

/// Reads a secret, and creates it first if there is none.
fn secret_in(path: &Path, remedy: &str) -> Result<[u8; 32], Failure> {
    if !path.exists() {
        replace_private(path, &random_secret()?)?;
    }
    let secret = fs::read(path).ok().and_then(|bytes| bytes.try_into().ok());
    secret.ok_or_else(|| {
        Failure::storage(format_args!(
            "{} is unreadable or damaged; {remedy}",
            path.display()
        ))
    })
}
