//! The game's rules. The server calls this mod before it commits a change.

#![no_std]
#![no_main]
mod synced_mod;

use synced_mod::{Mutation, Verdict};

synced_mod::export!(on_propose);

fn on_propose(mutation: &mut Mutation) -> Verdict {
    // Example: limit scores to 100.
    for property in mutation.properties() {
        if property.name() == "score" && property.value.as_int() > Some(100) {
            return Err(c"A score is at most 100.");
        }
    }
    Ok(())
}
