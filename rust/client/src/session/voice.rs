//! Connects the session's voice to its connection.

use synced_protocol::{
    link::{ConnectionId, Output},
    voice::VoiceDatagram,
};

use super::Session;

impl Session {
    pub(super) fn send_voice(&mut self, connection: ConnectionId) {
        if let Some(frame) = self.voice.poll_frame(self.now) {
            self.send_frame(connection, frame);
        }
        let Some(clock) = &self.clock else { return };
        while let Some(bytes) = self.voice.poll_datagram(self.now, clock) {
            self.outputs
                .push_back(Output::Datagram { connection, bytes });
        }
    }

    /// Ignores a speaker who is not in the replica, so that a server cannot make the game create
    /// any number of decoders.
    pub(super) fn handle_voice(&mut self, voice: &VoiceDatagram) {
        if let (Some(world), Some(clock)) = (&self.replica, &self.clock)
            && world.player(voice.speaker).is_some()
            && self.player() != Some(voice.speaker)
        {
            self.voice.receive(self.now, clock, voice);
        }
    }
}
