//! Loads the public keys for tokens. Reloads run on a separate thread, so that the server never
//! blocks.

use std::{
    sync::mpsc::{self, Receiver, TryRecvError},
    thread,
    time::{Duration, SystemTime},
};

use synced_transport::crypto_provider;
use ureq::tls::{Certificate, RootCerts, TlsConfig, TlsProvider};

use super::keys::{self, PublicKey};
use crate::{config::values::KeyLocation, exit::Failure};

/// The minimum interval between reloads triggered by players.
const READ_INTERVAL_MIN: Duration = Duration::from_secs(10);
/// No token is checked with older keys while newer ones can be had, so that revoked keys expire.
const KEYS_AGE_MAX: Duration = Duration::from_secs(600);
/// A join reloads keys of this age, so that players of a busy server never wait for that.
const KEYS_AGE_DUE: Duration = Duration::from_secs(540);
/// The timeout for downloading keys. Joining players wait for the download, by default for up to
/// five seconds.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(3);
const KEYS_BYTES_MAX: u64 = 1 << 20;

/// A clock that was set back makes the age unknown.
fn age(time: SystemTime) -> Duration {
    time.elapsed().unwrap_or(Duration::MAX)
}

fn read_keys(location: &KeyLocation) -> Result<Vec<PublicKey>, String> {
    let text = match location {
        KeyLocation::File(path) => {
            synced_transport::read_text(path).map_err(|error| error.to_string())
        }
        KeyLocation::Address(address) => download(address).map_err(|error| error.to_string()),
    };
    keys::parse(&text?)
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
    /// When the last reload began, and the last one that has succeeded. A suspended machine's
    /// monotonic clock would stand still.
    read_at: SystemTime,
    loaded_at: SystemTime,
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
            read_at: SystemTime::now(),
            loaded_at: SystemTime::now(),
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
                (self.keys, self.loaded_at) = (keys, self.read_at);
                self.has_failed = false;
                self.reading = None;
            }
            Some(Ok(Err(error))) => self.keep_keys(&error),
            Some(Err(TryRecvError::Disconnected)) => self.keep_keys("the loader thread exited"),
        }
        if self.has_failed || age(self.loaded_at) > KEYS_AGE_DUE {
            self.read_again();
        }
    }

    /// Whether the keys are too old, and their reload is in progress.
    pub(super) fn is_overdue(&self) -> bool {
        self.reading.is_some() && age(self.loaded_at) > KEYS_AGE_MAX
    }

    /// Starts a reload unless the last one was recent. Returns whether a reload is in progress.
    pub(super) fn read_again(&mut self) -> bool {
        if self.reading.is_none() && age(self.read_at) > READ_INTERVAL_MIN {
            self.start_reading();
        }
        self.reading.is_some()
    }

    #[cfg(test)]
    pub(super) fn let_pass(&mut self, time: Duration) {
        (self.read_at, self.loaded_at) = (self.read_at - time, self.loaded_at - time);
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
        self.read_at = SystemTime::now();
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
