//! The endpoint's side of a carrier.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::{mpsc, watch};

use super::{
    alias::Aliases,
    message::{Arena, Packet},
};
use crate::error::TransportError;

/// The id of the hosting game among the peers of a carrier.
pub const CARRIER_HOST_ID: i32 = 1;

/// Whether a carrier can deliver messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CarrierStatus {
    /// Not yet. A guest's connection attempt waits.
    Connecting,
    /// It can.
    Connected,
    /// Not any more. A guest's connection attempt fails.
    Disconnected,
}

/// The loss of a peer follows its last packets, which may say why it has left.
#[derive(Debug)]
pub(super) enum Arrival {
    Packet(Packet),
    Lost(i32),
}

/// The way to a [`Carrier`](crate::Carrier), for the configuration of one endpoint.
#[derive(Debug, Clone)]
pub struct CarrierPath {
    unclaimed: Arc<Mutex<Option<Arc<CarrierEnd>>>>,
    status: watch::Receiver<CarrierStatus>,
}

/// What an endpoint's sockets share. Dropping it tells the carrier that the endpoint has ended.
#[derive(Debug)]
pub(crate) struct CarrierEnd {
    pub(super) aliases: Aliases,
    queues: Mutex<Queues>,
    status: watch::Receiver<CarrierStatus>,
}

/// The game's thread never takes the lock of these.
#[derive(Debug)]
pub(super) struct Queues {
    pub(super) arrivals: mpsc::Receiver<Arrival>,
    pub(super) departures: mpsc::Sender<Packet>,
    pub(super) arena: Arena,
    /// The port of a guest's latest socket, which is the only one that receives.
    pub(super) port: u8,
}

impl CarrierPath {
    pub(super) fn new(
        arrivals: mpsc::Receiver<Arrival>,
        departures: mpsc::Sender<Packet>,
        status: watch::Receiver<CarrierStatus>,
    ) -> Self {
        let end = CarrierEnd {
            aliases: Aliases::new(),
            queues: Mutex::new(Queues {
                arrivals,
                departures,
                arena: Arena::default(),
                port: 0,
            }),
            status: status.clone(),
        };
        Self {
            unclaimed: Arc::new(Mutex::new(Some(Arc::new(end)))),
            status,
        }
    }

    /// Whether the [`Carrier`](crate::Carrier) has been dropped.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        self.status.has_changed().is_err()
    }

    pub(crate) fn claim(&self) -> Result<Arc<CarrierEnd>, TransportError> {
        let mut end = self
            .unclaimed
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        end.take().ok_or(TransportError::CarrierUsed)
    }
}

impl CarrierEnd {
    pub(super) fn queues(&self) -> MutexGuard<'_, Queues> {
        self.queues.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs `attempt` once the carrier is connected. Returns `None` if it is or gets disconnected.
    pub(crate) async fn while_connected<T>(&self, attempt: impl Future<Output = T>) -> Option<T> {
        let mut status = self.status.clone();
        status
            .wait_for(|status| *status != CarrierStatus::Connecting)
            .await
            .ok()?;
        tokio::select! {
            biased;
            _ = status.wait_for(|status| *status != CarrierStatus::Connected) => None,
            result = attempt => Some(result),
        }
    }
}
