//! Reloads renewed certificates without a restart, and reports when they expire.

pub(crate) mod expiry;

use std::{
    path::PathBuf,
    time::{Instant, SystemTime, UNIX_EPOCH},
};

use prometheus_client::metrics::{family::Family, gauge::Gauge};
use synced_api::Monitor;
use synced_transport::ServerIdentity;

use self::expiry::{CertificateKind, DAY};
use super::watched_file::{Reload, WatchedFile};
use crate::exit::Failure;

/// The certificates of a server that can expire.
pub(super) struct Certificates {
    watched: Vec<WatchedCertificate>,
    expiries: Family<[(&'static str, &'static str); 1], Gauge>,
}

impl Certificates {
    pub(super) fn register(watched: Vec<WatchedCertificate>, monitor: &Monitor) -> Self {
        let expiries = Family::default();
        monitor.register(
            "certificate_expiry_timestamp_seconds",
            "The Unix time at which a certificate expires",
            expiries.clone(),
        );
        Self { watched, expiries }
    }

    /// Returns the current warnings. Call once per second, but not on the server's thread.
    pub(super) fn update(&mut self) -> Vec<String> {
        let update = |certificate: &mut WatchedCertificate| {
            certificate.reload();
            let expiry = certificate.served.expiry()?;
            let seconds = expiry.duration_since(UNIX_EPOCH).ok()?.as_secs();
            let labels = [("certificate", certificate.kind.name())];
            self.expiries
                .get_or_create(&labels)
                .set(seconds.cast_signed());
            certificate.warn(expiry)
        };
        let mut warnings: Vec<_> = self.watched.iter_mut().filter_map(update).collect();
        warnings.extend(
            self.watched
                .iter()
                .filter_map(|certificate| certificate.reload.warning()),
        );
        warnings
    }
}

/// A certificate that the endpoints present, and the files of its chain and its key.
pub(super) struct WatchedCertificate {
    kind: CertificateKind,
    files: [WatchedFile; 2],
    reload: Reload,
    served: ServerIdentity,
    load: Box<dyn Fn() -> Result<ServerIdentity, Failure>>,
    logged_at: Option<Instant>,
}

impl WatchedCertificate {
    pub(super) fn new(
        kind: CertificateKind,
        files: [PathBuf; 2],
        served: ServerIdentity,
        load: impl Fn() -> Result<ServerIdentity, Failure> + 'static,
    ) -> Self {
        let watch = |path| {
            let mut file = WatchedFile::new(path);
            file.has_changed();
            file
        };
        Self {
            kind,
            files: files.map(watch),
            reload: Reload::default(),
            served,
            load: Box::new(load),
            logged_at: None,
        }
    }

    /// Loads `certificate_file` and `key_file`.
    pub(super) fn public(chain: PathBuf, key: PathBuf) -> Result<Self, Failure> {
        let files = [chain.clone(), key.clone()];
        let load = move || ServerIdentity::load(&chain, &key).map_err(Failure::from);
        Ok(Self::new(CertificateKind::Public, files, load()?, load))
    }

    pub(super) fn served(&self) -> ServerIdentity {
        self.served.clone()
    }

    fn reload(&mut self) {
        let [chain, key] = &mut self.files;
        let has_changed = chain.has_changed() | key.has_changed();
        if let Some(renewed) = self.reload.attempt(has_changed, "certificate", &self.load) {
            self.served.replace(&renewed);
            tracing::info!("the {} certificate was replaced", self.kind.name());
        }
    }

    /// Returns the warning that is due, and logs it once a day.
    fn warn(&mut self, expiry: SystemTime) -> Option<String> {
        let warning = self.kind.warning(expiry, SystemTime::now())?;
        if self.logged_at.is_none_or(|at| at.elapsed() >= DAY) {
            self.logged_at = Some(Instant::now());
            tracing::warn!("{warning}");
        }
        Some(warning)
    }
}
