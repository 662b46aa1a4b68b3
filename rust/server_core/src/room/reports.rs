//! Takes the reports of present and recent players, and enters them in the directory.
//!
//! A report never enters the room's log, from which updates, events and recordings are made.

use std::sync::Arc;

use synced_protocol::{
    hexadecimal,
    id::PlayerId,
    identity::PlayerIdentity,
    link::{CloseCode, ConnectionId},
    message::{LateReport, ServerMessage},
    player_report::{PlayerReport, REPORT_TIMEOUT, ReportOutcome},
    time::Micros,
};
use synced_world::World;

use super::{io::RoomIo, live::history::History, players::resume_tokens::TokenGenerator};
use crate::{
    bans::BanTarget,
    directory::{self, change::DirectoryChange},
    gateway::{attempts::Requester, event::ConnectionState, ledger::price},
    reports::{Evidence, ReportChange, ReportHead, ReportPart},
    secret::Secret,
};

/// How often the directory is compared with the reports that it lacks.
const CHECK_INTERVAL: Micros = Micros::from_millis(10);
/// The time after which a part is submitted again.
const RETRY_INTERVAL: Micros = Micros::from_millis(500);
/// The maximum number of a room's reports that wait for the directory.
const FILINGS_MAX: usize = 32;
const ID_BYTES: usize = 6;

#[derive(Debug)]
pub(super) struct ReportDesk {
    secret: Secret,
    filings: Vec<Filing>,
    check_at: Micros,
}

/// A report on its way to the directory. It continues if the reporter leaves.
#[derive(Debug)]
struct Filing {
    connection: ConnectionId,
    number: u32,
    head: Arc<ReportHead>,
    evidence: Vec<Arc<Evidence>>,
    /// Only one part is under way at a time, so that reports cannot delay other changes.
    submitted: usize,
    retry_at: Micros,
    expires_at: Micros,
}

impl ReportDesk {
    pub(super) const fn new(secret: Secret) -> Self {
        Self {
            secret,
            filings: Vec::new(),
            check_at: Micros::ZERO,
        }
    }

    pub(super) fn on_report(
        &mut self,
        from: (ConnectionId, PlayerId),
        report: &PlayerReport,
        world: &World,
        history: &History,
        io: &mut RoomIo<'_>,
    ) {
        if let Some(outcome) = self.begin(from, report, world, history, io) {
            answer(from.0, report.number, outcome, io);
        }
        self.tick(io);
    }

    /// Handles a report on a connection of its own. No ban applies to it.
    pub(super) fn on_late_report(
        &mut self,
        id: ConnectionId,
        late: &LateReport,
        world: &World,
        history: &History,
        io: &mut RoomIo<'_>,
    ) {
        let now = io.cluster.session_time(io.now);
        let token = TokenGenerator::new(self.secret)
            .read(late.token)
            .filter(|token| {
                let reporter = world.known_player(now, token.player);
                reporter.is_some_and(|reporter| reporter.token_used <= token.number)
            });
        if let Some(token) = token {
            io.gateway.keep_for_reports(io.now, id, token.player);
            self.on_report((id, token.player), &late.report, world, history, io);
        } else {
            let (number, outcome) = (late.report.number, ReportOutcome::UnknownPlayer);
            io.gateway
                .send_message(id, &ServerMessage::Reported { number, outcome });
            io.gateway.close(id, CloseCode::Done);
        }
    }

    pub(super) fn deadline(&self) -> Option<Micros> {
        (!self.filings.is_empty()).then_some(self.check_at)
    }

    pub(super) fn tick(&mut self, io: &mut RoomIo<'_>) {
        if self.deadline().is_some_and(|at| at <= io.now) {
            self.check_at = io.now + CHECK_INTERVAL;
            self.filings.retain_mut(|filing| {
                let outcome = filing.advance(io);
                outcome
                    .inspect(|outcome| answer(filing.connection, filing.number, *outcome, io))
                    .is_none()
            });
        }
    }

    /// Returns the outcome if it is known at once.
    fn begin(
        &mut self,
        (connection, player): (ConnectionId, PlayerId),
        report: &PlayerReport,
        world: &World,
        history: &History,
        io: &mut RoomIo<'_>,
    ) -> Option<ReportOutcome> {
        if !io.config.takes_reports() {
            return Some(ReportOutcome::NoOperator);
        }
        io.gateway.charge(io.now, connection, price::REPORT);
        let at = io.cluster.session_time(io.now);
        let reported = world.known_player(at, report.player).filter(|reported| {
            reported.id != player && reported.identity != Some(PlayerIdentity::GAME_SERVER)
        });
        let (Some(reporter), Some(reported)) = (world.known_player(at, player), reported) else {
            return Some(ReportOutcome::UnknownPlayer);
        };
        let request = [&reporter.key_hash.0[..], &report.number.to_le_bytes()].concat();
        let id = hexadecimal::encode(&self.secret.hash("report", &request)[..ID_BYTES]);
        if let Some(filing) = self.filings.iter_mut().find(|filing| filing.head.id == id) {
            filing.connection = connection;
            return None;
        }
        if io.directory.state().reports().get(&id).is_some() {
            return Some(ReportOutcome::Stored);
        }
        if self.filings.len() == FILINGS_MAX {
            return Some(ReportOutcome::Unavailable);
        }
        let network = io.gateway.network(connection);
        if !io.gateway.ledger().take_report(io.now, network) {
            return Some(ReportOutcome::TooMany);
        }
        let (until, evidence) = history
            .evidence(report.player, player)
            .unwrap_or((io.now, Vec::new()));
        let head = ReportHead {
            id,
            at,
            evidence_until: at - io.now.since(until),
            game: io.game().name.clone(),
            room: io.info().map(|info| info.code),
            reporter: Some(reporter.into()),
            site: Requester::site_of(network),
            ban_target: BanTarget::of_reported(&reported),
            reported: reported.into(),
            reason: report.reason,
        };
        self.filings.push(Filing {
            connection,
            number: report.number,
            head: Arc::new(head),
            evidence,
            submitted: 0,
            retry_at: io.now,
            expires_at: io.now + REPORT_TIMEOUT,
        });
        None
    }
}

impl Filing {
    fn advance(&mut self, io: &mut RoomIo<'_>) -> Option<ReportOutcome> {
        let Some(index) = io.directory.state().reports().next_part(&self.head) else {
            tracing::info!(report = %self.head.id, "a player was reported");
            return Some(ReportOutcome::Stored);
        };
        if self.expires_at <= io.now {
            return Some(ReportOutcome::Unavailable);
        }
        if index != self.submitted || self.retry_at <= io.now {
            (self.submitted, self.retry_at) = (index, io.now + RETRY_INTERVAL);
            let change = ReportChange::Add(ReportPart::new(&self.head, &self.evidence, index));
            directory::submit(io.now, DirectoryChange::PlayerReports(change), io.cluster);
        }
        None
    }
}

fn answer(to: ConnectionId, number: u32, outcome: ReportOutcome, io: &mut RoomIo<'_>) {
    if let Some(ConnectionState::Joined(_) | ConnectionState::Departed(_)) = io.gateway.state(to) {
        io.gateway
            .send_message(to, &ServerMessage::Reported { number, outcome });
    }
}
