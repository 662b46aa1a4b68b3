//! Tellers who move coins between three rooms. The coins of each transfer add up to zero.

use std::{thread, time::Instant};

use synced_harness::{
    Outcome,
    bot::teller::{Answer, ROOMS, Teller, account_name},
};

use super::{
    audit::audit,
    load::{FRAME, Load, Work, room_of, settle, timeout},
    party::persistent,
};

const AUDIT_SECONDS: u64 = 10;
const PAUSE_FRAMES: u32 = 8;

pub(super) fn transfer(load: &Load) -> Outcome {
    let mut tellers = Vec::new();
    for (account, (room, _)) in (0..).zip(ROOMS) {
        // Unlike a teller, this bot tries again if the directory is slow to create the room.
        let creator = load.join(&persistent(room, 0))?;
        let mut teller = Teller::join(load.connect(&room_of(&creator))?, account)
            .map_err(|error| timeout(&error.to_string()))?;
        creator.leave()?;
        teller.open_accounts(ROOMS.len() as u32);
        tellers.push(teller);
    }
    await_answers(load, &mut tellers)?;
    let mut audit_at = load.after(AUDIT_SECONDS);
    while load.goes_on() {
        tellers.iter_mut().for_each(Teller::transfer);
        await_answers(load, &mut tellers)?;
        if Instant::now() >= audit_at {
            audit_accounts(load, &tellers)?;
            audit_at = load.after(AUDIT_SECONDS);
        }
        thread::sleep(FRAME * PAUSE_FRAMES);
    }
    audit_accounts(load, &tellers)?;
    tellers
        .into_iter()
        .try_for_each(|teller| teller.leave().map(drop))
}

fn await_answers(load: &Load, tellers: &mut [Teller]) -> Outcome {
    settle(|| {
        for teller in &mut *tellers {
            while let Some((answer, _)) =
                teller.poll().map_err(|error| timeout(&error.to_string()))?
            {
                match answer {
                    Answer::Committed => load.count(Work::Transactions, 1),
                    Answer::Aborted(_) => load.count(Work::Aborts, 1),
                    Answer::Confirmed | Answer::Decided => {}
                }
            }
        }
        let waiting = tellers.iter().position(Teller::is_waiting);
        Ok(waiting.map(|index| format!("a transaction in room {} has no outcome", ROOMS[index].0)))
    })
}

/// Checks that each account reflects exactly the committed transfers, so that the total is zero.
fn audit_accounts(load: &Load, tellers: &[Teller]) -> Outcome {
    ROOMS.into_iter().try_for_each(|(room, coins)| {
        let accounts = (0..).zip(tellers);
        let accounts =
            accounts.map(|(account, teller)| (account_name(account), teller.committed() * coins));
        audit(load, &persistent(room, 0), &accounts.collect::<Vec<_>>())
    })
}
