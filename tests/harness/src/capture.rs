//! Captures the packets of one UDP port with a packet socket.

use std::{
    io::{self, Read},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

use socket2::{Domain, Protocol, Socket, Type};

use crate::{Failure, Outcome};

/// The EtherType of IPv4. A packet socket for it sees each packet once, on arrival.
const ETHERTYPE_IPV4: u16 = 0x0800;
const ETHERNET_HEADER_BYTES: usize = 14;
const IP_PROTOCOL_UDP: u8 = 17;
const UDP_HEADER_BYTES: usize = 8;
const IP_DONT_FRAGMENT: u16 = 0x4000;
/// The bits of the IP header that mark a fragment: the More Fragments flag and the offset.
const IP_FRAGMENT: u16 = 0x3fff;
/// The largest packet that the kernel can deliver.
const PACKET_BYTES_MAX: usize = 128 * 1024;
const BUFFER_BYTES: usize = 16 * 1024 * 1024;
const POLL: Duration = Duration::from_millis(50);

/// A captured UDP packet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CapturedPacket {
    /// The source port.
    pub from: u16,
    /// The destination port.
    pub to: u16,
    /// The payload size, without IP and UDP headers.
    pub payload_bytes: usize,
    /// Whether the packet is an IP fragment.
    pub is_fragment: bool,
    /// Whether the Don't Fragment flag is missing.
    pub may_be_fragmented: bool,
}

/// A running packet capture.
#[derive(Debug)]
pub struct PacketCapture {
    stop: Arc<AtomicBool>,
    thread: JoinHandle<Vec<CapturedPacket>>,
}

impl PacketCapture {
    /// Starts capturing. The capture is active when this returns.
    ///
    /// # Errors
    /// Fails if a packet socket cannot be opened, which requires `CAP_NET_RAW`.
    pub fn begin() -> Outcome<Self> {
        Self::start().map_err(Failure::of("cannot capture packets (needs CAP_NET_RAW)"))
    }

    fn start() -> io::Result<Self> {
        let protocol = Protocol::from(i32::from(ETHERTYPE_IPV4.to_be()));
        let socket = Socket::new(Domain::PACKET, Type::RAW, Some(protocol))?;
        socket.set_read_timeout(Some(POLL))?;
        // The kernel may grant a smaller buffer. Packets are lost only if the reader falls behind
        // by a full buffer.
        socket.set_recv_buffer_size(BUFFER_BYTES)?;
        let stop = Arc::<AtomicBool>::default();
        let thread = thread::spawn({
            let stop = stop.clone();
            move || collect(&socket, &stop)
        });
        Ok(Self { stop, thread })
    }

    /// Stops capturing and returns the packets to and from `port`.
    #[must_use]
    pub fn end(self, port: u16) -> Vec<CapturedPacket> {
        self.stop.store(true, Ordering::Relaxed);
        let packets = self.thread.join().unwrap_or_default();
        packets
            .into_iter()
            .filter(|packet| packet.from == port || packet.to == port)
            .collect()
    }
}

fn collect(mut socket: &Socket, stop: &AtomicBool) -> Vec<CapturedPacket> {
    let mut packets = Vec::new();
    let mut buffer = vec![0; PACKET_BYTES_MAX];
    while !stop.load(Ordering::Relaxed) {
        if let Ok(length) = socket.read(&mut buffer) {
            packets.extend(udp(&buffer[..length]));
        }
    }
    packets
}

/// Parses the UDP packet in an Ethernet frame. Fragments after the first have no UDP header, so
/// their ports are meaningless.
fn udp(frame: &[u8]) -> Option<CapturedPacket> {
    let ip = frame.get(ETHERNET_HEADER_BYTES..)?;
    let u16_at = |at: usize| Some(u16::from_be_bytes([*ip.get(at)?, *ip.get(at + 1)?]));
    if ip.first()? >> 4 != 4 || *ip.get(9)? != IP_PROTOCOL_UDP {
        return None;
    }
    let header_bytes = usize::from(ip[0] & 0x0f) * 4;
    let flags = u16_at(6)?;
    Some(CapturedPacket {
        from: u16_at(header_bytes)?,
        to: u16_at(header_bytes + 2)?,
        payload_bytes: usize::from(u16_at(2)?).checked_sub(header_bytes + UDP_HEADER_BYTES)?,
        is_fragment: flags & IP_FRAGMENT != 0,
        may_be_fragmented: flags & IP_DONT_FRAGMENT == 0,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_packet_is_read_from_its_frame() {
        let mut frame = vec![0; ETHERNET_HEADER_BYTES];
        frame.extend([
            0x45, 0, 0, 31, 0, 1, 0x40, 0, 64, 17, 0, 0, 127, 0, 0, 1, 127, 0, 0, 1,
        ]);
        frame.extend([0x13, 0x06, 0x20, 0x00, 0, 11, 0, 0, b'a', b'b', b'c']);
        let packet = CapturedPacket {
            from: 4_870,
            to: 8_192,
            payload_bytes: 3,
            is_fragment: false,
            may_be_fragmented: false,
        };
        assert_eq!(udp(&frame), Some(packet));
        frame[ETHERNET_HEADER_BYTES + 6] = 0x20;
        assert_eq!(
            udp(&frame),
            Some(CapturedPacket {
                is_fragment: true,
                may_be_fragmented: true,
                ..packet
            })
        );
        assert_eq!(udp(&frame[..30]), None);
    }
}
