//! The messages between the coordinator and a participant, each in bincode behind its length. Times
//! are local to the participant.

use std::{
    io::{self, BufReader, ErrorKind, Read, Write},
    net::{IpAddr, TcpStream},
    time::Duration,
};

use bincode::config::{self, Config};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use synced_protocol::time::Micros;

/// Far above any turn's packets. It keeps a stray connection from exhausting the memory.
const MESSAGE_BYTES_MAX: usize = 1 << 28;
const LENGTH_BYTES: usize = size_of::<u32>();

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
        let mut frame = vec![0; LENGTH_BYTES];
        let length = bincode::serde::encode_into_std_write(message, &mut frame, encoding());
        let length = u32::try_from(length.map_err(io::Error::other)?).map_err(io::Error::other)?;
        frame[..LENGTH_BYTES].copy_from_slice(&length.to_le_bytes());
        self.0.get_ref().write_all(&frame)
    }

    pub(super) fn receive<T: DeserializeOwned>(&mut self) -> io::Result<T> {
        let mut length = [0; LENGTH_BYTES];
        self.0.read_exact(&mut length)?;
        let length = u32::from_le_bytes(length) as usize;
        if length > MESSAGE_BYTES_MAX {
            return Err(ErrorKind::InvalidData.into());
        }
        let mut frame = vec![0; length];
        self.0.read_exact(&mut frame)?;
        let decoded = bincode::serde::decode_from_slice(&frame, encoding());
        Ok(decoded.map_err(io::Error::other)?.0)
    }
}

fn encoding() -> impl Config {
    config::standard().with_limit::<MESSAGE_BYTES_MAX>()
}
