//! Attacks that enter a room without its code or password, or act in another player's name.

use synced_protocol::{
    control,
    game_server::Ticket,
    id::LogIndex,
    link::CloseCode,
    live::Datagram,
    message::{ClientMessage, DeviceKey, Hello, Resume, ResumeToken, ServerMessage},
    mutation::{Mutation, Rejection},
    room::{Password, RoomCode, RoomOptions, RoomRefusal, RoomRequest},
    room_part::{Action, Operation, RoomFault, RoomPart},
};
use tokio::sync::mpsc::unbounded_channel;

use super::{
    attacker::Attacker,
    ending::Ending,
    intruder::Intruder,
    rooms::{by_code, create, enter, hello},
};
use crate::{Failure, Outcome};

const PASSWORD: &str = "open sesame";
/// Twice the guesses that an address has at once, because it regains some during the attack.
const GUESSES: u32 = 40;

/// Makes a wrong guess from its number and the room's real code.
type Guess = fn(u32, RoomCode) -> (RoomCode, Password);

pub(super) fn wrong_code(number: u32, _: RoomCode) -> (RoomCode, Password) {
    (number.into(), Password::default())
}

pub(super) fn wrong_password(number: u32, code: RoomCode) -> (RoomCode, Password) {
    (code, Password(number.to_string()))
}

/// Follows each wrong guess with the right one, which must not stay recognizable.
pub(super) async fn guess_by_joining(attacker: &Attacker, guess: Guess) -> Outcome<Ending> {
    let (_owner, code) = lock_a_room(attacker).await?;
    let ask = |(code, password)| {
        attacker.ask(hello(attacker, "try", RoomRequest::Code { code, password }))
    };
    for number in 0..GUESSES {
        if ask(guess(number, code)).await?.is_ok() {
            return Err(Failure::new("a wrong guess was welcomed"));
        }
        match ask((code, password())).await? {
            Ok((raw, welcome)) => Intruder::new(raw, welcome).leave().await,
            Err(refusal) => return Ok(Ending::Refused(refusal)),
        }
    }
    Ok(Ending::Completed)
}

/// Like [`guess_by_joining`], with transactions from another room.
pub(super) async fn guess_by_visiting(attacker: &Attacker, guess: Guess) -> Outcome<Ending> {
    const LET_IN: Ending = Ending::Rejected(Rejection::Room(RoomFault::PathMissing(0)));
    let (_owner, code) = lock_a_room(attacker).await?;
    let (mut visitor, _) = enter(attacker, "visit", create()).await?;
    for number in 0..GUESSES {
        if visitor.request(visit(guess(number, code))).await? == LET_IN {
            return Err(Failure::new("a wrong guess was let in"));
        }
        let ending = visitor.request(visit((code, password()))).await?;
        if ending != LET_IN {
            return Ok(ending);
        }
    }
    Ok(Ending::Completed)
}

pub(super) async fn visit_without_the_password(attacker: &Attacker) -> Outcome<Ending> {
    let (_owner, code) = lock_a_room(attacker).await?;
    let (mut visitor, _) = enter(attacker, "visit", create()).await?;
    visitor.request(visit((code, Password::default()))).await
}

/// Watching needs no password and already attaches the connection to the room. The hello then asks
/// for a new room, or for this one.
pub(super) async fn watch_before_joining(attacker: &Attacker) -> Outcome<Ending> {
    let (_owner, code) = lock_a_room(attacker).await?;
    let mut endings = Vec::new();
    for room in [create(), by_code(code)] {
        let (mut raw, (sender, mut frames)) = (attacker.connect().await?, unbounded_channel());
        raw.listen(move |frame| _ = sender.send(frame));
        raw.send_first(&ClientMessage::Watch { room: Some(code) })
            .await?;
        frames.recv().await;
        raw.send(&ClientMessage::Hello(hello(attacker, "watch", room)))
            .await?;
        endings.push(loop {
            let frame = frames
                .recv()
                .await
                .ok_or_else(|| Failure::new("the hello got no answer"))?;
            match control::decode(&frame).map_err(Failure::new)? {
                ServerMessage::Refused(refusal) => break Ending::Refused(refusal),
                ServerMessage::Welcome(_) => break Ending::Completed,
                _ => {}
            }
        });
    }
    common(&endings)
}

/// Watches a room, and then asks for the default room, which has no password.
pub(super) async fn switch_rooms_after_watching(attacker: &Attacker) -> Outcome<Ending> {
    let (_owner, code) = lock_a_room(attacker).await?;
    let mut raw = attacker.connect().await?;
    raw.send_first(&ClientMessage::Watch { room: Some(code) })
        .await?;
    raw.send(&ClientMessage::Hello(attacker.hello("switch")))
        .await?;
    raw.ending_or(CloseCode::Malformed).await
}

/// Presents the owner's token with a wrong signature, and the token of the same id in another room.
pub(super) async fn forge_resume_tokens(attacker: &Attacker) -> Outcome<Ending> {
    let (owner, code) = lock_a_room(attacker).await?;
    let (stranger, _) = enter(attacker, "token", create()).await?;
    let [mut blank, mut altered, mut derived] = [owner.welcome().token; 3];
    blank.0[8..].fill(0);
    altered.0[23] ^= 1;
    // Every player of the room knows its incarnation.
    derived.0[8..].copy_from_slice(&u128::from(owner.welcome().incarnation).to_le_bytes());
    let mut endings = Vec::new();
    for token in [blank, altered, derived, stranger.welcome().token] {
        endings.push(present(attacker, code, token).await?);
    }
    common(&endings)
}

pub(super) async fn forge_a_ticket(attacker: &Attacker) -> Outcome<Ending> {
    let (_owner, code) = lock_a_room(attacker).await?;
    let ticket = format!("{code}:00000000ffffffff{:032}", 0).parse::<Ticket>();
    present(attacker, code, ticket.map_err(Failure::new)?.key).await
}

/// Presents the device key of a player who is in the room.
pub(super) async fn return_without_the_password(attacker: &Attacker) -> Outcome<Ending> {
    let (_owner, code) = lock_a_room(attacker).await?;
    let on_device = |password| Hello {
        device: Some(DeviceKey([1; 16])),
        ..hello(attacker, "device", RoomRequest::Code { code, password })
    };
    let _present = attacker
        .ask(on_device(password()))
        .await?
        .map_err(Failure::new)?;
    answer(attacker, on_device(Password::default())).await
}

/// Sends well-formed datagrams that name another player as their sender. Fails unless each one ends
/// its connection.
pub(super) async fn forge_senders(attacker: &Attacker) -> Outcome<Ending> {
    let (victim, code) = enter(attacker, "sender", create()).await?;
    let sender = u8::try_from(victim.player().0).map_err(Failure::new)?;
    // Each datagram is its kind, the sender and the rest.
    for (name, kind, rest) in [
        ("pose", 2, vec![0; 23]),
        ("message", 11, vec![0, 3, 0, 2, 1, 9]),
        ("forwarded message", 12, vec![2, 1, 9]),
        ("relayed speech", 14, [&[0, 228][..], &[0; 30]].concat()),
        ("voice", 15, vec![0; 10]),
    ] {
        let datagram = [vec![kind, sender], rest].concat();
        Datagram::decode(&datagram)
            .map_err(|error| Failure::new(format_args!("the {name}: {error}")))?;
        let (mut forger, _) = enter(attacker, "sender", by_code(code)).await?;
        forger.raw().datagram(&datagram)?;
        let ending = forger.raw().ending_or(CloseCode::Malformed).await?;
        if ending != Ending::CutOff(CloseCode::Malformed) {
            return Ok(ending);
        }
    }
    Ok(Ending::Completed)
}

/// The ending of a transaction that a room does not let in.
pub(super) const fn refused_visit(refusal: RoomRefusal) -> Ending {
    Ending::Rejected(Rejection::Room(RoomFault::Refused(refusal)))
}

fn password() -> Password {
    Password(PASSWORD.to_owned())
}

async fn lock_a_room(attacker: &Attacker) -> Outcome<(Intruder, RoomCode)> {
    let options = RoomOptions {
        password: password(),
        ..RoomOptions::default()
    };
    enter(attacker, "lock", RoomRequest::Create(Box::new(options))).await
}

fn visit((code, password): (RoomCode, Password)) -> Mutation {
    let (path, action) = ("Nothing".to_owned(), Action::RequireExists);
    Mutation::InRoom(Box::new(RoomPart {
        room: code.to_string(),
        password,
        operations: vec![Operation { path, action }],
        ..RoomPart::default()
    }))
}

async fn present(attacker: &Attacker, code: RoomCode, token: ResumeToken) -> Outcome<Ending> {
    let resume = Some(Resume {
        token,
        cursor: LogIndex(0),
    });
    answer(
        attacker,
        Hello {
            resume,
            ..hello(attacker, "token", by_code(code))
        },
    )
    .await
}

pub(super) async fn answer(attacker: &Attacker, hello: Hello) -> Outcome<Ending> {
    Ok(attacker
        .ask(hello)
        .await?
        .map_or_else(Ending::Refused, |_| Ending::Completed))
}

/// Returns the ending that all variants of an attack share.
fn common(endings: &[Ending]) -> Outcome<Ending> {
    let shared = endings
        .first()
        .filter(|first| endings.iter().all(|ending| ending == *first));
    shared
        .cloned()
        .ok_or_else(|| Failure::new(format_args!("the endings differ: {endings:?}")))
}
