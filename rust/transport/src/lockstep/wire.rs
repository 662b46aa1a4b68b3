//! The messages between the coordinator and a participant, as lines of JSON. Times are local to the
//! participant.

use std::{
    io::{self, BufRead, BufReader, Read, Write},
    net::{IpAddr, TcpStream},
    time::Duration,
};

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use synced_protocol::time::Micros;

/// Far above any turn's packets. It keeps a stray connection from exhausting the memory.
const MESSAGE_BYTES_MAX: u64 = 1 << 28;

/// A UDP packet. All processes are on one machine, so a port alone decides who gets it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Packet {
    /// The address that the sender has used, which the receiver sees as the source.
    pub ip: IpAddr,
    pub from: u16,
    pub to: u16,
    pub bytes: Vec<u8>,
}

/// Something that a participant has done during its turn.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Action {
    Send(Micros, Packet),
    Close(u16),
    Mail(String),
}

/// What a participant needs before it can go on.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) enum Need {
    /// This port, or any for zero. The answer is an `Option<u16>`.
    Port(u16),
    /// A [`Turn`] at `until`, or earlier if something arrives and the participant is awake.
    Turn { until: Micros, is_asleep: bool },
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Report {
    pub actions: Vec<Action>,
    pub need: Need,
    /// How many frames the participant has finished.
    pub frames: u64,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Turn {
    pub now: Micros,
    pub packets: Vec<Packet>,
    pub mail: Vec<String>,
}

/// One end of the connection.
#[derive(Debug)]
pub(super) struct Wire(BufReader<TcpStream>);

impl Wire {
    /// `patience` is the timeout for receiving.
    pub(super) fn new(stream: TcpStream, patience: Option<Duration>) -> io::Result<Self> {
        stream.set_nonblocking(false)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(patience)?;
        Ok(Self(BufReader::new(stream)))
    }

    pub(super) fn send(&mut self, message: &impl Serialize) -> io::Result<()> {
        let mut line = serde_json::to_vec(message)?;
        line.push(b'\n');
        self.0.get_ref().write_all(&line)
    }

    pub(super) fn receive<T: DeserializeOwned>(&mut self) -> io::Result<T> {
        let mut line = Vec::new();
        (&mut self.0)
            .take(MESSAGE_BYTES_MAX)
            .read_until(b'\n', &mut line)?;
        Ok(serde_json::from_slice(&line)?)
    }
}
