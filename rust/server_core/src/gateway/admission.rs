//! Who may join: checks the signed tokens that players bring, before they cost anything.

use std::{collections::BTreeMap, fmt};

use synced_protocol::{
    id::PlayerId,
    limits::MAX_TOKEN_BYTES,
    link::{CloseCode, ConnectionId},
    message::{AccountHash, Admission, Hello, Refusal, TokenFault},
    short_text::Role,
    time::Micros,
};
use synced_world::Player;

use crate::{config::TOKEN_RETRY, server::Server, timers::Timer};

/// Checks players' signed tokens.
pub trait TokenVerifier: fmt::Debug + Send {
    /// Checks a token, without waiting for anything. The token is never empty.
    fn verify(&mut self, token: &str) -> TokenVerdict;

    /// What the tokens of an account have in their [`Admission`].
    fn account(&self, subject: &str) -> AccountHash;
}

/// What a [`TokenVerifier`] says.
#[derive(Debug)]
pub enum TokenVerdict {
    /// The player may join.
    Valid(Box<Grant>),
    /// The player may not.
    Refused {
        /// What the player is told.
        fault: TokenFault,
        /// What the log tells beyond that.
        detail: String,
    },
    /// It is not known yet, and has to be asked again.
    Undecided,
}

/// What a valid token says of a player.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Grant {
    /// The account as the log names it.
    pub subject: String,
    /// The display name, if the token has one; else the game's counts.
    pub name: Option<String>,
    /// At most [`MAX_ROLES`](synced_protocol::limits::MAX_ROLES).
    pub roles: Vec<Role>,
    /// What all servers remember.
    pub admission: Option<Admission>,
}

/// The verifier, if players need tokens, and those whose token is not decided yet.
#[derive(Debug, Default)]
pub(crate) struct TokenCheck {
    verifier: Option<Box<dyn TokenVerifier>>,
    undecided: BTreeMap<ConnectionId, Hello>,
}

impl Server {
    /// Lets only those join whose signed token is valid.
    pub fn require_tokens(&mut self, verifier: Box<dyn TokenVerifier>) {
        self.token_check.verifier = Some(verifier);
    }

    /// What players of an account are known by.
    ///
    /// # Errors
    /// When there are no accounts.
    pub(crate) fn account(&self, subject: &str) -> Result<AccountHash, String> {
        let verifier = self.token_check.verifier.as_ref();
        let verifier =
            verifier.ok_or("players have no accounts here, since the server asks for no tokens")?;
        Ok(verifier.account(subject))
    }

    /// What a client's token grants. Who is a player already needs none, until the time for that is over. `None` if it is not known yet:
    /// the hello is then handled again later.
    ///
    /// # Errors
    /// After the client was told why it is refused.
    pub(crate) fn admit(
        &mut self,
        now: Micros,
        id: ConnectionId,
        hello: &Hello,
        returning: Option<PlayerId>,
    ) -> Result<Option<Grant>, CloseCode> {
        let is_late = returning.is_some_and(|player| !self.may_return(now, player));
        if returning.is_some() && !is_late {
            return Ok(Some(Grant::default()));
        }
        let has_left = self.has_left(hello);
        let Some(verifier) = &mut self.token_check.verifier else {
            return Ok(Some(Grant::default()));
        };
        let refused = |fault, detail: &str| TokenVerdict::Refused {
            fault,
            detail: detail.to_owned(),
        };
        let verdict = match hello.token.0.as_str() {
            _ if is_late => refused(TokenFault::Expired, "too long ago to resume the session"),
            // Its account may have joined anew since, and must not be thrown out by who cannot go on anyway.
            _ if has_left => refused(TokenFault::Expired, "the player has left"),
            "" => refused(TokenFault::Missing, ""),
            token if token.len() > MAX_TOKEN_BYTES => {
                refused(TokenFault::Invalid, "it is too long")
            }
            token => verifier.verify(token),
        };
        match verdict {
            TokenVerdict::Valid(grant) => Ok(Some(*grant)),
            TokenVerdict::Refused { fault, detail } => {
                let refused = self.refuse_because(now, id, Refusal::Token(fault), &detail);
                refused.map(|()| None)
            }
            TokenVerdict::Undecided => {
                self.token_check.undecided.insert(id, hello.clone());
                self.timers.set(now + TOKEN_RETRY, Timer::Token(id));
                Ok(None)
            }
        }
    }

    /// Handles a hello again whose token was not decided.
    pub(crate) fn retry_token(&mut self, now: Micros, id: ConnectionId) {
        let hello = self.token_check.undecided.remove(&id);
        let connection = self.connections.get(&id);
        if let Some(hello) = hello
            && connection.is_some_and(|connection| !connection.is_of_player())
            && let Err(code) = self.on_hello(now, id, hello)
        {
            self.disconnect(now, id, code);
        }
    }

    /// Whether a player may resume the session, however long ago the signed token has expired.
    fn may_return(&self, now: Micros, player: PlayerId) -> bool {
        let admission = self.world.player(player).and_then(Player::admission);
        admission.is_none_or(|admission| self.session_time(now) <= admission.resumes_until)
    }

    /// Tells where a player who has joined comes from, and the account of the signed token.
    pub(crate) fn log_subject(&self, id: ConnectionId, player: PlayerId, subject: &str) {
        if let Some(connection) = self.connections.get(&id) {
            let (remote, player) = (connection.remote, player.0);
            let account = (!subject.is_empty()).then_some(subject);
            tracing::info!(connection = id.0, player, %remote, account, "is connected to this server");
        }
    }

    /// Whether the client was a player of this session, who has left for good.
    fn has_left(&self, hello: &Hello) -> bool {
        let token = hello
            .resume
            .and_then(|resume| self.sessions.read_token(resume.token));
        token.is_some_and(|token| {
            token.player <= self.world.last_player() && self.world.player(token.player).is_none()
        })
    }
}
