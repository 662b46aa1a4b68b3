//! Every attack that has harmed a server in the past, or could do so.

use std::{pin::Pin, time::Duration};

use synced_protocol::{
    link::CloseCode,
    message::{Refusal, TokenFault},
    mutation::{Limit, Rejection},
    network::Resource,
    player_report::ReportOutcome,
    room::RoomRefusal,
    room_part::RoomFault,
    time::Micros,
};
use tokio::time::timeout;

use super::{
    access, accounts,
    attacker::{Attacker, Effort},
    audience::{self, Load},
    cheats, connections,
    ending::Ending,
    floods, malformed, moderation, rooms, sketches, world,
};
use crate::{Failure, Outcome};

/// The duration of a sustained attack.
const SUSTAINED_TIME: Duration = Duration::from_secs(1);
/// The timeout of a single attack, which exceeds every timeout of the server.
const SINGLE_TIME_MAX: Duration = Duration::from_secs(120);

type Running<'a> = Pin<Box<dyn Future<Output = Outcome<Ending>> + 'a>>;

/// One way to misbehave, and the reaction that a correct server shows.
#[derive(Debug)]
pub struct Attack {
    /// A noun phrase, which is unique in the table.
    pub name: &'static str,
    /// The result of [`run`](Self::run) for an attacker that has used none of its quotas.
    pub expected: Ending,
    code: fn(&Attacker) -> Running<'_>,
}

/// All attacks. One attacker may run them in this order, so the later ones may find its quotas
/// used up.
pub static ATTACKS: &[Attack] = &[
    Attack {
        name: "junk at the port",
        expected: Ending::Completed,
        code: |attacker| Box::pin(malformed::throw_junk_at_the_port(attacker)),
    },
    Attack {
        name: "damaged messages",
        expected: Ending::Completed,
        code: |attacker| Box::pin(malformed::damage_messages(attacker)),
    },
    Attack {
        name: "joining and leaving",
        expected: Ending::Completed,
        code: |attacker| Box::pin(connections::join_and_leave(attacker)),
    },
    Attack {
        name: "refusals",
        expected: Ending::CutOff(CloseCode::Refused),
        code: |attacker| Box::pin(connections::be_refused(attacker)),
    },
    Attack {
        name: "repeated hellos",
        expected: Ending::CutOff(CloseCode::Flooding),
        code: |attacker| Box::pin(floods::repeat_hello(attacker)),
    },
    Attack {
        name: "a tree that moves",
        expected: Ending::Rejected(Rejection::TooLarge(Limit::TouchedNodes)),
        code: |attacker| Box::pin(world::move_tree(attacker)),
    },
    Attack {
        name: "spawning and despawning",
        expected: Ending::Confirmed,
        code: |attacker| Box::pin(world::use_up_ids(attacker)),
    },
    Attack {
        name: "nodes of scenes",
        expected: Ending::Confirmed,
        code: |attacker| Box::pin(world::take_scene(attacker)),
    },
    Attack {
        name: "a full world",
        expected: Ending::Completed,
        code: |attacker| Box::pin(world::fill(attacker)),
    },
    Attack {
        name: "streams",
        expected: Ending::Completed,
        code: |attacker| Box::pin(floods::stream(attacker, Micros::ZERO)),
    },
    Attack {
        name: "streams with future timestamps",
        expected: Ending::Completed,
        code: |attacker| Box::pin(floods::stream(attacker, Micros::from_millis(400))),
    },
    Attack {
        name: "players who do not read",
        expected: Ending::CutOff(CloseCode::TooSlow),
        code: |attacker| Box::pin(connections::never_read(attacker)),
    },
    Attack {
        name: "connections that watch",
        expected: Ending::NotAccepted,
        code: |attacker| Box::pin(connections::watch(attacker)),
    },
    Attack {
        name: "silence",
        expected: Ending::CutOff(CloseCode::HandshakeTimeout),
        code: |attacker| Box::pin(connections::say_nothing(attacker)),
    },
    Attack {
        name: "another protocol",
        expected: Ending::CutOff(CloseCode::Malformed),
        code: |attacker| Box::pin(malformed::speak_http(attacker)),
    },
    Attack {
        name: "an oversize frame",
        expected: Ending::CutOff(CloseCode::Malformed),
        code: |attacker| Box::pin(malformed::claim_an_oversize_frame(attacker)),
    },
    Attack {
        name: "a truncated frame",
        expected: Ending::CutOff(CloseCode::Malformed),
        code: |attacker| Box::pin(malformed::break_off_within_a_frame(attacker)),
    },
    Attack {
        name: "a junk frame",
        expected: Ending::CutOff(CloseCode::Malformed),
        code: |attacker| Box::pin(malformed::send_a_junk_frame(attacker)),
    },
    Attack {
        name: "junk datagrams",
        expected: Ending::CutOff(CloseCode::Malformed),
        code: |attacker| Box::pin(malformed::send_junk_datagrams(attacker)),
    },
    Attack {
        name: "a flood of proposals",
        expected: Ending::CutOff(CloseCode::Flooding),
        code: |attacker| Box::pin(floods::propose(attacker)),
    },
    Attack {
        name: "a flood of datagrams",
        expected: Ending::CutOff(CloseCode::Flooding),
        code: |attacker| Box::pin(floods::ping(attacker)),
    },
    Attack {
        name: "vanishing within a frame",
        expected: Ending::Completed,
        code: |attacker| Box::pin(connections::vanish_within_a_frame(attacker)),
    },
    Attack {
        name: "a duplicated item",
        expected: Ending::Rejected(Rejection::Room(RoomFault::PathMissing(0))),
        code: |attacker| Box::pin(cheats::duplicate_an_item(attacker)),
    },
    Attack {
        name: "a probe for a hidden path",
        expected: Ending::Confirmed,
        code: |attacker| Box::pin(cheats::probe_a_hidden_path(attacker)),
    },
    Attack {
        name: "a stowaway",
        expected: Ending::Confirmed,
        code: |attacker| Box::pin(cheats::stow_away(attacker)),
    },
    Attack {
        name: "a declaration at the root",
        expected: Ending::Rejected(Rejection::Room(RoomFault::PathMissing(0))),
        code: |attacker| Box::pin(cheats::declare_at_the_root(attacker)),
    },
    Attack {
        name: "chosen first values",
        expected: Ending::Rejected(Rejection::Room(RoomFault::RequirementFailed(0))),
        code: |attacker| Box::pin(cheats::choose_first_values(attacker)),
    },
    Attack {
        name: "a flood of avatars",
        expected: Ending::Rejected(Rejection::TooLarge(Limit::Spawns)),
        code: |attacker| Box::pin(cheats::flood_with_avatars(attacker)),
    },
    Attack {
        name: "a write to a released body",
        expected: Ending::Rejected(Rejection::ServerOnly(cheats::BALL)),
        code: |attacker| Box::pin(cheats::move_a_released_body(attacker)),
    },
    Attack {
        name: "minted coins",
        expected: Ending::Rejected(Rejection::Room(RoomFault::RequirementFailed(0))),
        code: |attacker| Box::pin(cheats::mint_coins(attacker)),
    },
    Attack {
        name: "live values for a crowd",
        expected: Ending::Completed,
        code: |attacker| Box::pin(audience::flood(attacker, Load::Values)),
    },
    Attack {
        name: "baselines for a crowd",
        expected: Ending::Completed,
        code: |attacker| Box::pin(audience::flood(attacker, Load::Baselines)),
    },
    Attack {
        name: "trackers for a crowd",
        expected: Ending::Completed,
        code: |attacker| Box::pin(audience::flood(attacker, Load::Trackers)),
    },
    Attack {
        name: "messages for a crowd",
        expected: Ending::Completed,
        code: |attacker| Box::pin(audience::flood(attacker, Load::Messages)),
    },
    Attack {
        name: "all live data in small rooms",
        expected: Ending::Completed,
        code: |attacker| Box::pin(audience::flood(attacker, Load::Mixed)),
    },
    Attack {
        name: "a probe for a hidden player",
        expected: Ending::Completed,
        code: |attacker| Box::pin(audience::probe_for_a_player(attacker)),
    },
    Attack {
        name: "slow joins",
        expected: Ending::Completed,
        code: |attacker| Box::pin(rooms::join_slowly(attacker)),
    },
    Attack {
        name: "returns to a large room",
        expected: Ending::CutOff(CloseCode::Flooding),
        code: |attacker| Box::pin(rooms::return_often(attacker)),
    },
    Attack {
        name: "path lookups",
        expected: Ending::Confirmed,
        code: |attacker| Box::pin(rooms::look_up_paths(attacker)),
    },
    Attack {
        name: "level reports",
        expected: Ending::Confirmed,
        code: |attacker| Box::pin(rooms::report_levels(attacker)),
    },
    Attack {
        name: "loud voices",
        expected: Ending::Completed,
        code: |attacker| Box::pin(rooms::shout(attacker)),
    },
    Attack {
        name: "a bait for quick matches",
        expected: Ending::Completed,
        code: |attacker| Box::pin(rooms::bait_quick_matches(attacker)),
    },
    Attack {
        name: "many full rooms",
        expected: Ending::Rejected(Rejection::Exhausted(Resource::AddressMemory)),
        code: |attacker| Box::pin(rooms::fill_many(attacker)),
    },
    Attack {
        name: "guessing names",
        expected: Ending::Refused(Refusal::Room(RoomRefusal::TooManyAttempts)),
        code: |attacker| Box::pin(rooms::guess_names(attacker)),
    },
    Attack {
        name: "a gesture between decoys",
        expected: moderation::STORED,
        code: |attacker| Box::pin(moderation::hide_a_gesture(attacker)),
    },
    Attack {
        name: "a ban of the witness",
        expected: moderation::STORED,
        code: |attacker| Box::pin(moderation::ban_a_witness(attacker)),
    },
    Attack {
        name: "leaving before a ban",
        expected: Ending::Rejected(Rejection::Room(RoomFault::Banned)),
        code: |attacker| Box::pin(moderation::leave_before_a_ban(attacker)),
    },
    Attack {
        name: "overruling a moderator",
        expected: moderation::RANK_TOO_LOW,
        code: |attacker| Box::pin(moderation::overrule_a_moderator(attacker)),
    },
    Attack {
        name: "kicks of higher ranks",
        expected: moderation::RANK_TOO_LOW,
        code: |attacker| Box::pin(moderation::exceed_a_rank(attacker)),
    },
    Attack {
        name: "false reports",
        expected: Ending::Reported(ReportOutcome::TooMany),
        code: |attacker| Box::pin(moderation::abuse_reports(attacker)),
    },
    Attack {
        name: "forged signed tokens",
        expected: Ending::Refused(Refusal::Token(TokenFault::Invalid)),
        code: |attacker| Box::pin(accounts::forge_tokens(attacker)),
    },
    Attack {
        name: "a token for another room",
        expected: access::refused_visit(RoomRefusal::NotAllowed),
        code: |attacker| Box::pin(accounts::leave_the_granted_room(attacker)),
    },
    Attack {
        name: "forged sketches",
        expected: Ending::Completed,
        code: |attacker| Box::pin(sketches::forge(attacker)),
    },
    Attack {
        name: "forged senders",
        expected: Ending::Completed,
        code: |attacker| Box::pin(access::forge_senders(attacker)),
    },
    Attack {
        name: "forged resume tokens",
        expected: Ending::Refused(Refusal::Room(RoomRefusal::WrongPassword)),
        code: |attacker| Box::pin(access::forge_resume_tokens(attacker)),
    },
    Attack {
        name: "a forged ticket",
        expected: Ending::Refused(Refusal::Token(TokenFault::Invalid)),
        code: |attacker| Box::pin(access::forge_a_ticket(attacker)),
    },
    Attack {
        name: "watching to skip a password",
        expected: Ending::Refused(Refusal::Room(RoomRefusal::WrongPassword)),
        code: |attacker| Box::pin(access::watch_before_joining(attacker)),
    },
    Attack {
        name: "watching one room and joining another",
        expected: Ending::CutOff(CloseCode::Malformed),
        code: |attacker| Box::pin(access::switch_rooms_after_watching(attacker)),
    },
    Attack {
        name: "a return without the password",
        expected: Ending::Refused(Refusal::Room(RoomRefusal::WrongPassword)),
        code: |attacker| Box::pin(access::return_without_the_password(attacker)),
    },
    Attack {
        name: "a visit without the password",
        expected: access::refused_visit(RoomRefusal::WrongPassword),
        code: |attacker| Box::pin(access::visit_without_the_password(attacker)),
    },
    Attack {
        name: "guessing passwords in transactions",
        expected: access::refused_visit(RoomRefusal::TooManyAttempts),
        code: |attacker| Box::pin(access::guess_by_visiting(attacker, access::wrong_password)),
    },
    Attack {
        name: "guessing passwords",
        expected: Ending::Refused(Refusal::Room(RoomRefusal::TooManyAttempts)),
        code: |attacker| Box::pin(access::guess_by_joining(attacker, access::wrong_password)),
    },
    Attack {
        name: "guessing codes in transactions",
        expected: access::refused_visit(RoomRefusal::TooManyAttempts),
        code: |attacker| Box::pin(access::guess_by_visiting(attacker, access::wrong_code)),
    },
    Attack {
        name: "guessing codes",
        expected: Ending::Refused(Refusal::Room(RoomRefusal::TooManyAttempts)),
        code: |attacker| Box::pin(access::guess_by_joining(attacker, access::wrong_code)),
    },
    Attack {
        name: "taking every seat",
        expected: Ending::Refused(Refusal::NetworkFull),
        code: |attacker| Box::pin(connections::take_every_seat(attacker)),
    },
    Attack {
        name: "connecting too often",
        expected: Ending::NotAccepted,
        code: |attacker| Box::pin(connections::connect_and_close(attacker)),
    },
    Attack {
        name: "abandoned handshakes",
        expected: Ending::Completed,
        code: |attacker| Box::pin(connections::abandon_handshakes(attacker)),
    },
];

/// The attacks that create rooms on a standalone server. They need about ten seconds to build up.
pub const IN_OWN_ROOMS: [&str; 14] = [
    "live values for a crowd",
    "baselines for a crowd",
    "trackers for a crowd",
    "messages for a crowd",
    "all live data in small rooms",
    "a probe for a hidden player",
    "level reports",
    "slow joins",
    "returns to a large room",
    "path lookups",
    "loud voices",
    "a bait for quick matches",
    "many full rooms",
    "guessing names",
];

/// The attacks whose endings need a server with [these rules](super::scene_rules), host rights and
/// a world on disk.
pub const CHEATS: [&str; 8] = [
    "a duplicated item",
    "a probe for a hidden path",
    "a stowaway",
    "a declaration at the root",
    "chosen first values",
    "a flood of avatars",
    "a write to a released body",
    "minted coins",
];

/// The attacks whose endings need an [operator](Attacker::with_operator), and a server with that
/// operator's key and with host rights.
pub const WITH_ACCOUNTS: [&str; 8] = [
    "a gesture between decoys",
    "a ban of the witness",
    "leaving before a ban",
    "overruling a moderator",
    "kicks of higher ranks",
    "false reports",
    "forged signed tokens",
    "a token for another room",
];

impl Attack {
    /// Finds an attack in the table.
    ///
    /// # Errors
    /// Fails if no attack has this name.
    pub fn named(name: &str) -> Outcome<&'static Self> {
        let found = ATTACKS.iter().find(|attack| attack.name == name);
        found.ok_or_else(|| Failure::new(format_args!("no attack is named \"{name}\"")))
    }

    /// Runs the attack just long enough to provoke the server's reaction.
    ///
    /// # Errors
    /// Fails unless the attack has its expected ending.
    pub fn run(&self, attacker: &Attacker) -> Outcome {
        let fault = match self.run_for(attacker, Effort::Single, SINGLE_TIME_MAX) {
            Some(Ok(ending)) if ending == self.expected => return Ok(()),
            Some(Ok(ending)) => format!("{ending:?}"),
            Some(Err(error)) => format!("the error \"{error}\""),
            None => "a timeout".to_owned(),
        };
        let Self { name, expected, .. } = self;
        Err(Failure::new(format_args!(
            "the attack \"{name}\" ended with {fault} instead of {expected:?}"
        )))
    }

    /// Presses the attack for a second, unless the server ends it earlier. Returns a line that
    /// tells how it ended. Any ending is possible, because quotas may run out and servers may fail.
    pub fn sustain(&self, attacker: &Attacker) -> String {
        self.sustain_for(attacker, SUSTAINED_TIME)
    }

    /// Like [`sustain`](Self::sustain), for any time.
    pub fn sustain_for(&self, attacker: &Attacker, time: Duration) -> String {
        let ended = self.run_for(attacker, Effort::Sustained, time);
        attacker.release();
        let name = self.name;
        match ended {
            Some(Ok(ending)) => format!("{name}: {ending:?}"),
            Some(Err(error)) => format!("{name}: {error}"),
            None => format!("{name}: ran until its time limit"),
        }
    }

    /// Returns `None` if the time is up.
    fn run_for(
        &self,
        attacker: &Attacker,
        effort: Effort,
        time: Duration,
    ) -> Option<Outcome<Ending>> {
        attacker.set_effort(effort);
        attacker.block_on(async { timeout(time, (self.code)(attacker)).await.ok() })
    }
}
