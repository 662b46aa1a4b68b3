//! Every setting of a server; `default.toml` documents them.

use std::{env, path::Path};

use serde::{Deserialize, Serialize};
use synced_protocol::push::PushConfig;
use synced_protocol::{
    limits::{MAX_GAME_BYTES, MAX_ROOM_NAME_BYTES},
    message::Game,
    time::Micros,
};
use synced_server_core::{
    InputLimits, Limits, RateLimit, ServerConfig, cluster::config::RegionName,
};
use synced_transport::clock;

use super::{
    api::ApiSettings,
    export::ExportSettings,
    game_server::GameServerCommand,
    layers::{self, Layer, variable_of},
    rooms::{GameSettings, RoomSettings},
    server_list::{ClusterName, HostPort, ServerList},
    tcp::TcpSettings,
    values::{
        BoundedInt, DurabilitySetting, EpsilonSetting, FilePath, KeyLocation, ListenAddress,
        LogFilter, LogFormat, Millis, Text, UtcTime,
    },
};
use crate::exit::Failure;

const HOUR_MS: u32 = 3_600_000;
const YEAR_S: u32 = 31_536_000;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Settings {
    game: Option<Text<MAX_GAME_BYTES>>,
    game_version: Text<MAX_GAME_BYTES>,
    pub(crate) listen: ListenAddress,
    pub(crate) public_host: Option<Text<255>>,
    pub(crate) lan_name: Option<Text<MAX_ROOM_NAME_BYTES>>,
    #[serde(default = "super::data_dir::default")]
    pub(crate) data_dir: FilePath,
    /// Whether [`Settings::load`] has found `data_dir` in a file, a variable or a flag.
    #[serde(skip)]
    pub(crate) is_data_dir_set: bool,
    pub(crate) world_dir: Option<FilePath>,
    pub(crate) temporary_world: bool,
    pub(crate) certificate_file: Option<FilePath>,
    pub(crate) key_file: Option<FilePath>,
    #[serde(default)]
    mods: Vec<FilePath>,
    pub(crate) mod_key_file: Option<FilePath>,
    pub(crate) scene_rules_file: Option<FilePath>,
    game_server: Option<GameServerCommand>,
    pub(crate) game_servers_max: BoundedInt<1, 10_000>,
    pub(crate) game_server_timeout_ms: Millis<1_000, HOUR_MS>,
    tokens: Option<KeyLocation>,
    token_audience: Option<Text<255>>,
    token_resume_s_max: BoundedInt<0, YEAR_S>,
    pub(crate) stats_file: Option<FilePath>,
    pub(crate) log: LogFilter,
    pub(crate) log_format: LogFormat,
    pub(crate) players_max: BoundedInt<1, 10_000>,
    pub(crate) connections_max: BoundedInt<1, 65_536>,
    memory_mb_max: BoundedInt<64, 100_000_000>,
    disk_mb_max: BoundedInt<64, 100_000_000>,
    trust_localhost: bool,
    player_bandwidth: BoundedInt<8_000, 1_000_000_000>,
    resume_grace_ms: Millis<0, HOUR_MS>,
    pub(crate) host_rights: bool,
    #[serde(default)]
    voice_in_reports: Vec<String>,
    handshake_timeout_ms: Millis<100, HOUR_MS>,
    local_delta_max_count: BoundedInt<1, 16_384>,
    local_delta_max_age_ms: Millis<0, 100>,
    global_data_update_interval_ms: Millis<100, HOUR_MS>,
    epsilon: EpsilonSetting,
    proposals_per_second_max: BoundedInt<1, 1_000_000>,
    proposals_burst_max: BoundedInt<1, 1_000_000>,
    datagrams_per_second_max: BoundedInt<1, 1_000_000>,
    datagrams_burst_max: BoundedInt<1, 1_000_000>,
    bytes_per_second_max: BoundedInt<10_000, 1_000_000_000>,
    bytes_burst_max: BoundedInt<100_000, 1_000_000_000>,
    input_speed_mps_max: BoundedInt<1, 100_000>,
    input_angular_speed_radps_max: BoundedInt<1, 100_000>,
    input_area_m_max: BoundedInt<1, 1_000_000>,
    input_age_ms_max: Millis<100, 16_000>,
    input_samples_per_second_max: BoundedInt<1, 1_000_000>,
    input_samples_burst_max: BoundedInt<64, 1_000_000>,
    pub(crate) segmentation_offload: bool,
    pub(crate) tcp: TcpSettings,
    pub(crate) api: ApiSettings,
    pub(crate) export: ExportSettings,
    pub(crate) rooms: RoomSettings,
    pub(crate) cluster: ClusterSettings,
    #[serde(default)]
    games: Vec<GameSettings>,
}

/// The `[cluster]` section.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ClusterSettings {
    pub(crate) id: Option<ClusterName>,
    pub(crate) server: Option<BoundedInt<1, 65_535>>,
    pub(crate) servers: Option<ServerList>,
    pub(crate) bootstrap_until: Option<UtcTime>,
    pub(crate) peer_address: Option<HostPort>,
    pub(crate) players_address: Option<HostPort>,
    pub(crate) peer_listen: ListenAddress,
    pub(crate) identity_dir: FilePath,
    pub(crate) durability: Option<DurabilitySetting>,
    pub(crate) tick_us: BoundedInt<250, 100_000>,
    pub(crate) heartbeat_ticks: BoundedInt<1, 100>,
    pub(crate) election_ticks: BoundedInt<3, 10_000>,
    pub(crate) clock_offset_ms_max: Millis<1, HOUR_MS>,
    pub(crate) region: Text<{ size_of::<RegionName>() }>,
}

/// The requirements for players' tokens.
#[derive(Debug, Clone)]
pub(crate) struct TokenRules {
    pub(crate) keys: KeyLocation,
    /// The required `aud` claim.
    pub(crate) audience: Option<String>,
    /// How long after its token has expired a player may resume the session.
    pub(crate) resume_max: Micros,
}

impl Settings {
    /// Merges all sources. Flags override environment variables, which override the file and the
    /// defaults.
    pub(crate) fn load(file: Option<&Path>, flags: &impl Serialize) -> Result<Self, Failure> {
        let mut layers = vec![Layer::defaults()];
        if let Some(file) = file {
            layers.push(Layer::file(file)?);
        }
        layers.push(Layer::environment(|name| {
            env::var_os(name).map(|text| text.to_string_lossy().into_owned())
        }));
        layers.push(Layer::flags(flags)?);
        let mut settings: Self = layers::merge(&layers)?;
        settings.is_data_dir_set = layers.iter().any(|layer| layer.sets("data_dir"));
        Ok(settings)
    }

    /// Merges a configuration file with the defaults.
    pub(crate) fn from_file(path: &Path) -> Result<Self, Failure> {
        layers::merge(&[Layer::defaults(), Layer::file(path)?])
    }

    /// A misspelled name would otherwise be noticed only when a report lacks its voice.
    fn voice_in_reports(&self) -> Result<Vec<String>, Failure> {
        let games = self.games()?;
        let is_carried = |name: &str| games.iter().any(|rules| rules.game().name == name);
        match self.voice_in_reports.iter().find(|name| !is_carried(name)) {
            None => Ok(self.voice_in_reports.clone()),
            Some(name) => Err(Failure::configuration(format_args!(
                "voice_in_reports: this server has no game {name:?}; use the value of `game`"
            ))),
        }
    }

    /// Returns the configuration for `server_core`.
    ///
    /// # Errors
    /// Fails if `game` is not set.
    pub(crate) fn server_config(&self) -> Result<ServerConfig, Failure> {
        let rate = RateLimit::new;
        let limits = Limits {
            proposals: rate(self.proposals_per_second_max.0, self.proposals_burst_max.0),
            datagrams: rate(self.datagrams_per_second_max.0, self.datagrams_burst_max.0),
            bytes: rate(self.bytes_per_second_max.0, self.bytes_burst_max.0),
            input: InputLimits {
                speed_mps_max: self.input_speed_mps_max.0,
                angular_speed_radps_max: self.input_angular_speed_radps_max.0,
                area_m_max: self.input_area_m_max.0,
                age_max: self.input_age_ms_max.0,
                samples: rate(
                    self.input_samples_per_second_max.0,
                    self.input_samples_burst_max.0,
                ),
            },
            player_bandwidth: self.player_bandwidth.0,
            memory_bytes_max: u64::from(self.memory_mb_max.0) << 20,
            disk_bytes_max: u64::from(self.disk_mb_max.0) << 20,
            ..Limits::DEFAULT
        };
        Ok(ServerConfig {
            players_max: self.players_max.0,
            epoch_offset: clock::unix_now() - clock::now(),
            resume_grace: self.resume_grace_ms.0,
            host_rights: self.host_rights,
            voice_in_reports: self.voice_in_reports()?,
            trusts_localhost: self.trust_localhost,
            watches_all_rooms: self.export.is_enabled(),
            game_servers: self
                .games()?
                .iter()
                .filter_map(|game| Some((game.game(), game.game_server.as_ref()?.mode())))
                .collect(),
            handshake_timeout: self.handshake_timeout_ms.0,
            push: PushConfig {
                local_delta_max_count: self.local_delta_max_count.0 as usize,
                local_delta_max_age: self.local_delta_max_age_ms.0,
                global_data_update_interval: self.global_data_update_interval_ms.0,
            },
            epsilon: self.epsilon.epsilon,
            limits,
            rooms: self.rooms.config(),
            other_games: self.games()?[1..].iter().map(GameSettings::game).collect(),
            ..ServerConfig::new(self.game()?)
        })
    }

    /// Returns all games, starting with the one that owns the default room.
    ///
    /// # Errors
    /// Fails if a game has no name, or is listed twice.
    pub(crate) fn games(&self) -> Result<Vec<GameSettings>, Failure> {
        let mut games = vec![GameSettings {
            name: Text(self.game()?.name),
            version: Some(self.game_version.clone()),
            mods: self.mods.clone(),
            scene_rules_file: self.scene_rules_file.clone(),
            game_server: self.game_server.clone(),
        }];
        for other in &self.games {
            let game = other.game();
            if game.name.is_empty() {
                return Err(Failure::configuration("games: name must not be empty"));
            }
            if games.iter().any(|earlier| earlier.game() == game) {
                return Err(Failure::configuration(format_args!(
                    "games: {:?} with version {:?} is configured twice; remove its [[games]] \
                     section, or change the version",
                    game.name, game.version
                )));
            }
            games.push(other.clone());
        }
        Ok(games)
    }

    /// Returns `None` if the server does not require tokens.
    pub(crate) fn token_rules(&self) -> Option<TokenRules> {
        Some(TokenRules {
            keys: self.tokens.clone()?,
            audience: self
                .token_audience
                .as_ref()
                .map(|audience| audience.0.clone()),
            resume_max: Micros::from_secs(self.token_resume_s_max.0.into()),
        })
    }

    /// Returns the game that owns the default room.
    pub(crate) fn game(&self) -> Result<Game, Failure> {
        let name = self.game.as_ref().filter(|name| !name.0.is_empty());
        let name =
            name.ok_or_else(|| missing("game", "the server rejects clients of other games"))?;
        Ok(Game {
            name: name.0.clone(),
            version: self.game_version.0.clone(),
        })
    }
}

/// Returns the error for a required setting that is not set.
pub(crate) fn missing(key: &str, reason: &str) -> Failure {
    let (flag, variable) = (key.replace('_', "-"), variable_of(key));
    Failure::configuration(format_args!(
        "{key} is required, since {reason}; set \"{key}\" in the configuration file, set \
         {variable}, or pass --{flag} if that flag exists"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        config::layers::{unknown_variables, variables},
        exit::Exit,
    };

    impl Settings {
        /// Merges the text of a configuration file with the defaults.
        pub(crate) fn parse(text: &str) -> Result<Self, Failure> {
            let file = Layer::parse(Path::new("/srv/synced.toml"), text.to_owned())?;
            layers::merge(&[Layer::defaults(), file])
        }
    }

    fn error(text: &str) -> String {
        Settings::parse(text).unwrap_err().to_string()
    }

    fn of_variable(variable: &str, value: &str) -> Result<Settings, Failure> {
        let environment = Layer::environment(|name| (name == variable).then(|| value.to_owned()));
        layers::merge(&[Layer::defaults(), environment])
    }

    #[test]
    fn the_default_file_has_the_defaults_of_the_code() {
        let settings = Settings::parse("game = \"g\"").unwrap();
        let config = settings.server_config().unwrap();
        let code = ServerConfig::new(config.game.clone());
        let expected = ServerConfig {
            epoch_offset: config.epoch_offset,
            // Only a dedicated server needs a player to stand in for it.
            host_rights: true,
            ..code
        };
        assert_eq!(format!("{config:?}"), format!("{expected:?}"));
        assert_eq!(
            settings.connections_max.0 as usize,
            synced_transport::limits::CONNECTIONS_MAX
        );
        assert_eq!(settings.listen.0.port(), synced_transport::DEFAULT_PORT);
    }

    #[test]
    fn the_default_file_documents_every_setting() {
        let variables = variables();
        for section in ["", "tcp.", "api.", "export.", "rooms.", "cluster."] {
            let error = error(&format!("{section}x = 1"));
            let keys = error.split('`').skip(3).step_by(2);
            for key in keys
                .filter(|key| !["tcp", "api", "export", "rooms", "cluster", "games"].contains(key))
            {
                let variable = variable_of(&format!("{section}{key}"));
                assert!(variables.contains(&variable), "{variable}");
            }
        }
    }

    #[test]
    fn the_examples_in_the_default_file_are_valid() {
        let settings = Settings::deserialize(layers::documented()).unwrap();
        assert_eq!(settings.game, Some(Text("My Game".to_owned())));
        assert!(settings.stats_file.is_some() && settings.key_file.is_some());
        assert_eq!(settings.cluster.server, Some(BoundedInt(1)));
    }

    #[test]
    fn an_invalid_setting_reports_its_line_and_allowed_values() {
        for (line, allowed) in [
            ("lisen = \"127.0.0.1:1\"", "`listen`"),
            ("players_max = 0", "must be between 1 and 10000, got 0"),
            (
                "players_max = 10001",
                "must be between 1 and 10000, got 10001",
            ),
            (
                "players_max = \"many\"",
                "must be a whole number between 1 and 10000, got \"many\"",
            ),
            (
                "resume_grace_ms = -1",
                "must be between 0 and 3600000, got -1",
            ),
            ("game = 3", "expected a string"),
            ("epsilon = 0.6", "from 1e-18 to 0.5, such as 1e-9, got 0.6"),
            ("epsilon = 0", "from 1e-18 to 0.5, such as 1e-9, got 0"),
            ("epsilon = nan", "from 1e-18 to 0.5"),
            ("log_format = \"xml\"", "`text` or `json`"),
            ("listen = \"here\"", "must be an IP address and a port"),
            ("segmentation_offload = 1", "expected a boolean"),
            (
                "cluster.durability = \"disk\"",
                "quorum-memory or quorum-disk",
            ),
            (
                "cluster.servers = [\"1 here\"]",
                "like \"3 10.0.0.3:4970 10.0.0.3:4870\"",
            ),
            ("cluster.servers = [1]", "expected a string"),
            ("rooms.replicas = 2", "must be 1, 3 or 5, got 2"),
        ] {
            let error = error(&format!("# A comment\n\n{line}"));
            let key = line.split(" = ").next().unwrap();
            let start = format!("/srv/synced.toml, line 3: {key}: ");
            assert!(
                error.starts_with(&start) && error.contains(allowed),
                "{error}"
            );
        }
    }

    #[test]
    fn an_invalid_variable_reports_the_allowed_values() {
        for (variable, value, expected) in [
            (
                "SYNCED_PLAYERS_MAX",
                "0",
                "players_max: must be between 1 and 10000, got 0",
            ),
            (
                "SYNCED_PLAYERS_MAX",
                "x",
                "players_max: must be a whole number between 1 and 10000, got \"x\"",
            ),
            (
                "SYNCED_CLUSTER_TICK_US",
                "1",
                "cluster.tick_us: must be between 250 and 100000, got 1",
            ),
        ] {
            let error = of_variable(variable, value).unwrap_err().to_string();
            assert_eq!(
                error,
                format!("environment variable {variable}: {expected}")
            );
        }
    }

    #[test]
    fn a_variable_gets_the_type_of_its_setting() {
        let version = of_variable("SYNCED_GAME_VERSION", "1")
            .unwrap()
            .game_version;
        assert_eq!(version, Text("1".to_owned()));
        let offload = of_variable("SYNCED_SEGMENTATION_OFFLOAD", "false").unwrap();
        assert!(!offload.segmentation_offload);
        let epsilon = of_variable("SYNCED_EPSILON", "1e-3").unwrap().epsilon;
        assert_eq!(epsilon.epsilon.bits(), 10);
        let server = of_variable("SYNCED_CLUSTER_SERVER", "3")
            .unwrap()
            .cluster
            .server;
        assert_eq!(server, Some(BoundedInt(3)));
        let list = "1 a:1 a:2, 2 b:1 b:2";
        let servers = of_variable("SYNCED_CLUSTER_SERVERS", list)
            .unwrap()
            .cluster
            .servers;
        assert_eq!(servers.unwrap().to_string(), list);
    }

    #[test]
    fn a_misspelled_variable_is_detected() {
        let names = [
            "SYNCED_LISTEN",
            "SYNCED_CLUSTER_SERVER",
            "SYNCED_LISTN",
            "PATH",
        ];
        let unknown: Vec<_> = unknown_variables(names.map(str::to_owned).into_iter()).collect();
        assert_eq!(unknown, ["SYNCED_LISTN"]);
        for (name, meant) in [
            ("SYNCED_TOKEN", Some("SYNCED_TOKENS")),
            ("SYNCED_WORLD", Some("SYNCED_WORLD_DIR")),
            ("SYNCED_TOKENS_FILE", Some("SYNCED_TOKENS")),
            ("SYNCED_MAX_PLAYERS", Some("SYNCED_PLAYERS_MAX")),
            ("SYNCED_AUDIENCE", Some("SYNCED_TOKEN_AUDIENCE")),
            ("SYNCED_VERSION", None),
            ("SYNCED_NODE_GAME_SERVER", None),
            ("SYNCED_PORT", None),
            ("SYNCED_SERVICE_HOST", None),
            ("SYNCED_API_PORT", None),
        ] {
            assert_eq!(
                crate::config::layers::resembled_variable(name).as_deref(),
                meant
            );
        }
    }

    #[test]
    fn a_relative_path_is_resolved_against_the_config_files_folder() {
        let settings = Settings::parse("data_dir = \"data\"\nstats_file = \"/tmp/s\"").unwrap();
        assert_eq!(settings.data_dir, FilePath("/srv/data".into()));
        assert_eq!(settings.stats_file, Some(FilePath("/tmp/s".into())));
    }

    #[test]
    fn a_later_layer_overrides_only_its_own_keys() {
        let layer = |text: &str| Layer::parse(Path::new("x"), text.to_owned()).unwrap();
        let below = layer("players_max = 3\nconnections_max = 4\ncluster.tick_us = 300");
        let above = layer("players_max = 2\ncluster.heartbeat_ticks = 7");
        let merged: Settings = layers::merge(&[Layer::defaults(), below, above]).unwrap();
        assert_eq!((merged.players_max.0, merged.connections_max.0), (2, 4));
        let cluster = merged.cluster;
        assert_eq!((cluster.tick_us.0, cluster.heartbeat_ticks.0), (300, 7));
    }

    #[test]
    fn further_games_have_their_own_files_and_must_differ() {
        let text = "game = \"g\"\n[[games]]\nname = \"g\"\nmods = [\"m.elf\"]\n";
        let twice = Settings::parse(text).unwrap().server_config().unwrap_err();
        assert!(twice.to_string().contains("configured twice"), "{twice}");
        let settings = Settings::parse(&format!("{text}version = \"2\"")).unwrap();
        assert_eq!(
            settings.server_config().unwrap().other_games[0].version,
            "2"
        );
        assert_eq!(
            settings.games().unwrap()[1].mods,
            [FilePath("/srv/m.elf".into())]
        );
    }

    #[test]
    fn a_game_must_be_named() {
        for text in ["", "game = \"\""] {
            let failure = Settings::parse(text).unwrap().server_config().unwrap_err();
            assert_eq!(failure.exit(), Exit::Configuration);
            assert!(failure.to_string().contains("--game"), "{failure}");
        }
    }
}
