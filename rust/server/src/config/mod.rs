//! The configuration of `synced serve`.

pub(crate) mod api;
pub(crate) mod checks;
pub(crate) mod cluster;
pub(crate) mod data_dir;
pub(crate) mod export;
mod features;
pub(crate) mod game_server;
pub(crate) mod layers;
#[cfg(feature = "redis")]
pub(crate) mod redis_url;
pub(crate) mod rooms;
pub(crate) mod server_list;
pub(crate) mod settings;
pub(crate) mod tcp;
pub(crate) mod values;
pub(crate) mod world;

use std::path::PathBuf;

use synced_server_core::ServerConfig;
use synced_transport::{ServerEndpointConfig, ServerIdentity};

use self::{
    cluster::ClusterConfig,
    settings::{Settings, missing},
    values::FilePath,
};
use crate::exit::Failure;

#[derive(Debug)]
pub(crate) struct Config {
    pub(crate) settings: Settings,
    pub(crate) certificate: Certificate,
    pub(crate) server: ServerConfig,
    /// `None` for a standalone server.
    pub(crate) cluster: Option<ClusterConfig>,
}

/// The source of the certificate that the server presents to players.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Certificate {
    /// The generated certificate of a standalone server, or the cluster's certificate for this
    /// server.
    Own,
    /// The paths of a certificate chain and its private key, supplied by the operator.
    Given(PathBuf, PathBuf),
}

impl Config {
    /// Validates the constraints between settings.
    ///
    /// # Errors
    /// Fails if a setting is missing or conflicts with another. The message suggests a fix.
    pub(crate) fn new(settings: Settings) -> Result<Self, Failure> {
        features::check(&settings)?;
        Ok(Self {
            certificate: certificate(&settings)?,
            server: settings.server_config()?,
            cluster: ClusterConfig::new(&settings)?,
            settings,
        })
    }

    /// The configuration of the endpoint for players.
    pub(crate) fn player_endpoint(&self, identity: ServerIdentity) -> ServerEndpointConfig {
        ServerEndpointConfig {
            connections_max: self.settings.connections_max.0 as usize,
            tcp: self.settings.tcp.config(),
            segmentation_offload: self.settings.segmentation_offload,
            ..ServerEndpointConfig::new(self.settings.listen.0, identity)
        }
    }
}

fn certificate(settings: &Settings) -> Result<Certificate, Failure> {
    match (&settings.certificate_file, &settings.key_file) {
        (None, None) => Ok(Certificate::Own),
        (Some(FilePath(chain)), Some(FilePath(key))) => {
            Ok(Certificate::Given(chain.clone(), key.clone()))
        }
        (Some(_), None) => Err(missing("key_file", "certificate_file is set")),
        (None, Some(_)) => Err(missing("certificate_file", "key_file is set")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_and_its_key_are_given_together() {
        let with = |text: &str| certificate(&Settings::parse(text).unwrap());
        let both = with("certificate_file = \"/c\"\nkey_file = \"/k\"").unwrap();
        assert_eq!(both, Certificate::Given("/c".into(), "/k".into()));
        let one = with("certificate_file = \"c\"").unwrap_err().to_string();
        assert!(one.contains("key_file"), "{one}");
        let other = with("key_file = \"k\"").unwrap_err().to_string();
        assert!(other.contains("certificate_file"), "{other}");
    }
}
