//! The TCP connection through which a test controls a Godot player.
//!
//! The player connects to a local port. A request is one line of JSON that contains GDScript. The
//! response is one line of JSON: `{"value": ...}` or `{"error": "..."}`.

use std::{
    io::{self, BufRead, BufReader, Write},
    net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream},
    thread,
    time::{Duration, Instant},
};

use serde_json::{Value, json};

use crate::{Failure, Outcome, process::Process};

/// The timeout for a response, in addition to the time that the request itself may take. Allows
/// for a busy machine.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(10);

/// How a player executes a piece of GDScript.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ScriptRequest {
    /// Runs statements, which may await.
    Run,
    /// Returns the value of an expression.
    Get,
    /// Evaluates an expression once per frame until it is true.
    Until {
        /// The timeout.
        time_max: Duration,
    },
}

/// Listens for a player's control connection.
#[derive(Debug)]
pub struct ControlListener(TcpListener);

/// The test's end of a control connection.
#[derive(Debug)]
pub struct ControlConnection {
    requests: TcpStream,
    answers: BufReader<TcpStream>,
}

impl ControlListener {
    /// Listens on a free port of this address.
    ///
    /// # Errors
    /// Fails if no port can be bound.
    pub fn bind(ip: Ipv4Addr) -> Outcome<Self> {
        let bound = TcpListener::bind((ip, 0)).and_then(|listener| {
            listener.set_nonblocking(true)?;
            Ok(listener)
        });
        bound
            .map(Self)
            .map_err(Failure::of("cannot bind the control port"))
    }

    /// Returns the address that the listener is bound to.
    ///
    /// # Errors
    /// Fails if the socket's address cannot be read.
    pub fn address(&self) -> Outcome<SocketAddr> {
        self.0
            .local_addr()
            .map_err(Failure::of("cannot read the control port"))
    }

    /// Waits until the player connects.
    ///
    /// # Errors
    /// Fails on timeout or if the player exits first.
    pub fn accept(self, player: &mut Process, time_max: Duration) -> Outcome<ControlConnection> {
        let deadline = Instant::now() + time_max;
        loop {
            match self.0.accept() {
                Ok((stream, _)) => {
                    return ControlConnection::new(stream)
                        .map_err(Failure::of("a player's control"));
                }
                Err(error) if error.kind() != io::ErrorKind::WouldBlock => {
                    return Err(player.failure(&format!("control connection failed: {error}")));
                }
                Err(_) => {}
            }
            if let Some(status) = player.try_wait()? {
                return Err(player.failure(&format!(
                    "exited ({status}) before it opened the control connection"
                )));
            }
            if Instant::now() > deadline {
                return Err(player.failure(&format!(
                    "did not open the control connection within {} s",
                    time_max.as_secs()
                )));
            }
            thread::sleep(POLL);
        }
    }
}

impl ControlConnection {
    fn new(stream: TcpStream) -> io::Result<Self> {
        stream.set_nonblocking(false)?;
        stream.set_nodelay(true)?;
        Ok(Self {
            answers: BufReader::new(stream.try_clone()?),
            requests: stream,
        })
    }

    /// Sends a request. Call [`receive`](Self::receive) before sending the next one.
    ///
    /// # Errors
    /// Fails if the connection is closed.
    pub fn send(&mut self, request: ScriptRequest, script: &str) -> io::Result<()> {
        let (name, time_max) = match request {
            ScriptRequest::Run => ("run", Duration::ZERO),
            ScriptRequest::Get => ("get", Duration::ZERO),
            ScriptRequest::Until { time_max } => ("until", time_max),
        };
        self.requests
            .set_read_timeout(Some(time_max + ANSWER_TIME_MAX))?;
        let line = json!(
            {
                "verb": name,
                "script": script,
                "msec": u64::try_from(time_max.as_millis()).unwrap_or(u64::MAX),
            }
        );
        self.requests.write_all(format!("{line}\n").as_bytes())
    }

    /// Waits for the response to the last request: a value, or the player's error.
    ///
    /// # Errors
    /// Fails if the connection is closed or the player does not respond in time.
    pub fn receive(&mut self) -> io::Result<Result<Value, String>> {
        let mut line = String::new();
        if self.answers.read_line(&mut line)? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let mut answer: Value = serde_json::from_str(&line)
            .map_err(|error| io::Error::other(format!("{error} in {line}")))?;
        Ok(match answer.get("error") {
            Some(error) => Err(error.as_str().unwrap_or_default().to_owned()),
            None => Ok(answer["value"].take()),
        })
    }
}
