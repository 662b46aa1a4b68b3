//! Lists and dismisses the players' reports, and derives bans from them.

use glam::Vec4;
use synced_events::json;
use synced_protocol::{hexadecimal, time::Micros};

use super::rooms::{require_current, submit};
use crate::{
    bans::Ban,
    directory::change::DirectoryChange,
    reports::{EVIDENCE_SPAN, Evidence, Party, ReportChange, StoredReport, Track},
    requests::{
        BanReported, Empty, ErrorKind, IdentityText, Report, ReportDetails, ReportParty,
        ReportSample, ReportTrack, Reports, RequestError, RoomRef,
    },
    room_table::io::ServerIo,
};

/// Reads this server's copy, so that the list is available while the directory has no leader.
pub(super) fn list(io: &ServerIo<'_>) -> Reports {
    let reports = io.directory.state().reports().newest_first();
    Reports {
        reports: reports.map(|report| describe(report, io)).collect(),
    }
}

pub(super) fn details(id: &str, io: &ServerIo<'_>) -> Result<ReportDetails, RequestError> {
    let report = find(id, io)?;
    Ok(ReportDetails {
        report: describe(report, io),
        start: json::time(report.head.evidence_until - EVIDENCE_SPAN),
        movement: tracks(report).map(describe_track).collect(),
    })
}

pub(super) fn voice(id: &str, io: &ServerIo<'_>) -> Result<Vec<String>, RequestError> {
    let mut packets = Vec::new();
    for mut bytes in speech(find(id, io)?) {
        while let Some(length) = bytes.split_off_first()
            && let Some(packet) = bytes.split_off(..usize::from(*length))
        {
            packets.push(hexadecimal::encode(packet));
        }
    }
    if packets.is_empty() {
        let error = "the report has no voice: the player was silent, or the setting \
            voice_in_reports does not name the game";
        return Err(RequestError::of_kind(ErrorKind::NotFound, error.to_owned()));
    }
    Ok(packets)
}

pub(super) fn ban(request: &BanReported, io: &ServerIo<'_>) -> Result<Ban, RequestError> {
    let (head, terms) = (&find(&request.report, io)?.head, &request.terms);
    super::players::check_reason(&terms.reason, terms.ban_s, io)?;
    if terms.ban_s == 0 {
        return Err("a ban must last at least one second".into());
    }
    let until = io.cluster.session_time(io.now) + Micros::from_secs(terms.ban_s.into());
    Ban::new(&head.reported.name, head.ban_target, until, &terms.reason).ok_or_else(|| {
        "the player was on the server's own machine and has no identity, so a ban is not possible"
            .into()
    })
}

pub(super) fn dismiss(id: String, io: &mut ServerIo<'_>) -> Result<Empty, RequestError> {
    if io.directory.state().reports().get(&id).is_none() {
        return require_current(io).map(|()| Empty {});
    }
    Err(submit(
        DirectoryChange::PlayerReports(ReportChange::Dismiss(id)),
        io,
    ))
}

pub(super) fn forget_reporter(
    wanted: &IdentityText,
    io: &mut ServerIo<'_>,
) -> Result<Vec<String>, RequestError> {
    require_current(io)?;
    let reports = io.directory.state().reports();
    let heads = || reports.newest_first().map(|report| &report.head);
    let matching = |party: &Party| {
        party
            .identity
            .filter(|identity| wanted.is_in(&identity.to_string()))
    };
    if let Some(identity) = heads().find_map(|head| matching(head.reporter.as_ref()?)) {
        let change = ReportChange::ForgetReporter(identity);
        return Err(submit(DirectoryChange::PlayerReports(change), io));
    }
    let about = heads().filter(|head| matching(&head.reported).is_some());
    Ok(about.map(|head| head.id.clone()).collect())
}

fn find<'a>(id: &str, io: &ServerIo<'a>) -> Result<&'a StoredReport, RequestError> {
    if let Some(report) = io.directory.state().reports().get(id) {
        return Ok(report);
    }
    require_current(io)?;
    let error = format!("there is no report {id:?}: see `synced players reports`");
    Err(RequestError::of_kind(ErrorKind::NotFound, error))
}

fn tracks(report: &StoredReport) -> impl Iterator<Item = &Track> {
    report.evidence.iter().flat_map(|piece| match &**piece {
        Evidence::Movement(tracks) => tracks.as_slice(),
        Evidence::Speech(_) => &[],
    })
}

fn speech(report: &StoredReport) -> impl Iterator<Item = &[u8]> {
    report.evidence.iter().filter_map(|piece| match &**piece {
        Evidence::Speech(bytes) => Some(bytes.as_slice()),
        Evidence::Movement(_) => None,
    })
}

fn describe(report: &StoredReport, io: &ServerIo<'_>) -> Report {
    let (head, now) = (&report.head, io.cluster.session_time(io.now));
    let party = |party: &Party| ReportParty {
        name: party.name.clone(),
        identity: party.identity.map(|identity| identity.to_string()),
    };
    let bans = io.directory.state().bans();
    Report {
        id: head.id.clone(),
        time: json::time(head.at),
        game: head.game.clone(),
        room: RoomRef::from(head.room).to_string(),
        reporter: head.reporter.as_ref().map(party),
        reported: party(&head.reported),
        reason: head.reason.to_string(),
        banned: bans.find_any(now, [head.ban_target].into_iter()).is_some(),
        has_movement: tracks(report).next().is_some(),
        has_voice: speech(report).next().is_some(),
    }
}

fn describe_track(track: &Track) -> ReportTrack {
    let samples = track.samples.iter().map(|sample| ReportSample {
        time_ms: sample.time_ms,
        position: sample.pose.position,
        rotation: Vec4::from(sample.pose.rotation.map(f32::from))
            .normalize_or(Vec4::W)
            .into(),
    });
    ReportTrack {
        name: track.name.clone(),
        samples: samples.collect(),
    }
}
