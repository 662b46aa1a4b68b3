//! Generates what a player sends beside its proposals: other frames, and datagrams.

use synced_protocol::{
    id::{NodeId, PropertyId},
    input::{Detail, DetailKind, Pose},
    live::LiveWriter,
    message::{ClientMessage, LateReport, ResumeToken, RoomQuery, SignedToken},
    mutation::Mutation,
    player_report::{PlayerReport, ReportReason},
    push::Ack,
    room::RoomFilter,
    sketch::{Occasion, SketchCells},
    time::Micros,
    value::Value,
    view::{Location, Observers, VisibilityChange},
    voice::VoiceSettings,
};
use synced_testbed::builders::{
    all_values, loud_speech, position_report, samples, short_message, steps, values_datagram,
};

use super::Requests;
use crate::adversary::{
    client::Move,
    game::{ADVERSARY, BODIES, DEALER, Kind, authored, game, has_role},
};

/// A kind of live data that has an audience.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::adversary) enum Stream {
    Values,
    Trackers,
    Voice,
    Messages,
}

impl Stream {
    pub(in crate::adversary) const ALL: [Self; 4] =
        [Self::Values, Self::Trackers, Self::Voice, Self::Messages];
}

/// Returns the sequence number of a datagram that is sent at a session time.
pub(in crate::adversary) const fn sequence(time: Micros) -> u32 {
    (time.0 >> 8) as u32
}

impl Requests<'_> {
    /// Returns any frame of a joined player that is not a proposal.
    pub(in crate::adversary) fn frame(&mut self) -> Move {
        Move::Frame(Box::new(match self.random.below(17) {
            16 => ClientMessage::Suspend,
            0..=3 => ClientMessage::Observe(Observers::new([[self.place(), 0.0, 0.0]])),
            4..=6 => ClientMessage::Interest {
                node: self.node(),
                wanted: self.random.chance(0.5),
            },
            7..=10 => ClientMessage::Voice(VoiceSettings {
                blocked: vec![self.player()],
                ..VoiceSettings::default()
            }),
            11 | 12 => ClientMessage::Report(Box::new(self.report())),
            13 | 14 => ClientMessage::Sketch(SketchCells {
                cells: vec![0; 64],
                counts: Vec::new(),
            }),
            _ => ClientMessage::Repair {
                occasion: Occasion::Audit,
                has_world: self.random.chance(0.5),
            },
        }))
    }

    /// Returns a first frame that is not a hello. `token` is that of a present or past session.
    pub(in crate::adversary) fn opening(&mut self, token: ResumeToken) -> ClientMessage {
        let room = Some(self.room);
        match self.random.below(3) {
            0 => ClientMessage::Watch { room },
            1 => ClientMessage::LateReport(Box::new(LateReport {
                room,
                token,
                report: self.report(),
            })),
            _ => ClientMessage::ListRooms(RoomQuery {
                game: game(),
                token: SignedToken(ADVERSARY.to_owned()),
                filter: RoomFilter::default(),
            }),
        }
    }

    /// Returns any datagram, for any node. The session adds pings and the checks of values.
    pub(in crate::adversary) fn datagram(&mut self) -> Move {
        let (node, time) = (self.node(), self.time);
        Move::Datagram(match self.random.below(8) {
            0 => position_report(self.player(), node, self.place()),
            1 => Ack {
                newest: sequence(time),
                bits: self.random.next_u64(),
                interval_ms: u8::MAX,
            }
            .encode()
            .into(),
            2 => {
                let mut writer = LiveWriter::default();
                writer.begin(sequence(time), time);
                let _ = writer.aim(node, time, &Pose::default());
                let _ = writer.detail(node, &Detail::new(DetailKind::Face, time, [i32::MAX]));
                writer.bytes().into()
            }
            3 => {
                let pose = (
                    authored(self.random.pick(&BODIES)),
                    PropertyId(0),
                    Value::Vector3([self.place(); 3]),
                );
                values_datagram(self.player(), sequence(time), time, &[pose]).into()
            }
            kind => self.live_data(Stream::ALL[kind as usize % 4], node),
        })
    }

    /// Streams a probe to everyone, or else prepares for that.
    pub(in crate::adversary) fn broadcast(&mut self, stream: Stream) -> Vec<Move> {
        vec![match Kind::Probe.owned_by(self.me(), self.view) {
            Some(probe) => Move::Datagram(self.live_data(stream, probe)),
            None => Move::Propose(steps(self.spawn(Kind::Probe))),
        }]
    }

    /// Streams a probe that only the dealer gets, so that all feedback is about the dealer.
    pub(in crate::adversary) fn spy(&mut self) -> Vec<Move> {
        let Some(node) = Kind::Probe.owned_by(self.me(), self.view) else {
            return vec![Move::Propose(steps(self.spawn(Kind::Probe)))];
        };
        if self.random.chance(0.2) {
            let dealers = self
                .view
                .players()
                .filter(|(_, player)| has_role(player.roles(), DEALER));
            let changes = dealers
                .map(|(id, _)| VisibilityChange::Player(id, true))
                .chain([VisibilityChange::Public(false)]);
            let locate = Mutation::Locate {
                nodes: vec![(node, Location::At([0.0; 3]))],
            };
            return vec![Move::Propose(steps(
                changes
                    .map(|change| Mutation::SetVisibility { node, change })
                    .chain([locate]),
            ))];
        }
        [
            position_report(self.me(), node, 0.0),
            self.live_data(Stream::Trackers, node),
            self.live_data(Stream::Values, node),
        ]
        .map(Move::Datagram)
        .into()
    }

    fn live_data(&self, stream: Stream, node: NodeId) -> Vec<u8> {
        let sequence = sequence(self.time);
        match stream {
            Stream::Values => all_values(sequence, self.time, &[node]),
            Stream::Trackers => samples(sequence, self.time, &[node]),
            Stream::Voice => loud_speech(sequence as u16, Some(node)),
            Stream::Messages => short_message(self.me(), &[]),
        }
    }

    fn report(&mut self) -> PlayerReport {
        PlayerReport {
            number: self.random.below(4) as u32,
            player: self.present_or_past_player(),
            reason: ReportReason::default(),
        }
    }
}
