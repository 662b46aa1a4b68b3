//! A bare QUIC relay for the load test's traffic, whose cost is the floor for SyncedNode's.
//!
//! It has no log, checks, deltas or frames, and shares no code with the transport, so a regression
//! there cannot raise the floor.

mod clients;
mod server;

use std::{
    net::{Ipv4Addr, UdpSocket},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    thread,
};

use quinn::{
    AckFrequencyConfig, ClientConfig, ServerConfig, TransportConfig,
    rustls::{RootCertStore, pki_types::PrivatePkcs8KeyDer},
};
use synced_harness::{Failure, Outcome};
use synced_protocol::limits::MAX_DATAGRAM_BYTES;

use super::{observations::per_delivery, options::LoadPlan};
use crate::report::samples::Sample;

pub(super) const SERVER: &str = "relay's loop";
pub(super) const CLIENTS: &str = "relay's clients";

/// Returns the latency, and the processor time per delivery of the relay and of its clients.
///
/// # Errors
/// Fails if the plan's operations do not fit into a datagram, or a client cannot connect.
pub(super) fn measure(plan: LoadPlan, players: usize) -> Outcome<Vec<Sample>> {
    if plan.bytes as usize > MAX_DATAGRAM_BYTES {
        return Err(Failure::new(format!(
            "the relay takes at most --bytes {MAX_DATAGRAM_BYTES}"
        )));
    }
    let (server_config, client_config) = configs().map_err(Failure::new)?;
    let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).map_err(Failure::of("the relay"))?;
    let address = socket.local_addr().map_err(Failure::of("the relay"))?;
    let is_done = &AtomicBool::new(false);
    let measured = thread::scope(|scope| {
        let serve = move || server::run(socket, server_config, plan.bytes as usize, is_done);
        let server = thread::Builder::new()
            .name(clients::SERVER_THREAD.to_owned())
            .spawn_scoped(scope, serve);
        let server = server.map_err(Failure::of("the relay's thread"))?;
        let measured = clients::run(address, &client_config, plan, players);
        is_done.store(true, Relaxed);
        server
            .join()
            .map_err(|_| Failure::new("the relay has panicked"))?
            .map_err(Failure::of("the relay"))?;
        measured
    })?;
    let deliveries = measured.latencies.count() as f64;
    let mut samples = Sample::of_histogram("relay", &measured.latencies);
    samples.extend([
        per_delivery(SERVER, measured.server_s, deliveries),
        per_delivery(CLIENTS, measured.clients_s, deliveries),
    ]);
    Ok(samples)
}

/// Packets have the same size as SyncedNode's, and are acknowledged as rarely.
fn configs() -> Result<(ServerConfig, ClientConfig), Box<dyn std::error::Error>> {
    let identity = rcgen::generate_simple_self_signed([clients::HOST.to_owned()])?;
    let key = PrivatePkcs8KeyDer::from(identity.signing_key.serialize_der());
    let mut roots = RootCertStore::empty();
    roots.add(identity.cert.der().clone())?;
    let mut server = ServerConfig::with_single_cert(vec![identity.cert.into()], key.into())?;
    let mut client = ClientConfig::with_root_certificates(Arc::new(roots))?;

    let (mut acks, mut transport) = (AckFrequencyConfig::default(), TransportConfig::default());
    acks.ack_eliciting_threshold(10_u32.into());
    transport
        .ack_frequency_config(Some(acks))
        .mtu_discovery_config(None);
    server.transport_config(Arc::new(transport));
    client.transport_config(server.transport.clone());
    Ok((server, client))
}
