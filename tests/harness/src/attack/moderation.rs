//! Attacks that evade a mute, a ban or a report, or turn them against a higher rank.

use std::time::{Duration, Instant};

use glam::Vec3;
use serde_json::Value as Json;
use synced_protocol::{
    id::{NodeId, PlayerId},
    input::{InputFrame, Precision},
    live::LiveWriter,
    message::{ClientMessage, LateReport, Refusal, ResumeToken, ServerMessage},
    mutation::{Mutation, Rejection},
    player_report::{PlayerReport, ReportOutcome, ReportReason},
    room::{RoomCode, RoomRefusal},
    short_text::Reason,
    time::Micros,
};
use synced_testbed::builders::scene_instance;
use tokio::time::sleep;

use super::{
    access::answer,
    accounts::{Account, MODERATOR},
    attacker::Attacker,
    ending::Ending::{self, Confirmed},
    intruder::Intruder,
    rooms::{by_code, create, enter_with},
};
use crate::{Failure, Outcome};

pub(super) const RANK_TOO_LOW: Ending = Ending::Rejected(Rejection::ServerOnly(NodeId::ROOT));
pub(super) const STORED: Ending = Ending::Reported(ReportOutcome::Stored);
/// With the other connections of its attack, this stays below what an address may open at once.
const VISITS: usize = 40;
/// Just below how far ahead a server accepts a timestamp.
const DECOY_LEAD: Micros = Micros::from_millis(480);

/// A room with a player of each rank.
struct Cast<'a> {
    code: RoomCode,
    host: Intruder,
    moderator: Intruder,
    guest: Intruder,
    /// The account of the guest.
    account: Account<'a>,
}

impl<'a> Cast<'a> {
    async fn gather(attacker: &'a Attacker) -> Outcome<Self> {
        let (host, code) = Account::new(attacker, "host")
            .await?
            .enter(create())
            .await?;
        let (moderator, _) = Account::new(attacker, MODERATOR)
            .await?
            .enter(by_code(code))
            .await?;
        let account = Account::new(attacker, "guest").await?;
        let (guest, _) = account.enter(by_code(code)).await?;
        Ok(Self {
            code,
            host,
            moderator,
            guest,
            account,
        })
    }
}

/// Acts against equal and higher ranks, at last after a resume with a moderator's token.
pub(super) async fn exceed_a_rank(attacker: &Attacker) -> Outcome<Ending> {
    let mut cast = Cast::gather(attacker).await?;
    let account = Account::new(attacker, "colleague --role moderator").await?;
    let (mut colleague, _) = account.enter(by_code(cast.code)).await?;
    let (host, moderator) = (cast.host.player(), cast.moderator.player());
    for player in [&mut cast.host, &mut colleague] {
        player
            .request(ban(moderator))
            .await?
            .require(&RANK_TOO_LOW)?;
    }
    cast.moderator.leave().await;
    cast.host
        .request(ban(moderator))
        .await?
        .require(&RANK_TOO_LOW)?;
    for step in [
        ban(host),
        mute(host, true),
        Mutation::Unban { player: None },
    ] {
        cast.guest.request(step).await?.require(&RANK_TOO_LOW)?;
    }
    let (mut resumed, _) = enter_with(attacker, account.resuming(&cast.guest, cast.code)).await?;
    resumed.request(ban(host)).await
}

/// The host mutes a moderator, and lifts a moderator's mute before and after its player rejoins.
pub(super) async fn overrule_a_moderator(attacker: &Attacker) -> Outcome<Ending> {
    let mut cast = Cast::gather(attacker).await?;
    let guest = cast.guest.player();
    cast.moderator
        .request(mute(guest, true))
        .await?
        .require(&Confirmed)?;
    for step in [mute(guest, false), mute(cast.moderator.player(), true)] {
        cast.host.request(step).await?.require(&RANK_TOO_LOW)?;
    }
    cast.guest.leave().await;
    let (again, _) = cast.account.enter(by_code(cast.code)).await?;
    cast.host.request(mute(again.player(), false)).await
}

/// Leaves before a moderator's ban, buries that departure under others, and lets the host lift the
/// ban. Then tries a join, a resume and a transaction from another room.
pub(super) async fn leave_before_a_ban(attacker: &Attacker) -> Outcome<Ending> {
    let mut cast = Cast::gather(attacker).await?;
    let (guest, resume) = (
        cast.guest.player(),
        cast.account.resuming(&cast.guest, cast.code),
    );
    cast.guest.leave().await;
    let helper = Account::new(attacker, "helper").await?;
    for _ in 0..VISITS {
        helper.enter(by_code(cast.code)).await?.0.leave().await;
    }
    cast.moderator
        .request(ban(guest))
        .await?
        .require(&Confirmed)?;
    for player in [None, Some(guest)] {
        cast.host
            .request(Mutation::Unban { player })
            .await?
            .require(&Confirmed)?;
    }
    for hello in [cast.account.hello(by_code(cast.code)), resume] {
        if answer(attacker, hello).await? == Ending::Completed {
            return Err(Failure::new("a banned account was welcomed"));
        }
    }
    let (mut visitor, _) = cast.account.enter(create()).await?;
    visitor.request(cast.account.visit(cast.code)).await
}

/// The host bans its victim, who reports it on the same connection and on a new one.
pub(super) async fn ban_a_witness(attacker: &Attacker) -> Outcome<Ending> {
    let mut cast = Cast::gather(attacker).await?;
    let host = cast.host.player();
    cast.host
        .request(ban(cast.guest.player()))
        .await?
        .require(&Confirmed)?;
    report(&mut cast.guest, host, 1).await?.require(&STORED)?;
    cast.host.leave().await;
    report_late(attacker, cast.code, cast.guest.welcome().token, host).await
}

/// Reports with a forged and an outdated resume token, then nobody, and then too often.
pub(super) async fn abuse_reports(attacker: &Attacker) -> Outcome<Ending> {
    const UNKNOWN: Ending = Ending::Reported(ReportOutcome::UnknownPlayer);
    let mut cast = Cast::gather(attacker).await?;
    let (host, outdated) = (cast.host.player(), cast.guest.welcome().token);
    for _ in 0..2 {
        (cast.guest, _) =
            enter_with(attacker, cast.account.resuming(&cast.guest, cast.code)).await?;
    }
    // The answer follows the log entry that retires the token.
    cast.guest.request(ban(host)).await?;
    report_late(attacker, cast.code, outdated, host)
        .await?
        .require(&UNKNOWN)?;
    let mut forged = cast.guest.welcome().token;
    forged.0[23] ^= 1;
    let closed = Ending::Refused(Refusal::Room(RoomRefusal::Closed));
    report_late(attacker, cast.code, forged, host)
        .await?
        .require(&closed)?;
    for nobody in [cast.guest.player(), PlayerId::SERVER, PlayerId(999)] {
        report(&mut cast.guest, nobody, 1)
            .await?
            .require(&UNKNOWN)?;
    }
    for number in 1..=10 {
        report(&mut cast.guest, host, number)
            .await?
            .require(&STORED)?;
    }
    report_late(attacker, cast.code, cast.guest.welcome().token, host).await
}

/// Holds out a hand between resting samples from the near future. Fails unless a report shows it.
pub(super) async fn hide_a_gesture(attacker: &Attacker) -> Outcome<Ending> {
    let mut cast = Cast::gather(attacker).await?;
    let (joined, offender, hand) = (Instant::now(), cast.guest.player(), cast.guest.new_node());
    cast.guest
        .request(Mutation::Spawn(scene_instance(hand, offender)))
        .await?
        .require(&Confirmed)?;
    let (mut writer, mut sequence) = (LiveWriter::default(), 0);
    for _ in attacker.rounds(250) {
        let now = cast.guest.welcome().session_time + Micros(joined.elapsed().as_micros() as u64);
        let decoy = (now + DECOY_LEAD, Vec3::ZERO);
        for (sampled_at, position) in [decoy, (now, Vec3::Z), decoy] {
            sequence += 1;
            writer.begin(sequence, sampled_at);
            let frame = InputFrame {
                sampled_at,
                position,
                ..InputFrame::default()
            };
            _ = writer.input(hand, &[frame], Precision::Fine);
            cast.guest.raw().datagram(writer.bytes())?;
        }
        sleep(Duration::from_millis(30)).await;
    }
    let ending = report(&mut cast.host, offender, 1).await?;
    let details = newest_report(attacker).await?;
    let poses = details["movement"][0]["samples"]
        .as_array()
        .map_or(&[][..], Vec::as_slice);
    let shown = poses
        .iter()
        .filter(|pose| pose["position"][2].as_f64() > Some(0.5))
        .count();
    if shown <= poses.len() / 5 {
        return Err(Failure::new(format_args!(
            "{shown} of {} poses show the gesture",
            poses.len()
        )));
    }
    Ok(ending)
}

async fn newest_report(attacker: &Attacker) -> Outcome<Json> {
    let operator = attacker
        .operator()
        .ok_or_else(|| Failure::new("there is no operator"))?;
    let list = operator
        .run("players reports --directory server".to_owned())
        .await?;
    let is_id = |word: &&str| word.len() == 12 && u64::from_str_radix(word, 16).is_ok();
    let id = list
        .split_whitespace()
        .find(is_id)
        .ok_or_else(|| Failure::new(&list))?;
    let details = operator
        .run(format!("players reports show {id} --directory server"))
        .await?;
    serde_json::from_str(&details).map_err(Failure::new)
}

async fn report(reporter: &mut Intruder, player: PlayerId, number: u32) -> Outcome<Ending> {
    let report = PlayerReport {
        number,
        player,
        reason: ReportReason::default(),
    };
    reporter
        .exchange(&ClientMessage::Report(Box::new(report)))
        .await
}

async fn report_late(
    attacker: &Attacker,
    room: RoomCode,
    token: ResumeToken,
    player: PlayerId,
) -> Outcome<Ending> {
    let report = PlayerReport {
        number: u32::MAX,
        player,
        reason: ReportReason::default(),
    };
    let request = ClientMessage::LateReport(Box::new(LateReport {
        room: Some(room),
        token,
        report,
    }));
    match attacker.connect().await?.open_with(&request).await? {
        ServerMessage::Reported { outcome, .. } => Ok(Ending::Reported(outcome)),
        ServerMessage::Refused(refusal) => Ok(Ending::Refused(refusal)),
        other => Err(Failure::new(format_args!(
            "a report was answered with {other:?}"
        ))),
    }
}

fn ban(player: PlayerId) -> Mutation {
    Mutation::Kick {
        player,
        reason: Reason::default(),
        ban_s: 86_400,
    }
}

const fn mute(player: PlayerId, is_muted: bool) -> Mutation {
    Mutation::SetMuted { player, is_muted }
}
