//! Reads the options and filters of rooms, and the project setting that names their server.

use godot::{classes::ProjectSettings, prelude::*};
use synced_protocol::{
    limits::MAX_PLAYERS,
    room::{Password, RoomFilter, RoomOptions, RoomProperty},
    time::Micros,
};

use super::options::Options;
use crate::engine;

/// The largest value of the option `reconnect_msec`.
pub(crate) const RECONNECT_MSEC_MAX: u64 = 86_400_000;
const SERVER_URL: &str = "synced_node/rooms/server_url";
const FILTER_KEYS: [&str; 4] = ["name", "region", "properties", "has_space"];

/// Makes the server's URL appear in the project settings.
pub(crate) fn add_setting() {
    let (mut settings, default) = (ProjectSettings::singleton(), "".to_variant());
    if !settings.has_setting(SERVER_URL) {
        settings.set_setting(SERVER_URL, &default);
    }
    settings.set_initial_value(SERVER_URL, &default);
    settings.set_as_basic(SERVER_URL, true);
}

/// Reads the option `server_url`, or else the project setting.
pub(crate) fn server_url(options: &Options) -> Result<String, String> {
    let setting = ProjectSettings::singleton().get_setting_with_override(SERVER_URL);
    let url = options.text(
        "server_url",
        &setting.try_to::<String>().unwrap_or_default(),
    )?;
    match url.trim() {
        "" => Err(format!(
            "no server is set. Enter the invite URL that `synced serve` prints in the project \
             setting {SERVER_URL}, or pass it as the option \"server_url\""
        )),
        url => Ok(url.to_owned()),
    }
}

/// Reads the settings of a new room. `name` applies if there is no option of that name.
pub(crate) fn room(options: &Options, name: &str) -> Result<Box<RoomOptions>, String> {
    let replicas = options.integer("replicas", 0, 1..=5);
    let grace_msec = options.integer("reconnect_msec", 0, 0..=RECONNECT_MSEC_MAX)?;
    let room = RoomOptions {
        name: options.text("name", name)?,
        is_public: options.boolean("public")?,
        password: Password(options.text("password", "")?),
        players_max: options.integer("players_max", 0, 1..=MAX_PLAYERS as u64)? as u32,
        is_persistent: options.boolean("persistent")?,
        region: options.text("region", "")?,
        replicas: replicas.map_err(|_| "option \"replicas\" must be 1, 3 or 5")? as u8,
        resume_grace: options
            .has("reconnect_msec")
            .then_some(Micros::from_millis(grace_msec)),
        properties: properties(options)?,
    };
    room.check().map_err(|fault| fault.to_string())?;
    Ok(Box::new(room))
}

pub(crate) fn filter(given: &VarDictionary) -> Result<RoomFilter, String> {
    let read = || {
        let options = Options::new(given, &FILTER_KEYS)?;
        let filter = RoomFilter {
            name: options.text("name", "")?,
            region: options.text("region", "")?,
            properties: properties(&options)?,
            has_space: options.boolean("has_space")?,
            ..RoomFilter::default()
        };
        filter.check().map_err(|fault| fault.to_string())?;
        Ok(filter)
    };
    read().map_err(|fault: String| format!("in the filter: {fault}"))
}

fn properties(options: &Options) -> Result<Vec<RoomProperty>, String> {
    let entries = options.entries("properties")?.into_iter();
    entries
        .map(|(key, value)| {
            engine::room::property(&key, &value).ok_or_else(|| {
                format!(
                    "property \"{key}\" must have a String as its key, and a bool, int, float or \
                     String as its value"
                )
            })
        })
        .collect()
}
