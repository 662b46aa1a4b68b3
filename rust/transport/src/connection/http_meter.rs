//! Charges each site for the time that QUIC spends on its connections for HTTP/3.

use std::{
    future::poll_fn,
    io,
    net::{IpAddr, SocketAddr, UdpSocket},
    pin::Pin,
    sync::Arc,
    time::Instant,
};

use quinn::{AsyncTimer, AsyncUdpSocket, Runtime, TokioRuntime};

use super::accept::Senders;
use crate::{
    limits::SITE_PORT_WORK,
    work::{WorkMeter, meter::measure},
};

tokio::task_local! {
    /// The client of a handshake's task, from which quinn spawns the task of the connection.
    pub(super) static CLIENT: IpAddr;
}

/// A runtime for quinn that measures the task of each connection. A paused task would queue packets
/// without limit, so the socket drops those of a site in debt instead.
#[derive(Debug)]
pub(super) struct HttpMeter {
    work: Arc<WorkMeter>,
    senders: Senders,
}

impl HttpMeter {
    pub(super) fn new(senders: Senders) -> Arc<Self> {
        let work = WorkMeter::new(SITE_PORT_WORK);
        Arc::new(Self { work, senders })
    }

    /// The members of a cluster are never in debt.
    pub(super) fn is_in_debt(&self, sender: SocketAddr) -> bool {
        let client = self.senders.client(sender);
        self.work.account(client).in_debt_until().is_some()
            && !self.senders.members.contains(client)
    }
}

impl Runtime for HttpMeter {
    fn spawn(&self, mut task: Pin<Box<dyn Future<Output = ()> + Send>>) {
        let Ok(account) = CLIENT.try_with(|client| self.work.account(*client)) else {
            return TokioRuntime.spawn(task);
        };
        tokio::spawn(poll_fn(move |cx| {
            let (poll, spent) = measure(|| task.as_mut().poll(cx));
            account.charge(spent);
            poll
        }));
    }

    fn new_timer(&self, at: Instant) -> Pin<Box<dyn AsyncTimer>> {
        TokioRuntime.new_timer(at)
    }

    fn wrap_udp_socket(&self, socket: UdpSocket) -> io::Result<Arc<dyn AsyncUdpSocket>> {
        TokioRuntime.wrap_udp_socket(socket)
    }
}

#[cfg(test)]
mod tests {
    use synced_protocol::id::ServerId;
    use tokio::task;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_busy_connection_for_http_puts_only_its_own_site_in_debt() {
        let meter = HttpMeter::new(Senders::default());
        let [busy, other] = [1, 2].map(|host| SocketAddr::from(([192, 0, 2, host], 1)));
        let connection = async {
            loop {
                std::hint::black_box((0..10_000_u64).map(std::hint::black_box).sum::<u64>());
                task::yield_now().await;
            }
        };
        CLIENT.sync_scope(busy.ip(), || meter.spawn(Box::pin(connection)));
        for _ in (0..100_000).take_while(|_| !meter.is_in_debt(busy)) {
            task::yield_now().await;
        }
        assert!(meter.is_in_debt(busy) && !meter.is_in_debt(other));
        let members = &meter.senders.members;
        members.set_listed(ServerId(1), vec![busy.ip()]);
        assert!(!meter.is_in_debt(busy));
    }
}
