//! Reads the ICMP errors of a UDP socket on Linux. See `IP_RECVERR` in ip(7).

use std::{
    io::{self, IoSliceMut},
    net::UdpSocket,
    os::fd::AsRawFd,
    sync::Arc,
    time::Duration,
};

use futures_util::{StreamExt, stream};
use nix::{
    errno::Errno,
    sys::socket::{ControlMessageOwned, MsgFlags, SockaddrStorage, recvmsg, setsockopt, sockopt},
};
use tokio::{
    io::{Interest, unix::AsyncFd},
    time::{Instant, sleep},
};

use super::udp::{IcmpErrors, PacketMark};
use crate::limits::ICMP_ERRORS_PER_SECOND;

/// Room for the error and its sender, and for the control messages that quinn has enabled.
const CONTROL_BYTES: usize = 512;
const SECOND: Duration = Duration::from_secs(1);

struct ErrorQueue {
    socket: Arc<AsyncFd<UdpSocket>>,
    control: Vec<u8>,
    /// The number of errors in the second that began at `counted_since`.
    count: usize,
    counted_since: Instant,
}

/// Makes the system queue the socket's errors, and returns them.
pub(super) fn enable(socket: Arc<AsyncFd<UdpSocket>>) -> Option<IcmpErrors> {
    let queue = ErrorQueue {
        socket,
        control: vec![0; CONTROL_BYTES],
        count: 0,
        counted_since: Instant::now(),
    };
    queue.set_enabled(true).then(|| {
        let next = |mut queue: ErrorQueue| async { Some((queue.next().await.ok()?, queue)) };
        stream::unfold(queue, next).fuse().boxed()
    })
}

impl ErrorQueue {
    /// Returns whether the system has accepted the option. Disabling the queue also empties it.
    fn set_enabled(&self, is_enabled: bool) -> bool {
        // A socket for both families needs both options.
        let socket = self.socket.get_ref();
        setsockopt(socket, sockopt::Ipv4RecvErr, &is_enabled).is_ok()
            | setsockopt(socket, sockopt::Ipv6RecvErr, &is_enabled).is_ok()
    }

    async fn next(&mut self) -> io::Result<Option<PacketMark>> {
        // Queued errors use the socket's receive buffer, so a flood would displace real packets.
        if self.count >= ICMP_ERRORS_PER_SECOND {
            self.set_enabled(false);
            sleep(SECOND).await;
            self.set_enabled(true);
        }
        let read = |socket: &UdpSocket| read(socket, &mut self.control);
        let mark = self.socket.async_io(Interest::ERROR, read).await?;
        if self.counted_since.elapsed() >= SECOND {
            (self.count, self.counted_since) = (0, Instant::now());
        }
        self.count += 1;
        Ok(mark)
    }
}

fn read(socket: &UdpSocket, control: &mut [u8]) -> io::Result<Option<PacketMark>> {
    let mut quote = [0; PacketMark::END];
    let mut buffers = [IoSliceMut::new(&mut quote)];
    let flags = MsgFlags::MSG_ERRQUEUE | MsgFlags::MSG_DONTWAIT;
    let message =
        recvmsg::<SockaddrStorage>(socket.as_raw_fd(), &mut buffers, Some(control), flags)?;
    let is_closed_port = message.cmsgs().into_iter().flatten().any(|control| {
        matches!(
            control,
            ControlMessageOwned::Ipv4RecvErr(error, _) | ControlMessageOwned::Ipv6RecvErr(error, _)
                if error.ee_errno == Errno::ECONNREFUSED as u32
        )
    });
    let length = message.bytes.min(PacketMark::END);
    Ok(PacketMark::of(&quote[..length]).filter(|_| is_closed_port))
}
