//! A real Redis server, and what an export has stored in it.

use std::{
    collections::{BTreeMap, HashMap},
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use redis::{Commands, Connection, RedisResult};
use serde_json::{Map, Value, json};
use synced_harness::{Failure, Outcome, ports, process::Process, setup};

const START_TIME_MAX: Duration = Duration::from_secs(60);

/// A Redis with an append-only file, which can be killed and run again on the same port.
#[derive(Debug)]
pub struct Redis {
    program: PathBuf,
    folder: PathBuf,
    /// An address of its own in 127.0.0.0/8, so that no other test takes the port while Redis is
    /// down.
    host: String,
    port: u16,
    starts: u32,
    process: Option<Process>,
}

impl Redis {
    /// Starts Redis with its files in `folder`.
    ///
    /// # Errors
    /// Fails if Redis cannot be installed or does not start.
    pub fn start(folder: &Path) -> Outcome<Self> {
        let [low, high, ..] = std::process::id().to_le_bytes();
        let mut redis = Self {
            program: setup::path("redis")?,
            folder: folder.to_owned(),
            host: format!("127.63.{high}.{low}"),
            port: ports::free_tcp_port()?,
            starts: 0,
            process: None,
        };
        redis.restart()?;
        Ok(redis)
    }

    /// Kills Redis if it runs, and starts it with the data that it has written.
    ///
    /// # Errors
    /// Fails if Redis does not start.
    pub fn restart(&mut self) -> Outcome {
        self.process = None;
        self.starts += 1;
        let mut command = Command::new(&self.program);
        command
            .args([
                "--bind",
                &self.host,
                "--port",
                &self.port.to_string(),
                "--appendonly",
                "yes",
                "--protected-mode",
                "no",
                "--dir",
            ])
            .arg(&self.folder);
        let log = self.folder.join(format!("redis-{}.log", self.starts));
        let process = self
            .process
            .insert(Process::spawn("redis-server", &mut command, &log)?);
        process.wait_for_line("it was ready", START_TIME_MAX, |line| {
            line.contains("Ready to accept connections").then_some(())
        })
    }

    /// Returns the process, to kill or freeze it.
    ///
    /// # Errors
    /// Fails if the last start has failed.
    pub fn process(&mut self) -> Outcome<&mut Process> {
        self.process
            .as_mut()
            .ok_or_else(|| Failure::new("Redis has not started"))
    }

    /// Makes this Redis a replica of another, or with `None` a primary.
    ///
    /// # Errors
    /// Fails if a Redis does not answer.
    pub fn follow(&self, primary: Option<&Self>) -> Outcome {
        let address = match primary {
            Some(primary) => {
                primary.configure("repl-diskless-sync-delay", 0)?;
                [primary.host.clone(), primary.port.to_string()]
            }
            None => ["NO", "ONE"].map(str::to_owned),
        };
        self.with(|redis| redis::cmd("REPLICAOF").arg(&address).exec(redis))
    }

    /// Takes the address of another Redis, which keeps its connections and gets a new address.
    ///
    /// # Errors
    /// Fails if a Redis does not answer.
    pub fn take_address(&mut self, other: &mut Self) -> Outcome {
        let ports = [ports::free_tcp_port()?, other.port];
        for (redis, port) in [other, self].into_iter().zip(ports) {
            redis.configure("port", port)?;
            redis.port = port;
        }
        Ok(())
    }

    fn configure(&self, name: &str, value: u16) -> Outcome {
        self.with(|redis| redis::cmd("CONFIG").arg(("SET", name, value)).exec(redis))
    }

    /// Returns the URL for `--export-redis`.
    #[must_use]
    pub fn url(&self) -> String {
        format!("redis://{}:{}", self.host, self.port)
    }

    /// Returns a Python that has the package `redis`.
    #[must_use]
    pub fn python(&self) -> PathBuf {
        self.program.with_file_name("python3")
    }

    /// Runs commands on a new connection.
    ///
    /// # Errors
    /// Returns the error of the connection or of a command.
    pub fn with<T>(&self, commands: impl FnOnce(&mut Connection) -> RedisResult<T>) -> Outcome<T> {
        let result = redis::Client::open(self.url())
            .and_then(|client| commands(&mut client.get_connection()?));
        result.map_err(|error| Failure::new(format!("Redis: {error}")))
    }

    /// Returns the stream of a room.
    ///
    /// # Errors
    /// Fails if Redis does not answer.
    pub fn events(&self, room: &str) -> Outcome<Vec<Value>> {
        let entries: Vec<(String, HashMap<String, String>)> = self.with(|redis| {
            redis::cmd("XRANGE")
                .arg((format!("synced:{room}:events"), "-", "+"))
                .query(redis)
        })?;
        Ok(entries
            .iter()
            .map(|(_, fields)| parse(&fields["event"]))
            .collect())
    }

    /// Returns the hashes of a room as `players` and `nodes`, in the form of the API's state.
    ///
    /// # Errors
    /// Fails if Redis does not answer.
    pub fn read_model(&self, room: &str) -> Outcome<Value> {
        self.with(|redis| {
            let players: BTreeMap<u32, String> = redis.hgetall(format!("synced:{room}:players"))?;
            // The keys are listed instead of the set's members, so that a leftover hash shows.
            let mut keys: Vec<String> = redis.keys(format!("synced:{room}:node:*"))?;
            keys.sort();
            let mut nodes = Vec::new();
            for key in keys {
                let id = key.rsplit(':').next().unwrap_or_default();
                let is_listed: bool = redis.sismember(format!("synced:{room}:nodes"), id)?;
                let hash: HashMap<String, String> = redis.hgetall(&key)?;
                let properties = hash.iter().filter_map(|(field, text)| {
                    Some((field.strip_prefix("property:")?.to_owned(), parse(text)))
                });
                nodes.push(json!({
                    "id": is_listed.then_some(id),
                    "parent": hash.get("parent").filter(|parent| !parent.is_empty()),
                    "path": hash.get("path"),
                    "name": hash.get("name"),
                    "owner": hash.get("owner").map(|owner| parse(owner)),
                    "properties": properties.collect::<Map<_, _>>(),
                }));
            }
            Ok(json!(
                {
                    "players": players.values().map(|text| parse(text)).collect::<Value>(),
                    "nodes": nodes,
                }
            ))
        })
    }
}

fn parse(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|error| format!("{error}: {text}").into())
}
