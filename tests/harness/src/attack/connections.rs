//! Attacks with too many connections, and with connections that stall.

use synced_protocol::{link::CloseCode, message::ClientMessage};
use synced_transport::limits::{CONNECTIONS_MAX, SITE_HANDSHAKES};
use tokio::task::{spawn_blocking, yield_now};

use super::{
    attacker::Attacker, ending::Ending, intruder::Intruder, malformed::write_half_a_frame,
    raw::runtime,
};
use crate::{Failure, Outcome};

/// The line that some attacks try to forge in the server's log, with a line break in a name.
pub const FORGED_LINE: &str = "2000-01-01T00:00:00Z ERROR all is lost";
const VISITS: u64 = 5;
const DEAF_PLAYERS: usize = 16;
const HANDSHAKES: u64 = 300;

pub(super) async fn say_nothing(attacker: &Attacker) -> Outcome<Ending> {
    attacker.connect().await?.ending().await
}

pub(super) async fn join_and_leave(attacker: &Attacker) -> Outcome<Ending> {
    for number in attacker.rounds(VISITS) {
        attacker.join(&forging_name(number)).await?.leave().await;
    }
    Ok(Ending::Completed)
}

/// Asks for a game that the server does not have, and whose name it may log.
pub(super) async fn be_refused(attacker: &Attacker) -> Outcome<Ending> {
    let mut ending = Ending::Completed;
    for number in attacker.rounds(1) {
        let mut hello = attacker.hello("refused");
        hello.game.name = forging_name(number);
        let mut raw = attacker.connect().await?;
        raw.send_first(&ClientMessage::Hello(hello)).await?;
        ending = raw.ending_or(CloseCode::Refused).await?;
    }
    Ok(ending)
}

/// Joins and never reads, so that the other players' writes fill every buffer for these clients.
pub(super) async fn never_read(attacker: &Attacker) -> Outcome<Ending> {
    let mut deaf = Vec::new();
    for number in attacker.rounds(1).take(DEAF_PLAYERS) {
        match attacker
            .ask(attacker.hello(&format!("{number} is deaf")))
            .await?
        {
            Ok((raw, _)) => deaf.push(raw),
            Err(refusal) => return Ok(Ending::Refused(refusal)),
        }
    }
    deaf[0].ending().await
}

/// Opens more idle connections than the server accepts.
pub(super) async fn watch(attacker: &Attacker) -> Outcome<Ending> {
    let mut open = Vec::new();
    for _ in 0..=CONNECTIONS_MAX {
        let Ok(mut raw) = attacker.connect().await else {
            return Ok(Ending::NotAccepted);
        };
        raw.send_first(&ClientMessage::Watch { room: None }).await?;
        open.push(raw);
    }
    Ok(Ending::Completed)
}

/// Closes each connection at once, so that only the rate limit applies.
pub(super) async fn connect_and_close(attacker: &Attacker) -> Outcome<Ending> {
    // On a busy machine, one connection after the other would be hardly faster than the limit.
    let connect = async || attacker.connect().await.is_ok();
    for _ in 0..3 * SITE_HANDSHAKES.burst {
        if tokio::join!(connect(), connect(), connect(), connect()) != (true, true, true, true) {
            return Ok(Ending::NotAccepted);
        }
    }
    Ok(Ending::Completed)
}

/// Joins until the server refuses, and keeps the seats.
pub(super) async fn take_every_seat(attacker: &Attacker) -> Outcome<Ending> {
    loop {
        let hello = attacker.hello(&format!("{} sits", attacker.joins()));
        match attacker.ask(hello).await? {
            Ok((raw, welcome)) => attacker.hold(Intruder::new(raw, welcome)),
            Err(refusal) => return Ok(Ending::Refused(refusal)),
        }
    }
}

/// Sends only the first packet of each handshake.
pub(super) async fn abandon_handshakes(attacker: &Attacker) -> Outcome<Ending> {
    for _ in attacker.rounds(HANDSHAKES) {
        let dialer = attacker.dialer().clone();
        vanish_after(async move { dialer.begin_handshake() }).await?;
    }
    Ok(Ending::Completed)
}

/// The server must time the connection out.
pub(super) async fn vanish_within_a_frame(attacker: &Attacker) -> Outcome<Ending> {
    let (dialer, hello) = (attacker.dialer().clone(), attacker.hello("vanishes"));
    let stall = async move {
        let mut raw = dialer.connect().await?;
        raw.say_hello(hello).await?;
        write_half_a_frame(&mut raw).await?;
        Ok(raw)
    };
    vanish_after(stall).await?;
    Ok(Ending::Completed)
}

/// Runs `open` on its own runtime, which stops before the connection can send its close.
async fn vanish_after<T>(open: impl Future<Output = Outcome<T>> + Send + 'static) -> Outcome {
    let vanish = move || {
        let runtime = runtime()?;
        let connection = runtime.block_on(open)?;
        runtime.block_on(yield_now());
        runtime.shutdown_background();
        drop(connection);
        Ok(())
    };
    spawn_blocking(vanish).await.map_err(Failure::new)?
}

/// A name that would add a line to a log, and clear the terminal that shows it.
fn forging_name(number: u64) -> String {
    format!("{number}\n{FORGED_LINE}\u{1b}[2J")
}
