//! Prints how long mods take to decide on 256 bytes and to reset after a fault, interpreted and
//! JIT-compiled: `cargo run --release --package synced-mods --example timing`

#![allow(dead_code, reason = "the tests use more")]
#![expect(clippy::unwrap_used, reason = "so a measurement fails")]

#[path = "../tests/sandbox/guests.rs"]
mod guests;
#[path = "../tests/sandbox/session.rs"]
mod session;

use std::{
    hint::black_box,
    time::{Duration, Instant},
};

use guests::{
    A0, A1, A2, A3, A7, ECALL, NAME, NINE, RA, RET, T0, T1, TEXT, VARIABLES, ZERO, addi, elf, jal,
    jalr, ld, li, sd, slli,
};
use synced_mods::{Mod, Rehearsal};
use synced_protocol::{
    id::PropertyId,
    mutation::{Mutation, Transaction},
    value::Value,
};

const REPETITIONS: usize = 15;
/// The approximate duration of one repetition.
const REPETITION: Duration = Duration::from_millis(40);
/// A callee-saved register.
const S1: u32 = 9;

/// Reads the same property of the board three times.
fn reads_three() -> Vec<u32> {
    let read = [
        vec![addi(A7, ZERO, 502)],
        li(A0, session::board().0),
        li(A1, NAME),
        li(A2, NINE),
        vec![ECALL],
    ]
    .concat();
    let keep = vec![addi(S1, RA, 0)];
    [
        keep,
        read.repeat(3),
        vec![addi(A0, ZERO, 0), jalr(ZERO, S1)],
    ]
    .concat()
}

/// Encodes a register-register instruction: `ADD`, `MULTIPLY` or `XOR`.
const fn on_registers(operation: u32, destination: u32, first: u32, second: u32) -> u32 {
    operation | second << 20 | first << 15 | destination << 7 | 0x33
}
const ADD: u32 = 0;
const MULTIPLY: u32 = 1 << 25;
const XOR: u32 = 4 << 12;

/// Executes `body` 100,000 times, and then returns.
fn repeats(body: &[u32], behind: &[u32]) -> Vec<u32> {
    let back = -4 * (1 + i32::try_from(body.len()).unwrap());
    let back = back.cast_unsigned();
    // `bne t0, zero, back`
    let again = (back >> 12 & 1) << 31
        | (back >> 5 & 0x3f) << 25
        | T0 << 15
        | 1 << 12
        | (back >> 1 & 0xf) << 8
        | (back >> 11 & 1) << 7
        | 0x63;
    [
        &li(T1, VARIABLES + 64)[..],
        &li(T0, 100_000),
        &[addi(S1, RA, 0)],
        body,
        &[addi(T0, T0, -1), again],
        &[addi(A0, ZERO, 0), jalr(ZERO, S1)],
        behind,
    ]
    .concat()
}

/// Repeatedly hashes a number in memory.
fn mixes() -> Vec<u32> {
    let body = [
        ld(A2, T1, 0),
        addi(A2, A2, 3),
        on_registers(MULTIPLY, A3, A3, A2),
        slli(A1, A3, 7),
        on_registers(XOR, A3, A3, A1),
        on_registers(ADD, A3, A3, T0),
        sd(A3, T1, 0),
    ];
    repeats(&body, &[])
}

/// Calls a function that adds 1.
fn calls() -> Vec<u32> {
    repeats(&[jal(RA, 20)], &[addi(A2, A2, 1), RET])
}

/// The median duration of a decision.
fn time(game_mod: &mut Mod) -> Duration {
    let world = session::world();
    let mutation = Mutation::SetProperties {
        node: session::board(),
        properties: vec![(PropertyId(0), Value::PackedByteArray(vec![7; 256]))],
    };
    let mut transaction = Transaction::from(mutation);
    let mut decide = |rounds: u32| {
        let began = Instant::now();
        for _ in 0..rounds {
            black_box(game_mod.decide(&world, session::ANN, &mut transaction, &mut Rehearsal(0)));
        }
        began.elapsed() / rounds
    };
    let rounds = REPETITION.div_duration_f64(decide(10)) as u32 + 1;
    let mut times: Vec<_> = (0..REPETITIONS).map(|_| decide(rounds)).collect();
    times.sort_unstable();
    times[REPETITIONS / 2]
}

fn main() {
    for (name, code) in [
        ("allow 256 bytes", vec![addi(A0, ZERO, 0), RET]),
        (
            "reject 256 bytes with a 23-byte reason",
            [li(A0, TEXT), vec![RET]].concat(),
        ),
        ("allow after reading three properties", reads_three()),
        ("fault and reset", vec![0, 0]),
        ("mix a number 100,000 times", mixes()),
        ("call a function 100,000 times", calls()),
    ] {
        let file = elf(&code);
        let interpreted = time(&mut Mod::load(&file).unwrap());
        let mut compiled = Mod::load(&file).unwrap();
        let began = Instant::now();
        compiled.jit_compile().unwrap();
        let compile_time = began.elapsed();
        let compiled = time(&mut compiled);
        println!(
            "{name}: {interpreted:?} interpreted, {compiled:?} compiled ({:.1} times as fast, \
             compiled in {compile_time:?})",
            interpreted.div_duration_f64(compiled)
        );
    }
}
