//! Sends to many addresses with one system call of Linux.
//!
//! The safe wrappers of nix and rustix cannot give each message its own segment size and source.
#![expect(unsafe_code, reason = "the system call takes pointers")]

use std::{
    io, mem,
    net::{IpAddr, UdpSocket},
    os::fd::AsRawFd,
};

use nix::{
    libc::{self, c_int},
    sys::socket::{SockaddrLike, SockaddrStorage},
};
use quinn::udp::Transmit;
use smallvec::SmallVec;

use super::udp::TRANSMITS_MAX;

/// What the header of one message points to.
struct Message {
    address: SockaddrStorage,
    contents: libc::iovec,
    control: Control,
}

/// Control messages in the layout of cmsg(3). The bytes hold the three that a transmit can need.
#[repr(C)]
struct Control {
    length: usize,
    bytes: [u8; 88],
}

impl Control {
    fn of(transmit: &Transmit<'_>) -> Self {
        let mut control = Self {
            length: 0,
            bytes: [0; _],
        };
        if let Some(ecn) = transmit.ecn {
            let (level, kind) = match transmit.destination.ip().to_canonical() {
                IpAddr::V4(_) => (libc::IPPROTO_IP, libc::IP_TOS),
                IpAddr::V6(_) => (libc::IPPROTO_IPV6, libc::IPV6_TCLASS),
            };
            control.push(level, kind, &[&(ecn as c_int).to_ne_bytes()]);
        }
        if let Some(size) = transmit.segment_size {
            control.push(
                libc::SOL_UDP,
                libc::UDP_SEGMENT,
                &[&(size as u16).to_ne_bytes()],
            );
        }
        // The fields are those of `in_pktinfo` and `in6_pktinfo`. Zero selects any interface.
        match transmit.src_ip {
            Some(IpAddr::V4(ip)) => control.push(
                libc::IPPROTO_IP,
                libc::IP_PKTINFO,
                &[&[0; 4], &ip.octets(), &[0; 4]],
            ),
            Some(IpAddr::V6(ip)) => control.push(
                libc::IPPROTO_IPV6,
                libc::IPV6_PKTINFO,
                &[&ip.octets(), &[0; 4]],
            ),
            None => {}
        }
        control
    }

    fn push(&mut self, level: c_int, kind: c_int, fields: &[&[u8]]) {
        let data_bytes: usize = fields.iter().map(|field| field.len()).sum();
        let length = (size_of::<libc::cmsghdr>() + data_bytes).to_ne_bytes();
        for field in [&length[..], &level.to_ne_bytes(), &kind.to_ne_bytes()]
            .iter()
            .chain(fields)
        {
            self.bytes[self.length..][..field.len()].copy_from_slice(field);
            self.length += field.len();
        }
        self.length = self.length.next_multiple_of(size_of::<usize>());
    }
}

/// Sends the first transmits, and returns how many. An error concerns the first one.
pub(super) fn sendmmsg(socket: &UdpSocket, transmits: &[Transmit<'_>]) -> io::Result<usize> {
    let mut messages = SmallVec::<_, TRANSMITS_MAX>::new();
    messages.extend(
        transmits
            .iter()
            .take(TRANSMITS_MAX)
            .map(|transmit| Message {
                address: transmit.destination.into(),
                contents: libc::iovec {
                    iov_base: transmit.contents.as_ptr().cast_mut().cast(),
                    iov_len: transmit.contents.len(),
                },
                control: Control::of(transmit),
            }),
    );
    let mut headers = SmallVec::<libc::mmsghdr, TRANSMITS_MAX>::new();
    // SAFETY: A header consists of integers and pointers, for which zero is valid.
    headers.resize(messages.len(), unsafe { mem::zeroed() });
    for (header, message) in headers.iter_mut().zip(&mut messages) {
        let header = &mut header.msg_hdr;
        header.msg_name = message.address.as_ptr().cast_mut().cast();
        header.msg_namelen = message.address.len();
        (header.msg_iov, header.msg_iovlen) = (&raw mut message.contents, 1);
        header.msg_control = message.control.bytes.as_mut_ptr().cast();
        header.msg_controllen = message.control.length as _;
    }
    let count = headers.len() as _;
    // SAFETY: All `count` headers point into `messages` and `transmits`, which outlive the
    // call, with their true lengths. The system writes only to the headers.
    let sent = unsafe { libc::sendmmsg(socket.as_raw_fd(), headers.as_mut_ptr(), count, 0) };
    usize::try_from(sent).map_err(|_| io::Error::last_os_error())
}
