//! A mod's access to players' roles.

use synced_mods::Verdict;
use synced_protocol::id::PlayerId;

use crate::{
    guest,
    guests::*,
    session::{ANN, decide},
};

#[test]
fn a_mod_knows_the_roles_of_players() {
    for (player, role, has_role) in [
        (ANN, NAME, true),
        (ANN, TEXT, false),
        (PlayerId(2), NAME, false),
    ] {
        let code = [li(A0, player.0.into()), li(A1, role), li(A7, 508)].concat();
        // Turns the result 1 into a pointer to a reason.
        let answer = [
            ECALL,
            slli(A0, A0, CONSTANTS.trailing_zeros().cast_signed()),
            RET,
        ];
        let decision = decide(&mut guest(&[code, answer.to_vec()].concat()), 1);
        let is_rejected = matches!(decision.verdict, Verdict::Rejected(_));
        assert_eq!(is_rejected, has_role, "{:?}", decision.verdict);
    }
}
