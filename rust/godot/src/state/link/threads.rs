//! The running threads of a session: the client's, and the server's if this game hosts.

use std::time::Duration;

use synced_client::{
    MemoryGauge as _,
    session_channel::{NetworkSession, SessionChannel},
};
use synced_protocol::{hlc::HlcTimestamp, message::SignedToken, moderation::RoomBan, time::Micros};
use synced_transport::{CarrierPath, ServerAddress, TransportStats, clock, lan::Announcer, worker};

use super::{
    guest_paths::{GuestPaths, ObservedServer},
    route::Route,
    world_saves::HostedWorld,
};
use crate::engine::heap::SessionMemory;

/// How long an exiting game waits for its last message to be sent.
const LEAVE_TIME_MAX: Micros = Micros::from_millis(300);

/// The threads of one session. Dropping this stops them without waiting.
#[derive(Debug)]
pub(crate) struct NetworkThreads {
    /// The queues between the client thread and the main thread.
    channel: SessionChannel,
    client: synced_transport::DriverHandle<NetworkSession>,
    host: Option<HostedServer>,
    route: Route,
    /// The last field, so that it is dropped after the data that it measures.
    memory: SessionMemory,
}

#[derive(Debug)]
struct HostedServer {
    server: synced_transport::DriverHandle<ObservedServer>,
    guests: GuestPaths,
    announcer: Option<Announcer>,
    carrier: Option<CarrierPath>,
    invite: ServerAddress,
    world: HostedWorld,
}

impl NetworkThreads {
    /// Wraps the thread of a client that connects by `route`.
    pub(crate) const fn new(
        channel: SessionChannel,
        client: synced_transport::DriverHandle<NetworkSession>,
        route: Route,
        memory: SessionMemory,
    ) -> Self {
        Self {
            channel,
            client,
            host: None,
            route,
            memory,
        }
    }

    /// Adds the thread of a hosted server, which other players reach at `invite`.
    pub(crate) fn with_server(
        self,
        server: synced_transport::DriverHandle<ObservedServer>,
        guests: GuestPaths,
        announcer: Option<Announcer>,
        carrier: Option<CarrierPath>,
        invite: ServerAddress,
        world: HostedWorld,
    ) -> Self {
        Self {
            host: Some(HostedServer {
                server,
                guests,
                announcer,
                carrier,
                invite,
                world,
            }),
            ..self
        }
    }

    pub(crate) const fn channel(&mut self) -> &mut SessionChannel {
        &mut self.channel
    }

    /// Records the bytes that the engine holds for the session's nodes. Returns whether the
    /// session is out of memory.
    pub(in crate::state) fn report_memory(&self, bytes: usize) -> bool {
        self.memory.report(bytes);
        self.memory.is_exceeded()
    }

    /// Whether the client thread has exited and all of its events have been read.
    pub(crate) fn is_cut_off(&self) -> bool {
        self.channel.is_abandoned() && !self.channel.has_events()
    }

    pub(crate) const fn is_hosting(&self) -> bool {
        self.host.is_some()
    }

    /// Whether the hosted server is announced on the local network.
    pub(crate) fn is_announcing(&self) -> bool {
        self.announcer().is_some()
    }

    fn announcer(&self) -> Option<&Announcer> {
        self.host.as_ref()?.announcer.as_ref()
    }

    pub(super) fn guests(&mut self) -> Option<&mut GuestPaths> {
        Some(&mut self.host.as_mut()?.guests)
    }

    pub(crate) fn hosted_world(&self) -> Option<&HostedWorld> {
        self.host.as_ref().map(|host| &host.world)
    }

    /// The bans for the saved world, if this game hosts.
    pub(crate) fn bans_mut(&mut self) -> Option<&mut Vec<RoomBan>> {
        Some(&mut self.host.as_mut()?.world.bans)
    }

    /// The address that other players connect to.
    pub(crate) fn invite(&self) -> &ServerAddress {
        self.host
            .as_ref()
            .map_or(&self.route.address, |host| &host.invite)
    }

    pub(crate) const fn route(&self) -> &Route {
        &self.route
    }

    pub(in crate::state) const fn seen(&self) -> HlcTimestamp {
        self.channel.seen()
    }

    /// Sets [`Route::is_foreign`].
    pub(crate) const fn set_foreign(&mut self, is_foreign: bool) {
        self.route.is_foreign = is_foreign;
    }

    /// Replaces the token for later transactions and room changes.
    pub(crate) fn set_token(&mut self, token: SignedToken) {
        self.channel.set_token(token.clone());
        self.route.config.token = token;
    }

    pub(crate) fn transport_stats(&self) -> std::sync::Arc<TransportStats> {
        self.client.stats()
    }

    /// Asks the threads to stop.
    pub(crate) fn stop(&self) {
        self.client.stop();
        if let Some(host) = &self.host {
            host.server.stop();
        }
        if let Some(announcer) = self.announcer() {
            announcer.stop();
        }
    }

    /// Whether the threads have exited, and a host's carrier is closed.
    pub(crate) fn is_finished(&self) -> bool {
        self.client.is_finished()
            && self.announcer().is_none_or(Announcer::is_finished)
            && self.host.as_ref().is_none_or(|host| {
                host.server.is_finished()
                    && host.carrier.as_ref().is_none_or(CarrierPath::is_closed)
            })
    }

    /// Leaves the session, then stops and joins the client thread and the server thread, in that
    /// order. Only for use when the game exits. Calls `meanwhile` as long as it waits.
    pub(crate) fn finish(mut self, meanwhile: impl Fn()) {
        let wait_until = |is_done: &dyn Fn() -> bool| {
            while !is_done() {
                meanwhile();
                worker::sleep(Duration::from_millis(2));
            }
        };

        self.channel.leave();
        self.channel.flush();
        let begun = clock::now();
        wait_until(&|| self.client.is_finished() || clock::now() - begun >= LEAVE_TIME_MAX);
        self.client.stop();
        wait_until(&|| self.client.is_finished());
        let _ = self.client.join();
        if let Some(host) = self.host {
            host.server.stop();
            wait_until(&|| host.server.is_finished());
            let _ = host.server.join();
            if let Some(announcer) = host.announcer {
                announcer.join();
            }
        }
    }
}
