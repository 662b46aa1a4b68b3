//! An adversary: modified clients that send arbitrary well-formed requests from one address, beside
//! honest players, to servers with scene rules.
//!
//! Each seed is played twice, with different hidden state. The run checks that
//! - items and coins are conserved, and attachments stay sound;
//! - nothing changes without the right to change it;
//! - the ledger has charged the adversary for its entries and its audience, and keeps it within its
//!   shares, also during the flood with which six seeds in seven end;
//! - the adversary receives the same frames and datagrams in both plays (*noninterference*: Goguen
//!   and Meseguer, "Security Policies and Security Models", 1982).
//!
//! Only games read contacts, so the adversary then forges those in a [physics game](physics).

mod client;
mod coverage;
mod dealer;
mod game;
mod play;
mod referee;
mod requests;

use bytes::Bytes;
use synced_protocol::{control, id::mix, live::Datagram, message::ServerMessage};

use self::{
    play::{Finale, Play},
    requests::{Flood, Stream},
};
use crate::{
    checker::{Invariant, Violation, ensure},
    physics,
    plan::{AdversaryPlan, PhysicsPlan},
    report::RunReport,
    simulation::environment::SimulationConfig,
};

/// Plays a seed twice, and adds the counts of the first play to `report`.
pub(crate) fn run(
    config: &SimulationConfig,
    plan: AdversaryPlan,
    report: &mut RunReport,
) -> Result<(), Violation> {
    let finale = match config.seed % 7 {
        0 => None,
        1 => Some(Finale::Requests(Flood::Steps)),
        2 => Some(Finale::Requests(Flood::Lookups)),
        other => Some(Finale::Live(Stream::ALL[other as usize - 3])),
    };
    let first = Play::start(config, plan, mix(config.seed))?.run(finale, report)?;
    let second =
        Play::start(config, plan, !mix(config.seed))?.run(None, &mut RunReport::default())?;
    report.hash = first
        .iter()
        .fold(0, |hash, bytes| mix(hash ^ bytes.len() as u64));
    for index in 0..first.len().max(second.len()) {
        let (one, other) = (first.get(index), second.get(index));
        ensure!(
            one == other,
            Secrecy,
            "hidden state decides between {} and {}",
            describe(one),
            describe(other)
        );
    }
    physics::run(config, PhysicsPlan::FORGERY, report)
}

fn describe(received: Option<&Bytes>) -> String {
    let Some(bytes) = received else {
        return "nothing".to_owned();
    };
    let text = match (
        control::decode::<ServerMessage>(bytes),
        Datagram::decode(bytes),
    ) {
        (Ok(message), _) => format!("{message:?}"),
        (_, Ok(datagram)) => format!("{datagram:?}"),
        _ => format!("{bytes:?}"),
    };
    format!("{text:.600}")
}
