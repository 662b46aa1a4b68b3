//! Exports to Redis: a stream of events per room, and hashes with the room's present state.
//!
//! Each batch is one transaction that watches the room's cursor. A former leader, or a request that
//! arrives after its timeout, therefore cannot write an event twice.

use std::{
    fmt,
    time::{Duration, Instant},
};

use redis::{Connection, Pipeline, cmd};
use synced_events::{
    Batch, Cursor, RoomName,
    json::{self, Hex},
};
use synced_protocol::id::NodeId;
use synced_world::{Node, World};

use super::sink::{Sink, SinkError};
use crate::config::{export::ExportSettings, redis_url::RedisUrl};

/// The timeout for connecting.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// The timeout for each read and write. Redis needs seconds for the snapshot of a very large room.
const TIMEOUT: Duration = Duration::from_secs(10);
/// How often a connection is checked, so that a Redis that has lost data is filled again.
const PING_INTERVAL: Duration = Duration::from_millis(500);
/// How long the events of a closed room are kept, in seconds.
const CLOSED_ROOM_SECONDS: u32 = 7 * 24 * 3600;

pub(super) struct RedisSink {
    url: RedisUrl,
    prefix: String,
    events_max: u32,
    connection: Option<Connection>,
    /// `None` after an error, which makes the next check find out whether Redis is still there.
    checked_at: Option<Instant>,
    /// Why the connection was lost, until the next check has reported that.
    loss: Option<String>,
}

impl RedisSink {
    pub(super) fn new(url: RedisUrl, settings: &ExportSettings) -> Self {
        Self {
            url,
            prefix: settings.redis_prefix.0.clone(),
            events_max: settings.redis_events_max.0,
            connection: None,
            checked_at: None,
            loss: None,
        }
    }

    /// Runs `action` with the connection, and the start of a room's keys.
    fn with<T>(
        &mut self,
        room: RoomName,
        action: impl FnOnce(&mut Connection, &str) -> Result<T, SinkError>,
    ) -> Result<T, SinkError> {
        let connection = self.connection.as_mut().ok_or("the connection is closed")?;
        let result = action(connection, &format!("{}:{room}", self.prefix));
        if let Err(error) = &result {
            self.checked_at = None;
            // Late replies would be taken for those of the next commands.
            if error
                .downcast_ref()
                .is_some_and(redis::RedisError::is_io_error)
            {
                self.connection = None;
                self.loss = Some(error.to_string());
            }
        }
        result
    }
}

impl fmt::Display for RedisSink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Redis at {:?}", self.url)
    }
}

impl Sink for RedisSink {
    fn kind(&self) -> &'static str {
        "redis"
    }

    fn is_shared(&self) -> bool {
        true
    }

    fn check(&mut self) -> Result<(), SinkError> {
        if let Some(loss) = self.loss.take() {
            return Err(loss.into());
        }
        if self
            .checked_at
            .is_some_and(|at| at.elapsed() < PING_INTERVAL)
        {
            return Ok(());
        }
        self.checked_at = None;
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => {
                let connection = self
                    .url
                    .client
                    .get_connection_with_timeout(CONNECT_TIMEOUT)?;
                connection.set_read_timeout(Some(TIMEOUT))?;
                connection.set_write_timeout(Some(TIMEOUT))?;
                connection
            }
        };
        // Unlike PING, this also ends the watch of a write that has failed.
        cmd("UNWATCH").exec(&mut connection)?;
        // After a failover, the former primary keeps its connections and refuses only writes. This
        // write changes nothing, and its failure makes the next check look the address up again.
        cmd("DEL")
            .arg(format!("{}:probe", self.prefix))
            .exec(&mut connection)?;
        (self.connection, self.checked_at) = (Some(connection), Some(Instant::now()));
        Ok(())
    }

    fn cursor(&mut self, room: RoomName) -> Result<Option<Cursor>, SinkError> {
        self.with(room, |connection, key| {
            let text: Option<String> = cmd("GET").arg(format!("{key}:cursor")).query(connection)?;
            let cursor = text.map(|text| text.parse()).transpose();
            Ok(cursor.map_err(|error| format!("{error}: delete the key {key}:cursor"))?)
        })
    }

    fn write(
        &mut self,
        room: RoomName,
        expected: Option<Cursor>,
        batch: &Batch,
        world: &World,
    ) -> Result<bool, SinkError> {
        let (rooms_key, events_max) = (format!("{}:rooms", self.prefix), self.events_max);
        self.with(room, |connection, key| {
            let (cursor_key, events_key) = (format!("{key}:cursor"), format!("{key}:events"));
            let (stored,): (Option<String>,) = redis::pipe()
                .cmd("WATCH")
                .arg(&cursor_key)
                .ignore()
                .cmd("GET")
                .arg(&cursor_key)
                .query(connection)?;
            let is_expected = stored.map(|text| text.parse::<Cursor>()) == expected.map(Ok);
            let Some(cursor) = batch.cursor.filter(|_| is_expected) else {
                cmd("UNWATCH").exec(connection)?;
                return Ok(false);
            };

            let mut commands = redis::pipe();
            commands.atomic();
            for event in &batch.events {
                commands.cmd("XADD").arg((
                    &events_key,
                    "MAXLEN",
                    "~",
                    events_max,
                    "*",
                    "event",
                    event,
                ));
            }
            commands.cmd("SET").arg((&cursor_key, cursor.to_string()));
            if batch.snapshot.is_some() || cursor.is_closed {
                delete_state(connection, &mut commands, key)?;
            }
            if cursor.is_closed {
                commands.cmd("SREM").arg((&rooms_key, room.to_string()));
                commands
                    .cmd("EXPIRE")
                    .arg((&events_key, CLOSED_ROOM_SECONDS));
                commands
                    .cmd("EXPIRE")
                    .arg((&cursor_key, CLOSED_ROOM_SECONDS));
            } else if batch.snapshot.is_some() {
                commands.cmd("SADD").arg((&rooms_key, room.to_string()));
                commands.cmd("PERSIST").arg(&events_key);
                store_players(&mut commands, key, world)?;
                store_nodes(&mut commands, key, world, world.nodes().map(Node::id))?;
            } else {
                if batch.touched.has_players {
                    store_players(&mut commands, key, world)?;
                }
                store_nodes(
                    &mut commands,
                    key,
                    world,
                    batch.touched.nodes.iter().copied(),
                )?;
            }
            let replies: Option<Vec<redis::Value>> = commands.query(connection)?;
            Ok(replies.is_some())
        })
    }
}

/// Adds the commands that delete a room's stored nodes and players.
fn delete_state(
    connection: &mut Connection,
    commands: &mut Pipeline,
    key: &str,
) -> Result<(), SinkError> {
    let nodes: Vec<String> = cmd("SMEMBERS")
        .arg(format!("{key}:nodes"))
        .query(connection)?;
    for id in nodes {
        commands.cmd("DEL").arg(format!("{key}:node:{id}"));
    }
    commands
        .cmd("DEL")
        .arg((format!("{key}:nodes"), format!("{key}:players")));
    Ok(())
}

fn store_players(commands: &mut Pipeline, key: &str, world: &World) -> Result<(), SinkError> {
    let key = format!("{key}:players");
    commands.cmd("DEL").arg(&key);
    for (id, player) in world.players() {
        commands.cmd("HSET").arg((
            &key,
            id.0,
            serde_json::to_string(&json::player(player.entry(id)))?,
        ));
    }
    Ok(())
}

/// Replaces the hashes of these nodes, and deletes those of nodes that are gone.
fn store_nodes(
    commands: &mut Pipeline,
    key: &str,
    world: &World,
    nodes: impl Iterator<Item = NodeId>,
) -> Result<(), SinkError> {
    let nodes_key = format!("{key}:nodes");
    for id in nodes {
        let hex = Hex(id.0).to_string();
        let node_key = format!("{key}:node:{hex}");
        commands.cmd("DEL").arg(&node_key);
        let Some(node) = world.node(id) else {
            commands.cmd("SREM").arg((&nodes_key, hex));
            continue;
        };
        commands.cmd("SADD").arg((&nodes_key, hex));
        let parent = json::parent(node.parent())
            .map(|parent| parent.to_string())
            .unwrap_or_default();
        commands.cmd("HSET").arg((
            &node_key,
            "path",
            json::path(world, id),
            "name",
            node.name(),
            "parent",
            parent,
            "owner",
            node.owner().0,
        ));
        for property in node.properties() {
            commands.arg((
                format!("property:{}", json::property_name(property)),
                serde_json::to_string(&json::value(property.value()))?,
            ));
        }
    }
    Ok(())
}
