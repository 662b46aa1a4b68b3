//! The result of a run over QUIC.

use std::{
    fmt, fs,
    io::{self, Write as _},
    path,
};

use synced_protocol::{id::mix, time::Micros};

use super::network::SentPacket;
use crate::checker::Violation;

/// The report of a run over QUIC.
#[derive(Debug)]
pub struct QuicReport {
    /// All sent packets.
    pub packets: Vec<SentPacket>,
    /// Number of committed entries.
    pub entries: u64,
    /// Number of resolved proposals.
    pub resolved: u64,
    /// The leader that was killed, and the one that was isolated.
    pub leaders: [Option<u16>; 2],
    /// Virtual time at the end.
    pub time: Micros,
    /// The violated invariant, if any.
    pub violation: Option<Violation>,
}

impl QuicReport {
    /// Writes a line for each packet: microseconds, sender, receiver, bytes.
    ///
    /// # Errors
    /// Returns an error if the file cannot be written.
    pub fn write_packets(&self, file: &path::Path) -> io::Result<()> {
        let mut writer = io::BufWriter::new(fs::File::create(file)?);
        for packet in &self.packets {
            let SentPacket {
                at,
                from,
                to,
                bytes,
            } = packet;
            writeln!(writer, "{} {from} {to} {bytes}", at.0)?;
        }
        writer.flush()
    }

    /// Returns a hash of the time, path and size of all packets, which is equal for identical runs.
    #[must_use]
    pub fn hash(&self) -> u64 {
        self.packets.iter().fold(0, |hash, packet| {
            let path = packet.path_hash(0);
            mix(mix(hash ^ packet.at.0) ^ path ^ packet.bytes as u64)
        })
    }
}

impl fmt::Display for QuicReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (packets, hash) = (self.packets.len(), self.hash());
        let [killed, cut_off] = self.leaders.map(Option::unwrap_or_default);
        write!(
            f,
            "hash {hash:016x}, {packets} packets, {} entries, {} proposals decided, leader \
             {killed} was killed, leader {cut_off} was isolated",
            self.entries, self.resolved
        )?;
        match &self.violation {
            Some(violation) => write!(f, "; {violation}"),
            None => Ok(()),
        }
    }
}
