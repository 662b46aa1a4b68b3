//! Loads the public keys for tokens. Reloads run on a separate thread, so that the server never
//! blocks.

use std::{
    fs,
    io::{self, Read as _},
    path::PathBuf,
    sync::mpsc::{self, Receiver, TryRecvError},
    thread,
    time::{Duration, Instant},
};

use synced_transport::crypto_provider;
use ureq::tls::{Certificate, RootCerts, TlsConfig, TlsProvider};

use super::keys::{self, PublicKey};
use crate::{config::values::KeyLocation, exit::Failure};

/// The minimum interval between reloads triggered by players.
const READ_INTERVAL_MIN: Duration = Duration::from_secs(10);
/// Keys are reloaded after this time even if no token names an unknown key, so that revoked keys
/// expire.
const KEYS_AGE_MAX: Duration = Duration::from_secs(600);
/// The timeout for downloading keys. Joining players wait for the download, by default for up to
/// five seconds.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(3);
const KEYS_BYTES_MAX: u64 = 1 << 20;

fn read_keys(location: &KeyLocation) -> Result<Vec<PublicKey>, String> {
    let text = match location {
        KeyLocation::File(path) => read_file(path).map_err(|error| error.to_string()),
        KeyLocation::Address(address) => download(address).map_err(|error| error.to_string()),
    };
    keys::parse(&text?)
}

fn read_file(path: &PathBuf) -> io::Result<String> {
    let mut text = String::new();
    fs::File::open(path)?
        .take(KEYS_BYTES_MAX)
        .read_to_string(&mut text)?;
    Ok(text)
}

fn download(address: &str) -> Result<String, ureq::Error> {
    let roots = rustls_native_certs::load_native_certs().certs;
    let roots = roots
        .iter()
        .map(|root| Certificate::from_der(root).to_owned());
    let tls = TlsConfig::builder()
        .provider(TlsProvider::Rustls)
        .root_certs(RootCerts::new_with_certs(&roots.collect::<Vec<_>>()))
        .unversioned_rustls_crypto_provider(crypto_provider());
    let agent = ureq::Agent::config_builder()
        .https_only(true)
        .timeout_global(Some(ANSWER_TIME_MAX))
        .tls_config(tls.build())
        .build()
        .new_agent();
    let mut answer = agent.get(address).call()?;
    let body = answer.body_mut().with_config().limit(KEYS_BYTES_MAX);
    body.read_to_string()
}

/// The most recently loaded keys.
#[derive(Debug)]
pub(super) struct KeySource {
    location: KeyLocation,
    keys: Vec<PublicKey>,
    /// Receives the result of the reload in progress.
    reading: Option<Receiver<Result<Vec<PublicKey>, String>>>,
    read_at: Instant,
    /// Whether the last reload has failed, so that the keys may include revoked ones.
    has_failed: bool,
}

impl KeySource {
    /// Reads a file immediately. A URL is downloaded in the background, and retried after a
    /// failure.
    ///
    /// # Errors
    /// Fails if the file contains no usable key.
    pub(super) fn open(location: KeyLocation) -> Result<Self, Failure> {
        let mut source = Self {
            keys: Vec::new(),
            reading: None,
            read_at: Instant::now(),
            has_failed: false,
            location,
        };
        match &source.location {
            KeyLocation::File(path) => {
                source.keys = read_keys(&source.location).map_err(|error| {
                    Failure::configuration(format_args!(
                        "tokens: {}: {error}; `synced token player --player NAME` generates \
                         keys for testing",
                        path.display()
                    ))
                })?;
            }
            KeyLocation::Address(_) => source.start_reading(),
        }
        Ok(source)
    }

    pub(super) fn keys(&self) -> &[PublicKey] {
        &self.keys
    }

    /// Applies a finished reload, and starts a new reload if the keys are old or it has failed.
    pub(super) fn update(&mut self) {
        match self.reading.as_ref().map(Receiver::try_recv) {
            None | Some(Err(TryRecvError::Empty)) => {}
            Some(Ok(Ok(keys))) => {
                tracing::info!(
                    keys = keys.len(),
                    "loaded token keys from {}",
                    self.location
                );
                self.keys = keys;
                self.has_failed = false;
                self.reading = None;
            }
            Some(Ok(Err(error))) => self.keep_keys(&error),
            Some(Err(TryRecvError::Disconnected)) => self.keep_keys("the loader thread exited"),
        }
        if self.read_at.elapsed() > KEYS_AGE_MAX {
            self.start_reading();
        } else if self.has_failed {
            self.read_again();
        }
    }

    /// Starts a reload unless the last one was recent. Returns whether a reload is in progress.
    pub(super) fn read_again(&mut self) -> bool {
        if self.reading.is_none() && self.read_at.elapsed() > READ_INTERVAL_MIN {
            self.start_reading();
        }
        self.reading.is_some()
    }

    #[cfg(test)]
    pub(super) fn forget_last_reading(&mut self) {
        self.read_at = self.read_at.checked_sub(2 * READ_INTERVAL_MIN).unwrap();
    }

    fn keep_keys(&mut self, error: &str) {
        self.has_failed = true;
        let kept = self.keys.len();
        tracing::warn!(
            kept,
            "cannot load token keys from {}: {error}",
            self.location
        );
        self.reading = None;
    }

    fn start_reading(&mut self) {
        self.read_at = Instant::now();
        let (sender, receiver) = mpsc::channel();
        let location = self.location.clone();
        let read = move || drop(sender.send(read_keys(&location)));
        let thread = thread::Builder::new()
            .name("synced-keys".to_owned())
            .spawn(read);
        match thread {
            Ok(_) => self.reading = Some(receiver),
            Err(error) => self.keep_keys(&error.to_string()),
        }
    }
}
