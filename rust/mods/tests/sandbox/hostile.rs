//! The sandbox contains hostile mods.

use synced_mods::{
    FUEL, Fault, MAX_PRINTED_BYTES, MAX_REASON_BYTES, MEMORY_BYTES, Rehearsal, Verdict,
};
use synced_protocol::{mutation::Mutation, value::Value};

use crate::{
    guest,
    guests::*,
    session::{ANN, decide, set_score, world},
};

fn verdict(code: &[u32]) -> Verdict {
    decide(&mut guest(code), 7).verdict
}

fn assert_fault(code: &[u32], fault: Fault) {
    let mut guest = guest(code);
    for _ in 0..2 {
        let decision = decide(&mut guest, 7);
        assert_eq!(decision.verdict, Verdict::Failed(fault), "{code:08x?}");
        assert_eq!(
            decision.used.instructions, FUEL,
            "a fault is charged in full"
        );
    }
}

#[test]
fn a_mod_allows_a_change_or_rejects_it_with_a_reason() {
    assert_eq!(verdict(&[addi(A0, ZERO, 0), RET]), Verdict::Allowed);
    let reason = [li(A0, TEXT), vec![RET]].concat();
    assert_eq!(
        verdict(&reason),
        Verdict::Rejected("A score is at most 100.".to_owned())
    );
}

#[test]
fn a_mod_changes_the_proposed_value() {
    // The pointer to the properties is at offset 56. A property's value is at offset 16, after its
    // name and type.
    let code = [
        ld(T0, A0, 56),
        addi(T1, ZERO, 100),
        sd(T1, T0, 16),
        addi(A0, ZERO, 0),
        RET,
    ];
    let mut transaction = set_score(400);
    let decision = guest(&code).decide(&world(), ANN, &mut transaction, &mut Rehearsal(0));
    assert_eq!(decision.verdict, Verdict::Allowed);
    let Mutation::SetProperties { properties, .. } = &transaction.steps[0] else {
        panic!("{transaction:?}");
    };
    assert_eq!(properties[0].1, Value::Int(100));
}

#[test]
fn endless_loops_run_out_of_fuel() {
    assert_fault(&[jal(ZERO, 0)], Fault::OutOfFuel);
    assert_fault(&[addi(T0, T0, 1), jal(ZERO, -4)], Fault::OutOfFuel);
    // Compilers emit this at the end of a function: `c.nop`, then `c.j` to itself.
    assert_fault(&[0xa001_0001], Fault::OutOfFuel);
}

#[test]
fn a_mod_may_jump_to_a_final_compressed_instruction() {
    // `c.nop`, then `c.jr ra`.
    const NOP_RET: u32 = 0x8082_0001;
    let code = [addi(A0, ZERO, 0), jal(ZERO, 6), NOP_RET];
    assert_eq!(verdict(&code), Verdict::Allowed);
}

#[test]
fn infinite_recursion_causes_a_memory_fault() {
    assert_fault(
        &[addi(SP, SP, -16), sd(RA, SP, 0), jal(RA, -8)],
        Fault::Memory,
    );
}

#[test]
fn wild_pointers_cause_a_memory_fault() {
    let beyond = MEMORY_BYTES as u64;
    for address in [
        0,
        8,
        0xfff,
        beyond,
        beyond + 4096,
        1 << 32,
        1 << 47,
        u64::MAX - 7,
        u64::MAX,
    ] {
        let load = |then: u32| [li(T0, address), vec![then, addi(A0, ZERO, 0), RET]].concat();
        assert_fault(&load(ld(A0, T0, 0)), Fault::Memory);
        assert_fault(&load(sd(A0, T0, 0)), Fault::Memory);
        assert_fault(&load(jalr(RA, T0)), Fault::Memory);
    }
    // Code and constants are not writable.
    for address in [CONSTANTS, CODE] {
        assert_fault(
            &[li(T0, address), vec![sd(A0, T0, 0), RET]].concat(),
            Fault::Memory,
        );
    }
    // Variables are not executable.
    assert_fault(
        &[li(T0, VARIABLES), vec![jalr(RA, T0)]].concat(),
        Fault::Memory,
    );
}

#[test]
fn an_invalid_instruction_stops_the_mod() {
    for word in [0, u32::MAX, 0x0000_0053, 0x7ff0_0073 | 0x80] {
        let verdict = verdict(&[word, jal(ZERO, 0)]);
        assert!(
            matches!(
                verdict,
                Verdict::Failed(_) | Verdict::Allowed | Verdict::Rejected(_)
            ),
            "{word:08x}"
        );
    }
    assert_fault(&[0, 0], Fault::Instruction);
}

#[test]
fn reasons_are_read_only_from_the_mods_own_memory() {
    let returned = |address: u64| verdict(&[li(A0, address), vec![RET]].concat());
    for address in [MEMORY_BYTES as u64, 1 << 40, u64::MAX] {
        assert_eq!(returned(address), Verdict::Failed(Fault::Answer));
    }
    assert_eq!(
        returned(MEMORY_BYTES as u64 - 1),
        Verdict::Rejected(String::new())
    );
    let Verdict::Rejected(reason) = returned(CODE) else {
        panic!("code should be readable as a string");
    };
    assert!(reason.len() <= MAX_REASON_BYTES);
}

#[test]
fn host_calls_with_invalid_arguments_stop_the_mod() {
    let call = |number: u64, first: u64, second: u64, third: u64| {
        let arguments = [li(A7, number), li(A0, first), li(A1, second), li(A2, third)].concat();
        [arguments, vec![ECALL, addi(A0, ZERO, 0), RET]].concat()
    };
    for number in [0, 64, 93, 499, 516, (1 << 32) + 500, u64::MAX] {
        assert_fault(&call(number, TEXT, TEXT, VARIABLES), Fault::HostCall);
    }
    for wild in [0, MEMORY_BYTES as u64, u64::MAX] {
        assert_fault(&call(500, wild, 0, 0), Fault::HostCall);
        assert_fault(&call(501, wild, 0, 0), Fault::HostCall);
        assert_fault(&call(502, 1, wild, VARIABLES), Fault::HostCall);
        assert_fault(&call(508, 1, wild, 0), Fault::HostCall);
    }
    for wild in [MEMORY_BYTES as u64 - 55, u64::MAX] {
        assert_fault(&call(502, 1, TEXT, wild), Fault::HostCall);
    }
    assert_eq!(verdict(&call(503, u64::MAX, 0, 0)), Verdict::Allowed);
}

#[test]
fn a_mods_printed_output_is_limited() {
    let print = [li(A7, 500), li(A0, TEXT), vec![ECALL, addi(A0, T0, 0)]].concat();
    let back = -4 * i32::try_from(print.len()).unwrap();
    let decision = decide(&mut guest(&[print, vec![jal(ZERO, back)]].concat()), 7);
    assert_eq!(decision.verdict, Verdict::Failed(Fault::OutOfFuel));
    let printed = decision.used.printed.len();
    assert!(
        (MAX_PRINTED_BYTES / 2..=MAX_PRINTED_BYTES).contains(&printed),
        "{printed}"
    );
}

#[test]
fn a_mod_has_no_clock() {
    const RDTIME_T0: u32 = 0xc010_22f3;
    // Returns the time as the reason pointer. A time of 0 is null, which allows the change.
    assert_eq!(
        verdict(&[RDTIME_T0, addi(A0, T0, 0), RET]),
        Verdict::Allowed
    );
}

#[test]
fn variables_are_reset_before_each_call() {
    // Allows a change only while the variable is 7, and adds 1 to it.
    let code = [
        li(T0, VARIABLES),
        vec![
            ld(T1, T0, 0),
            addi(A0, T1, -7),
            addi(T1, T1, 1),
            sd(T1, T0, 0),
            RET,
        ],
    ];
    let mut guest = guest(&code.concat());
    for _ in 0..3 {
        assert_eq!(decide(&mut guest, 7).verdict, Verdict::Allowed);
    }
}

#[test]
fn a_transaction_is_rejected_if_a_mod_makes_it_too_large() {
    // Turns the value into a 16 KiB string that starts in unused memory.
    let text = 4_u64 | 16_384 << 32;
    let code = [
        vec![ld(T0, A0, 56)],
        li(T1, text),
        vec![sd(T1, T0, 8)],
        li(T1, 9 << 20),
        vec![sd(T1, T0, 16), addi(A0, ZERO, 0), RET],
    ];
    let mut transaction = set_score(1);
    let more = transaction.steps[0].clone();
    transaction.steps.extend(vec![more; 14]);
    let decision = guest(&code.concat()).decide(&world(), ANN, &mut transaction, &mut Rehearsal(0));
    assert_eq!(decision.verdict, Verdict::Failed(Fault::Answer));
}
