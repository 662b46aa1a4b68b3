//! Guests compute the same results on every platform.

use synced_mods::{Rehearsal, Verdict};
use synced_protocol::{id::mix, mutation::Mutation, value::Value};
use synced_testbed::{Purpose, Random};

use crate::{
    guest,
    guests::*,
    session::{ANN, set_score, world},
};

const GUESTS: u64 = 1_000;
/// The number of random instructions in each guest.
const INSTRUCTIONS: usize = 64;
/// The expected hash of all results.
const COMPUTED: u64 = 0x3c0a_6c7b_5eea_b50a;

/// The registers that the guests use.
const REGISTERS: [u32; 8] = [18, 19, 20, 21, 22, 23, 24, 25];
const MULTIPLIER: u32 = 26;
/// The edge cases in which processors are most likely to differ.
const EDGES: [i64; 8] = [
    0,
    1,
    -1,
    63,
    i64::MIN,
    i64::MAX,
    i32::MIN as i64,
    i32::MAX as i64,
];

/// The 64-bit and 32-bit register-register instructions, as opcode, `funct7` and `funct3` values.
const OPERATIONS: [(u32, u32, &[u32]); 6] = [
    (0x33, 0, &[0, 1, 2, 3, 4, 5, 6, 7]),
    (0x33, 0x20, &[0, 5]),
    (0x33, 1, &[0, 1, 2, 3, 4, 5, 6, 7]),
    (0x3b, 0, &[0, 1, 5]),
    (0x3b, 0x20, &[0, 5]),
    (0x3b, 1, &[0, 4, 5, 6, 7]),
];
const MUL: (u32, u32, u32) = (0x33, 1, 0);
const XOR: (u32, u32, u32) = (0x33, 0, 4);

const fn on_registers(
    (kind, variant, function): (u32, u32, u32),
    destination: u32,
    first: u32,
    second: u32,
) -> u32 {
    (variant << 25) | (second << 20) | (first << 15) | (function << 12) | (destination << 7) | kind
}

/// A random computation that writes its result into the proposed score.
fn program(seed: u64) -> Vec<u32> {
    let mut random = Random::new(seed, Purpose::Logic);
    let operations: Vec<_> = OPERATIONS
        .iter()
        .flat_map(|(kind, variant, functions)| {
            functions
                .iter()
                .map(|function| (*kind, *variant, *function))
        })
        .collect();
    let mut code = li(MULTIPLIER, mix(1) | 1);
    for register in REGISTERS {
        let number = if random.below(2) == 0 {
            random.pick(&EDGES).cast_unsigned()
        } else {
            random.next_u64()
        };
        code.extend(li(register, number));
    }
    for _ in 0..INSTRUCTIONS {
        let [destination, first, second] = [(); 3].map(|()| random.pick(&REGISTERS));
        code.push(on_registers(
            random.pick(&operations),
            destination,
            first,
            second,
        ));
    }
    code.push(addi(T1, ZERO, 0));
    for register in REGISTERS {
        code.push(on_registers(XOR, T1, T1, register));
        code.push(on_registers(MUL, T1, T1, MULTIPLIER));
    }
    // As in a_mod_changes_the_proposed_value.
    code.extend([ld(T0, A0, 56), sd(T1, T0, 16), addi(A0, ZERO, 0), RET]);
    code
}

#[test]
fn mods_compute_identical_results_on_every_platform() {
    let world = world();
    let mut computed = 0;
    for seed in 0..GUESTS {
        let mut transaction = set_score(1);
        let decision =
            guest(&program(seed)).decide(&world, ANN, &mut transaction, &mut Rehearsal(0));
        assert_eq!(decision.verdict, Verdict::Allowed, "seed {seed}");
        let Mutation::SetProperties { properties, .. } = &transaction.steps[0] else {
            panic!("{transaction:?}");
        };
        let Value::Int(score) = properties[0].1 else {
            panic!("{transaction:?}");
        };
        computed = mix(computed ^ score.cast_unsigned() ^ decision.used.instructions);
    }
    assert_eq!(
        computed, COMPUTED,
        "results differ from those of other platforms or the previous version"
    );
}
