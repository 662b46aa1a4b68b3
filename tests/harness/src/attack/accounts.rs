//! Attacks that forge a signed token, or use one for more than it grants.

use synced_protocol::{
    id::LogIndex,
    message::{Hello, Refusal, Resume, SignedToken},
    mutation::{Mutation, Rejection},
    room::{RoomCode, RoomOptions, RoomRefusal, RoomRequest},
    room_part::{Action, Operation, RoomFault, RoomPart},
};

use super::{
    access::answer,
    attacker::Attacker,
    ending::Ending,
    intruder::Intruder,
    rooms::{by_code, create, enter_with, hello},
};
use crate::{Failure, Outcome};

pub(super) const MODERATOR: &str = "moderator --role moderator";
/// `{"alg":"none"}` in Base64.
const UNSIGNED_HEADER: &str = "eyJhbGciOiJub25lIn0";

/// A person with a token.
pub(super) struct Account<'a> {
    attacker: &'a Attacker,
    token: SignedToken,
}

impl<'a> Account<'a> {
    /// `claims` are the account's name, and any flags of `synced token player`. The token is empty
    /// without an operator, so that the attacks still put a load on a server without tokens.
    pub(super) async fn new(attacker: &'a Attacker, claims: &str) -> Outcome<Self> {
        let token = match attacker.operator() {
            Some(operator) => {
                operator
                    .run(format!("token player --player {claims}"))
                    .await?
            }
            None => String::new(),
        };
        Ok(Self {
            attacker,
            token: SignedToken(token),
        })
    }

    pub(super) fn hello(&self, room: RoomRequest) -> Hello {
        Hello {
            token: self.token.clone(),
            ..hello(self.attacker, "user", room)
        }
    }

    /// A hello with this account's token, and the resume token of any player.
    pub(super) fn resuming(&self, player: &Intruder, room: RoomCode) -> Hello {
        let (token, cursor) = (player.welcome().token, LogIndex(u64::MAX));
        Hello {
            resume: Some(Resume { token, cursor }),
            ..self.hello(by_code(room))
        }
    }

    pub(super) async fn enter(&self, room: RoomRequest) -> Outcome<(Intruder, RoomCode)> {
        enter_with(self.attacker, self.hello(room)).await
    }

    /// A step that looks into another room with this account's token.
    pub(super) fn visit(&self, room: RoomCode) -> Mutation {
        let (path, action) = ("Nothing".to_owned(), Action::RequireExists);
        Mutation::InRoom(Box::new(RoomPart {
            room: room.to_string(),
            token: self.token.clone(),
            operations: vec![Operation { path, action }],
            ..RoomPart::default()
        }))
    }
}

/// Presents no token, tokens for another key and audience, an unsigned one, and changed claims.
pub(super) async fn forge_tokens(attacker: &Attacker) -> Outcome<Ending> {
    let own = Account::new(attacker, "troll").await?.token.0;
    let foreign = format!("{MODERATOR} --keys other-keys");
    let foreign = Account::new(attacker, &foreign).await?.token.0;
    let addressed = Account::new(attacker, "troll --audience elsewhere")
        .await?
        .token
        .0;
    let [own_claims, claims] =
        [&own, &foreign].map(|token| token.split('.').nth(1).unwrap_or_default());
    let (unsigned, changed) = (
        format!("{UNSIGNED_HEADER}.{claims}."),
        own.replace(own_claims, claims),
    );
    let mut ending = Ending::Completed;
    for token in [String::new(), foreign, addressed, unsigned, changed].map(SignedToken) {
        ending = answer(attacker, Account { attacker, token }.hello(create())).await?;
        if !matches!(ending, Ending::Refused(Refusal::Token(_))) {
            break;
        }
    }
    Ok(ending)
}

/// Takes a token for one room to others: by a join, a resume and a transaction.
pub(super) async fn leave_the_granted_room(attacker: &Attacker) -> Outcome<Ending> {
    let named = |name: &str| {
        RoomRequest::JoinOrCreate(Box::new(RoomOptions {
            name: name.to_owned(),
            ..RoomOptions::default()
        }))
    };
    let guest = Account::new(attacker, "guest").await?;
    let (_in_hall, (_elsewhere, code)) = (
        guest.enter(named("hall")).await?,
        guest.enter(create()).await?,
    );
    let limited = Account::new(attacker, "limited --room hall").await?;
    let (mut player, _) = limited.enter(named("hall")).await?;
    let refused = Ending::Refused(Refusal::Room(RoomRefusal::NotAllowed));
    for room in [
        by_code(code),
        RoomRequest::Default,
        create(),
        named("other"),
    ] {
        answer(attacker, limited.hello(room))
            .await?
            .require(&refused)?;
    }
    answer(attacker, limited.resuming(&player, code))
        .await?
        .require(&refused)?;
    match player.request(guest.visit(code)).await? {
        Ending::Rejected(Rejection::Room(RoomFault::Token(_))) => {
            player.request(limited.visit(code)).await
        }
        other => Err(Failure::new(format_args!(
            "another account's token ended with {other:?}"
        ))),
    }
}
