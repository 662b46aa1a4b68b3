//! The rules of a game, which the session's server asks before a change takes place.

#![no_std]
#![no_main]
mod synced_mod;

use synced_mod::{Mutation, Verdict};

synced_mod::export!(on_propose);

fn on_propose(mutation: &mut Mutation) -> Verdict {
    // For example, nobody gets more than 100 points:
    for property in mutation.properties() {
        if property.name() == "score" && property.value.as_int() > Some(100) {
            return Err(c"A score is at most 100.");
        }
    }
    Ok(())
}
