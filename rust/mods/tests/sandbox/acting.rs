//! The changes that a mod makes in `on_event` and `tick`.

use std::assert_matches;

use synced_mods::{Fault, Mod, Reaction, Rehearsal, Verdict};
use synced_protocol::{
    id::{PlayerId, PropertyId},
    mutation::{Mutation, Receivers, Transaction},
    time::Micros,
    value::Value,
    view::VisibilityChange,
};

use crate::{
    guest,
    guests::*,
    session::{ANN, board, decide, set_score, world},
};

/// Code that makes one host call with these arguments, and returns.
fn call(number: u64, arguments: [u64; 4]) -> Vec<u32> {
    let registers = [A0, A1, A2, A3].into_iter().zip(arguments);
    let mut code: Vec<_> = registers
        .flat_map(|(register, number)| li(register, number))
        .collect();
    code.extend(li(A7, number));
    code.extend([ECALL, addi(A0, ZERO, 0), RET]);
    code
}

/// One host call of each kind that changes the world, with the resulting mutation.
fn changes() -> [(Vec<u32>, Mutation); 6] {
    let node = board();
    [
        (
            call(504, [node.0, NAME, NINE, 0]),
            Mutation::SetProperties {
                node,
                properties: vec![(PropertyId(0), Value::Int(9))],
            },
        ),
        (
            call(505, [node.0, NAME, NINE, 1]),
            Mutation::Call {
                node,
                method: "score".to_owned(),
                arguments: vec![Value::Int(9)],
                receivers: Receivers::Everyone,
            },
        ),
        (
            call(506, [node.0, 1, 0, 0]),
            Mutation::TransferOwnership {
                node,
                to: PlayerId(1),
            },
        ),
        (call(507, [node.0, 0, 0, 0]), Mutation::Despawn { node }),
        (
            call(511, [node.0, 1, 1, 0]),
            Mutation::SetVisibility {
                node,
                change: VisibilityChange::Player(ANN, true),
            },
        ),
        (
            call(512, [node.0, 0, 0, 0]),
            Mutation::SetVisibility {
                node,
                change: VisibilityChange::Public(false),
            },
        ),
    ]
}

fn load(function: &str, code: &[u32]) -> Mod {
    crate::load(&elf_with(function, code)).unwrap()
}

fn tick(code: &[u32]) -> Result<Transaction, Fault> {
    let reaction = load("tick", code).tick(&world(), Micros(5), &mut Rehearsal(0));
    reaction.unwrap().changes
}

#[test]
fn a_mod_can_change_the_world_in_its_tick_and_event_hooks() {
    for (code, change) in changes() {
        let expected = Ok(Transaction::from(change));
        assert_eq!(tick(&code), expected);
        let mut game_mod = load("on_event", &code);
        let reaction = game_mod.react(&world(), ANN, &set_score(6), &mut Rehearsal(0));
        assert_eq!(reaction.map(|reaction| reaction.changes), Some(expected));
        assert!(!game_mod.has_tick());
        assert_eq!(game_mod.tick(&world(), Micros(5), &mut Rehearsal(0)), None);
        assert_eq!(decide(&mut game_mod, 7).verdict, Verdict::Allowed);
    }
}

#[test]
fn a_restart_needs_the_consent_of_a_mods_own_function() {
    let verdict = |function, returned| {
        let code: Vec<_> = li(A0, returned).into_iter().chain([RET]).collect();
        let restart = &mut Mutation::EndRound(Default::default()).into();
        let mut game_mod = load(function, &code);
        let decision = game_mod.decide(&world(), ANN, restart, &mut Rehearsal(0));
        decision.verdict
    };
    assert_eq!(verdict("on_restart", 0), Verdict::Allowed);
    assert_matches!(verdict("on_restart", NAME), Verdict::Rejected(_));
    assert_matches!(verdict("on_propose", 0), Verdict::Rejected(_));
}

#[test]
fn a_mod_cannot_change_the_world_in_its_propose_hook() {
    for (code, _) in changes() {
        let verdict = decide(&mut guest(&code), 7).verdict;
        assert_eq!(verdict, Verdict::Failed(Fault::HostCall));
    }
}

#[test]
fn a_spawn_that_fails_is_explained_and_invalid_arguments_are_a_fault() {
    let spawn = call(510, [NAME, NAME, 0, 0]);
    let Reaction { changes, used } = load("tick", &spawn)
        .tick(&world(), Micros(5), &mut Rehearsal(0))
        .unwrap();
    assert_eq!(changes, Ok(Transaction::default()));
    assert_eq!(
        used.printed,
        "score cannot spawn score: only a server can spawn\n"
    );
    assert_eq!(
        decide(&mut guest(&spawn), 7).verdict,
        Verdict::Failed(Fault::HostCall)
    );
    for code in [
        call(510, [NAME, NAME, u64::MAX, 1]),
        call(510, [0, NAME, 0, 0]),
        call(513, [CONSTANTS, 1, 0, 0]),
        call(514, [0, u64::MAX, 1, 0]),
    ] {
        assert_eq!(tick(&code), Err(Fault::HostCall));
    }
}

#[test]
fn draws_follow_from_the_seed_and_have_no_modulo_bias() {
    // Despawns the node whose id is drawn. A remainder would be in the first third half the time.
    let code = [
        &call(509, [3 << 62, 0, 0, 0])[..86],
        &li(A7, 507),
        &[ECALL, RET],
    ]
    .concat();
    let (mut game_mod, world) = (load("tick", &code), world());
    let mut draw = |seed| {
        let reaction = game_mod
            .tick(&world, Micros(5), &mut Rehearsal(seed))
            .unwrap();
        assert!(reaction.used.has_drawn);
        let [Mutation::Despawn { node }] = reaction.changes.unwrap().steps[..] else {
            panic!("the mod makes one change")
        };
        node.0
    };
    assert_eq!(draw(1), draw(1));
    let mut thirds = [0; 3];
    (0..900).for_each(|seed| thirds[(draw(seed) >> 62) as usize] += 1);
    assert!(
        thirds.iter().all(|count| (250..350).contains(count)),
        "{thirds:?}"
    );
    assert!(
        !decide(&mut guest(&[addi(A0, ZERO, 0), RET]), 7)
            .used
            .has_drawn
    );
}

#[test]
fn a_fault_discards_the_mods_earlier_changes() {
    let code = [&call(507, [board().0, 0, 0, 0])[..45], &[0]].concat();
    assert_eq!(tick(&code), Err(Fault::Instruction));
}

#[test]
fn a_mod_that_makes_unlimited_changes_is_stopped() {
    let despawn = call(507, [board().0, 0, 0, 0]);
    let again = -4 * i32::try_from(despawn.len() - 2).unwrap();
    let code = [&despawn[..despawn.len() - 2], &[jal(ZERO, again)]].concat();
    assert_eq!(tick(&code), Err(Fault::HostCall));
}

#[test]
fn tick_receives_the_session_time() {
    // Returns only if the time is 5 microseconds, and loops forever otherwise.
    let code = [addi(T0, A0, -5), jalr_unless_zero(), RET];
    let Reaction { changes, .. } = load("tick", &code)
        .tick(&world(), Micros(5), &mut Rehearsal(0))
        .unwrap();
    assert_eq!(changes, Ok(Transaction::default()));
    let late = load("tick", &code)
        .tick(&world(), Micros(6), &mut Rehearsal(0))
        .unwrap();
    assert_eq!(late.changes, Err(Fault::OutOfFuel));
}

/// Jumps to itself unless t0 is zero: `bne t0, zero, .`
const fn jalr_unless_zero() -> u32 {
    (T0 << 15) | (1 << 12) | 0x63
}
