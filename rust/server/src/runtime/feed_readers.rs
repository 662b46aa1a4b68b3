//! Hands the server's feed to the streams of the API and to the export.

use std::sync::mpsc;

use synced_api::FeedPublisher;
use synced_events::{FeedEvent, FeedItem};
use synced_protocol::time::Micros;
use synced_server_core::Server;

/// Runs on the server's thread, and never waits for a reader.
#[derive(Debug)]
pub(crate) struct FeedReaders {
    streams: FeedPublisher,
    export: Option<mpsc::Sender<FeedEvent>>,
}

impl FeedReaders {
    pub(super) const fn new(
        streams: FeedPublisher,
        export: Option<mpsc::Sender<FeedEvent>>,
    ) -> Self {
        Self { streams, export }
    }

    /// Empties the server's feed.
    pub(super) fn deliver(&mut self, server: &mut Server) {
        while let Some(event) = server.poll_feed() {
            self.streams.publish(&event);
            if let Some(export) = &self.export
                && !matches!(event.item, FeedItem::Live(..))
            {
                let _ = export.send(event);
            }
        }
    }

    pub(super) fn on_woken(&mut self, now: Micros, server: &mut Server) {
        self.deliver(server);
        self.streams.on_woken(now, server);
    }

    pub(super) fn deadline(&self) -> Option<Micros> {
        self.streams.deadline()
    }
}
