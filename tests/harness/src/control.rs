//! The connection through which a test controls a Godot player.
//!
//! The player connects to a local TCP port, or in lockstep uses the coordinator's mail. A request
//! is one line of JSON that contains GDScript. The response is one line of JSON: `{"value": ...}`
//! or `{"error": "..."}`.

use std::{
    io::{self, BufRead, BufReader, Write},
    net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream},
    thread,
    time::{Duration, Instant},
};

use serde_json::{Value, json};
use synced_transport::lockstep::Seat;

use crate::{Failure, Outcome, lockstep, process::Process};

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
    line: Line,
    /// The timeout for the response to the last request.
    time_max: Duration,
}

#[derive(Debug)]
enum Line {
    Tcp(BufReader<TcpStream>),
    Mail(Seat),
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
        Ok(Self::over(Line::Tcp(BufReader::new(stream))))
    }

    /// Returns the connection to a player in lockstep.
    #[must_use]
    pub const fn by_mail(seat: Seat) -> Self {
        Self::over(Line::Mail(seat))
    }

    const fn over(line: Line) -> Self {
        let time_max = ANSWER_TIME_MAX;
        Self { line, time_max }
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
        self.time_max = time_max + ANSWER_TIME_MAX;
        let line = json!(
            {
                "verb": name,
                "script": script,
                "msec": u64::try_from(time_max.as_millis()).unwrap_or(u64::MAX),
            }
        );
        match &self.line {
            Line::Tcp(stream) => stream.get_ref().write_all(format!("{line}\n").as_bytes()),
            Line::Mail(seat) => lockstep::coordinator(|run| run.send_mail(*seat, line.to_string()))
                .ok_or_else(|| io::Error::other("the lockstep belongs to another thread")),
        }
    }

    /// Waits for the response to the last request: a value, or the player's error.
    ///
    /// # Errors
    /// Fails if the connection is closed or the player does not respond in time.
    pub fn receive(&mut self) -> io::Result<Result<Value, String>> {
        let line = self.read_line()?;
        let mut answer: Value = serde_json::from_str(&line)
            .map_err(|error| io::Error::other(format!("{error} in {line}")))?;
        Ok(match answer.get("error") {
            Some(error) => Err(error.as_str().unwrap_or_default().to_owned()),
            None => Ok(answer["value"].take()),
        })
    }

    fn read_line(&mut self) -> io::Result<String> {
        match &mut self.line {
            Line::Tcp(stream) => {
                stream.get_ref().set_read_timeout(Some(self.time_max))?;
                let line = stream.lines().next();
                line.unwrap_or_else(|| Err(io::ErrorKind::UnexpectedEof.into()))
            }
            Line::Mail(seat) => {
                let found = lockstep::run_until(self.time_max, |run| match run.take_mail(*seat) {
                    Some(line) => Some(Ok(line)),
                    None => run.has_left(*seat).then(|| {
                        let frame = run.frames(*seat);
                        Err(io::Error::other(format!("it has ended in frame {frame}")))
                    }),
                });
                let found = found.map_err(io::Error::other)?;
                found.unwrap_or_else(|| Err(io::ErrorKind::TimedOut.into()))
            }
        }
    }
}
