//! The players' reports of other players, which the directory holds. All times are session times.

mod list;

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use synced_protocol::{
    identity::PlayerIdentity, moderation::KnownPlayer, player_report::ReportReason, room::RoomCode,
    time::Micros,
};

pub(crate) use self::list::{ReportList, StoredReport};
use crate::{bans::BanTarget, gateway::ledger::Payer};

/// The time that a report's evidence covers.
pub(crate) const EVIDENCE_SPAN: Micros = Micros::from_secs(30);

/// Returns how far a moment lies after the start of evidence that ends at `until`, if it does.
pub(crate) fn evidence_offset(at: Micros, until: Micros) -> Option<Micros> {
    EVIDENCE_SPAN.0.checked_sub(until.since(at).0).map(Micros)
}

/// A report without its evidence.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct ReportHead {
    /// Every server derives the same id from a repeated request.
    pub(crate) id: String,
    /// Tells the attempts of two servers apart, whose evidence differs.
    pub(crate) at: Micros,
    /// The end of the evidence, which is the last activity of the reported player.
    pub(crate) evidence_until: Micros,
    pub(crate) game: String,
    pub(crate) room: Option<RoomCode>,
    /// `None` once the reporter's data is deleted.
    pub(crate) reporter: Option<Party>,
    pub(crate) site: Payer,
    pub(crate) reported: Party,
    pub(crate) ban_target: BanTarget,
    pub(crate) reason: ReportReason,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Party {
    pub(crate) name: String,
    pub(crate) identity: Option<PlayerIdentity>,
}

impl From<KnownPlayer> for Party {
    fn from(player: KnownPlayer) -> Self {
        Self {
            // Name tags and the lobby number the players who have kept the addon's default name.
            name: if player.name == "Player" {
                format!("Player {}", player.id.0)
            } else {
                player.name
            },
            identity: player.identity,
        }
    }
}

/// A piece of evidence that fits into a log entry.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum Evidence {
    Movement(Vec<Track>),
    /// One Opus packet for every 20 ms, after those of the previous piece. Each follows its length,
    /// which is one byte, and 0 for silence.
    Speech(Vec<u8>),
}

impl Evidence {
    /// An upper bound of the size in memory and in the log, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        let of_track =
            |track: &Track| size_of::<Track>() + track.name.len() + size_of_val(&*track.samples);
        match self {
            Self::Movement(tracks) => tracks.iter().map(of_track).sum(),
            Self::Speech(packets) => packets.len(),
        }
    }
}

/// The movement of one node.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Track {
    pub(crate) name: String,
    pub(crate) samples: Vec<TrackSample>,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) struct TrackSample {
    /// The milliseconds since the start of the evidence.
    pub(crate) time_ms: u16,
    pub(crate) pose: PackedPose,
}

/// A pose in shared space.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub(crate) struct PackedPose {
    /// In meters.
    pub(crate) position: [f32; 3],
    /// A quaternion, multiplied by [`i8::MAX`].
    pub(crate) rotation: [i8; 4],
}

/// One log entry of a report.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct ReportPart {
    head: Arc<ReportHead>,
    index: usize,
    is_last: bool,
    evidence: Option<Arc<Evidence>>,
}

impl ReportPart {
    /// Returns the part with this index, which is 0 for a report without evidence.
    pub(crate) fn new(head: &Arc<ReportHead>, evidence: &[Arc<Evidence>], index: usize) -> Self {
        Self {
            head: head.clone(),
            index,
            is_last: index + 1 >= evidence.len(),
            evidence: evidence.get(index).cloned(),
        }
    }
}

/// A change to the [`ReportList`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) enum ReportChange {
    Add(ReportPart),
    Dismiss(String),
    ForgetReporter(PlayerIdentity),
}
