//! Finds the room that a client asks for, in steps, because it may have to wait for the directory.

use synced_consensus::GroupPresence;
use synced_protocol::{
    id::GroupId,
    message::{Game, Hello, JoinKeyHash, NetworkHash, Refusal, RoomQuery, SignedToken},
    room::{RoomCode, RoomInfo, RoomOptions, RoomRefusal, RoomRequest},
    time::Micros,
};

use super::open_request::{open_request, search_and_options};
use crate::{
    directory::{
        self,
        change::{DirectoryChange, RoomSearch},
        record::RoomRecord,
        state::Opened,
        versions::{GameReach, can_pass, check_carried},
    },
    gateway::{
        admission::{Grant, TokenVerdict},
        attempts::{Attempt, Requester, Requesters},
        event::ClientEvent,
        ledger::{Holding, price},
    },
    room::{check_grant, check_password, hash_join_key, is_resume_token},
    room_table::io::ServerIo,
};

/// How long a server waits for a code to appear in its copy of the directory, before it spends a
/// log entry to find out whether the copy lags.
const UNKNOWN_CODE_WAIT: Micros = Micros::from_millis(200);
/// The time after which a request to the directory is repeated.
const RESUBMIT_INTERVAL: Micros = Micros::from_millis(200);
/// How long a client waits for the servers to report the same games.
const AGREEMENT_WAIT: Micros = Micros::from_secs(2);
const DISAGREEMENT: &str = "the room cannot change its version while the servers carry different \
    games or versions: restart them all with the same game_version and [[games]]";

/// The answer to an inquiry.
#[derive(Debug)]
pub(super) enum Answer {
    Room(GroupId),
    List(Vec<RoomInfo>),
}

/// Why an inquiry has no answer.
#[derive(Debug)]
pub(super) enum Obstacle {
    /// The inquiry must be repeated later.
    Pending,
    /// The refusal, and details for the log.
    Refused(Box<Refusal>, String),
}

impl From<RoomRefusal> for Obstacle {
    fn from(refusal: RoomRefusal) -> Self {
        Refusal::Room(refusal).into()
    }
}

impl From<Refusal> for Obstacle {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(Box::new(refusal), String::new())
    }
}

/// The progress of one client's request.
#[derive(Debug)]
pub(super) struct Inquiry {
    network: NetworkHash,
    started_at: Micros,
    /// The claims of the client's token, once it is verified.
    grant: Option<Grant>,
    has_paid_for_guess: bool,
    opening: Option<Opening>,
    resubmit_at: Micros,
}

/// A request that the directory's log must decide.
#[derive(Debug)]
struct Opening {
    key: JoinKeyHash,
    change: DirectoryChange,
    /// The reason why no room may be created, if there is one.
    forbidden: Option<RoomRefusal>,
    result: Option<Opened>,
}

impl Opening {
    /// A unique request that neither finds nor creates a room.
    fn of_nothing(code: RoomCode, io: &ServerIo<'_>) -> Result<Self, RoomRefusal> {
        let server = io.cluster.directory().own_id().0;
        let unique = u128::from(server) << 96
            | u128::from(u32::from(code)) << 64
            | u128::from(io.cluster.session_time(io.now).0);
        let (key, options) = (JoinKeyHash(unique.to_le_bytes()), RoomOptions::default());
        let mut request = open_request(key, &io.config.game, RoomSearch::None, options, io)
            .map_err(RoomRefusal::Invalid)?;
        request.servers.clear();
        Ok(Self {
            key,
            change: DirectoryChange::Open(Box::new(request)),
            forbidden: None,
            result: None,
        })
    }
}

impl Inquiry {
    pub(super) const fn new(now: Micros, network: NetworkHash) -> Self {
        Self {
            network,
            started_at: now,
            grant: None,
            has_paid_for_guess: false,
            opening: None,
            resubmit_at: now,
        }
    }

    pub(super) const fn started_at(&self) -> Micros {
        self.started_at
    }

    /// Takes note of a decision of the directory, if it concerns this inquiry.
    pub(super) fn on_decided(&mut self, key: JoinKeyHash, opened: Opened, io: &mut ServerIo<'_>) {
        let who = self.requesters();
        if let Some(opening) = self
            .opening
            .as_mut()
            .filter(|opening| opening.key == key && opening.result.is_none())
        {
            opening.result = Some(opened);
            if opening.forbidden.is_none() && matches!(opened, Opened::Found(_)) {
                io.port.ledger.refund_attempt(who, Attempt::Create);
            }
        }
    }

    /// Advances the inquiry as far as possible. It can be called any number of times.
    pub(super) fn advance(
        &mut self,
        event: &ClientEvent,
        io: &mut ServerIo<'_>,
    ) -> Result<Answer, Obstacle> {
        let is_default = match event {
            ClientEvent::Hello(_, hello) => hello.room == RoomRequest::Default,
            ClientEvent::LateReport(_, report) => report.room.is_none(),
            event => matches!(event, ClientEvent::Watch(_, None)),
        };
        match event {
            ClientEvent::Hello(_, hello)
                if is_default
                    && hello.game == io.config.game
                    && hello.game != *io.directory.default_game(io.config, io.cluster) =>
            {
                Err(self.wait_for_agreement(io))
            }
            _ if is_default => Ok(Answer::Room(GroupId::DEFAULT_ROOM)),
            _ if !io.config.rooms.is_enabled => Err(RoomRefusal::Disabled.into()),
            ClientEvent::Hello(_, hello) => {
                let room = self.find_room(hello, io)?;
                if io.cluster.consensus().presence(room.id) == GroupPresence::Unloaded {
                    self.wait_for_work(io)?;
                    io.port
                        .ledger
                        .admit_load(
                            io.now,
                            self.requesters(),
                            self.network,
                            &room.status.usage.saved,
                        )
                        .map_err(RoomRefusal::Exhausted)?;
                }
                Ok(Answer::Room(room.id))
            }
            ClientEvent::Watch(_, Some(code)) => {
                Ok(Answer::Room(self.look_up(*code, None, io)?.id))
            }
            // A wrong token gets the same answer as a wrong code, so no code can be guessed here.
            ClientEvent::LateReport(_, report) => report
                .room
                .and_then(|code| io.directory.state().joinable(code))
                .filter(|room| is_resume_token(io.secret.for_room(room.id), report.token))
                .map(|room| Answer::Room(room.id))
                .ok_or_else(|| RoomRefusal::Closed.into()),
            ClientEvent::ListRooms(_, query) => self.list(query, io).map(Answer::List),
            _ => Err(RoomRefusal::Unavailable.into()),
        }
    }

    fn list(
        &mut self,
        query: &RoomQuery,
        io: &mut ServerIo<'_>,
    ) -> Result<Vec<RoomInfo>, Obstacle> {
        check_carried(&query.game, io.config)?;
        query.filter.check().map_err(RoomRefusal::Invalid)?;
        self.verify(&query.token, io)?;
        self.pay_for_search(io)?;
        Ok(io.directory.state().list(
            &GameReach::new(&query.game, io.config.games()),
            &query.filter,
        ))
    }

    fn find_room<'a>(
        &mut self,
        hello: &Hello,
        io: &mut ServerIo<'a>,
    ) -> Result<&'a RoomRecord, Obstacle> {
        let state = io.directory.state();
        if let (RoomRequest::Code { code, .. }, Some(resume)) = (&hello.room, hello.resume) {
            // A player of the room is no guesser, whatever its neighbors on the network have done.
            // The room checks its hello like any other.
            if let Some(room) = state
                .joinable(*code)
                .filter(|room| is_resume_token(io.secret.for_room(room.id), resume.token))
            {
                return Ok(room);
            }
            // The token may be valid for a room that has closed, or that this server does not know
            // yet. If the room is found, the token is made up.
            self.look_up(*code, Some(&hello.game), io)?;
        }
        check_carried(&hello.game, io.config)?;
        self.verify(&hello.token, io)?;
        let room = match &hello.room {
            RoomRequest::Code { code, .. } => self.look_up(*code, Some(&hello.game), io)?,
            _ => self.find_or_create(hello, io)?,
        };
        self.change_version(room, hello, io)?;
        Ok(room)
    }

    /// Charges a guess in advance, so that guesses cannot be made in parallel.
    fn pay_for_guess(&mut self, guess: Attempt, io: &mut ServerIo<'_>) -> Result<(), RoomRefusal> {
        if !self.has_paid_for_guess {
            self.charge(guess, io)?;
            self.has_paid_for_guess = true;
        }
        Ok(())
    }

    fn refund_guess(&mut self, guess: Attempt, io: &mut ServerIo<'_>) {
        self.has_paid_for_guess = false;
        io.port.ledger.refund_attempt(self.requesters(), guess);
    }

    /// Finds a room by its code.
    fn look_up<'a>(
        &mut self,
        code: RoomCode,
        game: Option<&Game>,
        io: &mut ServerIo<'a>,
    ) -> Result<&'a RoomRecord, Obstacle> {
        self.pay_for_guess(Attempt::Guess, io)?;
        let state = io.directory.state();
        let is_visible = |room: &&RoomRecord| {
            game.zip(room.settings.as_ref())
                .is_none_or(|(game, room)| game.name == room.game.name)
        };
        if let Some(room) = state.joinable(code).filter(is_visible) {
            self.refund_guess(Attempt::Guess, io);
            return Ok(room);
        }
        if state.was_closed(code) {
            return Err(RoomRefusal::Closed.into());
        }
        if io.cluster.is_clustered() {
            self.catch_up(code, io)?;
        }
        Err(RoomRefusal::UnknownCode.into())
    }

    /// Waits until this copy of the directory has every room that existed when the inquiry began. A
    /// copy can lag for any time, so only a new entry in the log proves that.
    fn catch_up(&mut self, code: RoomCode, io: &mut ServerIo<'_>) -> Result<(), Obstacle> {
        if io.now < self.started_at + UNKNOWN_CODE_WAIT {
            return Err(Obstacle::Pending);
        }
        let opening = match &self.opening {
            Some(opening) => opening,
            None => self.opening.insert(Opening::of_nothing(code, io)?),
        };
        if opening.result.is_some() {
            return Ok(());
        }
        let change = opening.change.clone();
        Err(self.submit(change, io))
    }

    fn find_or_create<'a>(
        &mut self,
        hello: &Hello,
        io: &mut ServerIo<'a>,
    ) -> Result<&'a RoomRecord, Obstacle> {
        let (state, key) = (io.directory.state(), hash_join_key(hello.key));
        if let Some(room) = state.by_request(key) {
            return Ok(room);
        }
        if let RoomRequest::JoinOrCreate(options) = &hello.room {
            self.pay_for_guess(Attempt::Name, io)?;
            if let Some(room) = state.by_name(&options.name, &hello.game.name)? {
                self.refund_guess(Attempt::Name, io);
                return Ok(room);
            }
        }
        let opening = match self.opening.take() {
            Some(opening) => opening,
            None => self.begin_opening(hello, key, io)?,
        };
        let (result, forbidden, change) =
            (opening.result, opening.forbidden, opening.change.clone());
        self.opening = Some(opening);
        match result {
            Some(Opened::Created(id) | Opened::Found(id)) => {
                Ok(state.room(id).ok_or(RoomRefusal::Closed)?)
            }
            Some(Opened::Nothing) => Err(forbidden.unwrap_or(RoomRefusal::TooManyRooms).into()),
            None => Err(self.submit(change, io)),
        }
    }

    fn begin_opening(
        &self,
        hello: &Hello,
        key: JoinKeyHash,
        io: &mut ServerIo<'_>,
    ) -> Result<Opening, Obstacle> {
        let (search, options) = search_and_options(&hello.room)
            .ok_or(RoomRefusal::UnknownCode)?
            .map_err(RoomRefusal::Invalid)?;
        let mut request =
            open_request(key, &hello.game, search, options, io).map_err(RoomRefusal::Invalid)?;
        // A server that has not joined its cluster yet knows no servers.
        if request.servers.is_empty() {
            return Err(Obstacle::Pending);
        }
        self.pay_for_search(io)?;
        let forbidden = self
            .pay_for_room(request.settings.info.is_persistent, io)
            .err();
        if let Some(refusal) = forbidden {
            if !matches!(request.search, RoomSearch::ByFilter { .. }) {
                return Err(refusal.into());
            }
            request.servers.clear();
        }
        request.settings.creator = self.requesters().first();
        Ok(Opening {
            key,
            change: DirectoryChange::Open(Box::new(request)),
            forbidden,
            result: None,
        })
    }

    fn wait_for_work(&self, io: &ServerIo<'_>) -> Result<(), Obstacle> {
        let debt = io.port.ledger.indebted_until(io.now, self.network);
        debt.map_or(Ok(()), |_| Err(Obstacle::Pending))
    }

    fn pay_for_search(&self, io: &mut ServerIo<'_>) -> Result<(), Obstacle> {
        self.wait_for_work(io)?;
        self.charge(Attempt::Search, io)?;
        let work = price::scan(io.directory.state().room_count());
        io.port.ledger.charge(io.now, self.network, work);
        Ok(())
    }

    /// Checks that the client may create a room, and charges the attempt.
    fn pay_for_room(&self, is_persistent: bool, io: &mut ServerIo<'_>) -> Result<(), RoomRefusal> {
        let creator = self.requesters().first();
        let is_anonymous = matches!(creator, Some(Requester::Site(_)));
        if !self
            .grant
            .as_ref()
            .is_some_and(|grant| grant.may_create_rooms)
            || is_persistent && is_anonymous && !io.config.rooms.allows_anonymous_persistent
        {
            return Err(RoomRefusal::NotAllowed);
        }
        io.port
            .ledger
            .check(creator, Holding::ROOM)
            .map_err(RoomRefusal::Exhausted)?;
        self.charge(Attempt::Create, io)
    }

    /// Hands a room to the client's version, if it can pass to that. Only a client that may enter
    /// the room can cause this.
    fn change_version(
        &mut self,
        room: &RoomRecord,
        hello: &Hello,
        io: &mut ServerIo<'_>,
    ) -> Result<(), Obstacle> {
        let (Some(settings), Some(grant)) = (&room.settings, &self.grant) else {
            return Ok(());
        };
        if !can_pass(room, &hello.game, io.config) {
            return Ok(());
        }
        let who = self.requesters();
        check_grant(
            grant,
            hash_join_key(hello.key),
            who,
            Some(settings),
            io.directory.state(),
        )?;
        check_password(hello.room.password(), who, Some(settings), io.now, io.port)?;
        Err(
            match directory::version_change(room, &hello.game, io.cluster) {
                Some(change) => self.submit(change, io),
                None => self.wait_for_agreement(io),
            },
        )
    }

    fn wait_for_agreement(&self, io: &ServerIo<'_>) -> Obstacle {
        if io.now < self.started_at + AGREEMENT_WAIT || io.cluster.agrees_on_games() {
            return Obstacle::Pending;
        }
        let refusal = Refusal::Room(RoomRefusal::Unavailable);
        Obstacle::Refused(Box::new(refusal), DISAGREEMENT.to_owned())
    }

    fn submit(&mut self, change: DirectoryChange, io: &mut ServerIo<'_>) -> Obstacle {
        if self.resubmit_at <= io.now && io.cluster.directory().leader().is_some() {
            self.resubmit_at = io.now + RESUBMIT_INTERVAL;
            directory::submit(io.now, change, io.cluster);
        }
        Obstacle::Pending
    }

    /// Verifies the token and the bans, once.
    fn verify(&mut self, token: &SignedToken, io: &mut ServerIo<'_>) -> Result<(), Obstacle> {
        if self.grant.is_some() {
            return Ok(());
        }
        let grant = match io.port.admission.verify(&token.0, None) {
            TokenVerdict::Valid(grant) => grant,
            TokenVerdict::Refused { fault, detail } => {
                return Err(Obstacle::Refused(Box::new(Refusal::Token(fault)), detail));
            }
            TokenVerdict::Undecided => return Err(Obstacle::Pending),
        };
        let (now, account) = (
            io.cluster.session_time(io.now),
            grant.admission.map(|admission| admission.account),
        );
        if let Some(ban) = io.directory.state().bans().find(now, account, self.network) {
            return Err(ban.refusal(now).into());
        }
        self.grant = Some(*grant);
        Ok(())
    }

    fn requesters(&self) -> Requesters {
        let admission = self.grant.as_ref().and_then(|grant| grant.admission);
        Requesters::new(admission.map(|admission| admission.account), self.network)
    }

    fn charge(&self, attempt: Attempt, io: &mut ServerIo<'_>) -> Result<(), RoomRefusal> {
        let is_allowed = io
            .port
            .ledger
            .take_attempt(io.now, self.requesters(), attempt);
        is_allowed.then_some(()).ok_or(RoomRefusal::TooManyAttempts)
    }
}
