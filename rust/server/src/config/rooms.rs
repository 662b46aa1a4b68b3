//! The `[rooms]` and `[[games]]` sections.

use std::time::Duration;

use serde::Deserialize;
use synced_protocol::{limits::MAX_GAME_BYTES, message::Game, time::Micros};
use synced_server_core::{RoomsConfig, config::NEW_RECORDS_PER_DAY_MAX};

use super::{
    game_server::GameServerCommand,
    values::{BoundedInt, FilePath, HumanDuration, Millis, Replicas, TEN_YEARS, Text},
};

const WEEK_MS: u32 = 7 * 24 * 3_600_000;

/// At least a day, because `6m` for six months must not delete anything.
type Expiry = HumanDuration<TEN_YEARS, 1>;

/// The `[rooms]` section.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RoomSettings {
    enabled: bool,
    replicas: Replicas,
    count_max: BoundedInt<1, 1_000_000>,
    count_per_creator_max: BoundedInt<0, 1_000_000>,
    anonymous_persistent: bool,
    close_after_ms: Millis<100, WEEK_MS>,
    unload_after_ms: Millis<100, WEEK_MS>,
    expire_after: Option<Expiry>,
    expire_records_after: Option<Expiry>,
    new_records_per_day: BoundedInt<1, NEW_RECORDS_PER_DAY_MAX>,
    replace_after_ms: Millis<100, WEEK_MS>,
}

impl RoomSettings {
    /// Tells the operator what each expiry deletes, with the date that results from it.
    pub(crate) fn expiries(&self) -> impl Iterator<Item = String> {
        [
            (
                self.expire_after,
                "expire_after deletes the persistent rooms without a visit",
            ),
            (
                self.expire_records_after,
                "expire_records_after deletes the data of players who have not played",
            ),
        ]
        .into_iter()
        .filter_map(|(expiry, effect)| Some(format!("rooms.{effect} since {}", expiry?.start())))
    }

    pub(crate) fn config(&self) -> RoomsConfig {
        let micros = |time: Duration| Micros::from_secs(time.as_secs());
        RoomsConfig {
            is_enabled: self.enabled,
            replicas: self.replicas.0,
            rooms_max: self.count_max.0,
            rooms_per_creator_max: self.count_per_creator_max.0,
            allows_anonymous_persistent: self.anonymous_persistent,
            close_after: self.close_after_ms.0,
            unload_after: self.unload_after_ms.0,
            expire_after: self.expire_after.map(|time| micros(time.0)),
            expire_records_after: self.expire_records_after.map(|time| micros(time.0)),
            new_records_per_day: self.new_records_per_day.0,
            replace_after: self.replace_after_ms.0,
            ..RoomsConfig::DEFAULT
        }
    }
}

/// A game and its rules: a `[[games]]` section, or the keys at the top of the file.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct GameSettings {
    pub(crate) name: Text<MAX_GAME_BYTES>,
    pub(crate) version: Option<Text<MAX_GAME_BYTES>>,
    #[serde(default)]
    pub(crate) mods: Vec<FilePath>,
    pub(crate) scene_rules_file: Option<FilePath>,
    pub(crate) game_server: Option<GameServerCommand>,
}

impl GameSettings {
    pub(crate) fn game(&self) -> Game {
        Game {
            name: self.name.0.clone(),
            version: self
                .version
                .clone()
                .map_or_else(String::new, |version| version.0),
        }
    }
}
