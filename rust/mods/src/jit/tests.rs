//! Random programs behave identically when interpreted and when JIT-compiled.

use synced_protocol::id::mix;
use synced_testbed::{Purpose, Random};

use super::CompiledProgram;
use crate::{
    calling::{Host, Registers},
    fault::Fault,
    instruction::{Instruction, Operation},
    interpreter::{Interpreter, MachineCode as _},
    limits::{MEMORY_BYTES, MESSAGE_ADDRESSES, STACK_ADDRESSES},
    memory::Memory,
    program::{Code, MemoryPart},
};

/// The number of programs to test. `SYNCED_MODS_PROGRAMS` overrides it.
const PROGRAMS: u64 = 500;
const INSTRUCTIONS: usize = 60;
/// The number of calls per program, each with different registers and fuel.
const CALLS: u64 = 8;

const CODE: u64 = 0x1_1000;
const CONSTANTS: usize = 0x1_0000;
/// Three pages, followed by unmapped memory.
const VARIABLES: usize = 0x2_0000;
const VARIABLES_END: usize = VARIABLES + 3 * 4096;
/// `ret`, at the end of each program.
const RETURN: u32 = 0x0000_8067;

/// Generates instructions and the values of registers.
struct Generator(Random);

impl Generator {
    const fn new(seed: u64) -> Self {
        Self(Random::new(seed, Purpose::Logic))
    }

    /// Excludes registers 8 to 15, which hold addresses.
    fn destination(&mut self) -> u32 {
        self.0
            .pick(&[0, 1, 3, 4, 5, 6, 7, 16, 17, 18, 19, 20, 21, 22, 23, 24])
    }

    fn source(&mut self) -> u32 {
        self.0.below(32) as u32
    }

    fn base(&mut self) -> u32 {
        if self.0.below(30) == 0 {
            self.source()
        } else {
            8 + self.0.below(8) as u32
        }
    }

    /// One instruction or two compressed ones, which rarely end the program.
    fn instruction(&mut self) -> u32 {
        loop {
            let word = self.word();
            let (low, high) = (word as u16, (word >> 16) as u16);
            let first = Instruction::decode(low, high);
            let continues =
                continues(&first) && (first.bytes == 4 || continues(&Instruction::decode(high, 0)));
            if continues || self.0.below(200) == 0 {
                return word;
            }
        }
    }

    /// An instruction of a common kind, with random operands.
    fn word(&mut self) -> u32 {
        let (destination, first, second) = (self.destination(), self.source(), self.source());
        let function = self.0.below(8) as u32;
        let number = (self.0.next_u64() as u32) << 20;
        let operands = second << 20 | first << 15 | function << 12 | destination << 7;
        match self.0.below(16) {
            0..=2 => operands | self.0.pick(&[0, 1, 0x20, 1]) << 25 | 0x33,
            3 | 4 => operands | self.0.pick(&[0, 1, 0x20, 1]) << 25 | 0x3b,
            5 => number | first << 15 | function << 12 | destination << 7 | 0x13,
            6 => number & 0x41f << 20 | first << 15 | function << 12 | destination << 7 | 0x1b,
            7 | 8 => {
                let number = self.small() << 20;
                number | self.base() << 15 | function << 12 | destination << 7 | 0x03
            }
            9 | 10 => {
                let (number, kind) = (self.small(), self.0.below(4) as u32);
                let (high, low) = (number >> 5 & 0x7f, number & 0x1f);
                high << 25 | second << 20 | self.base() << 15 | kind << 12 | low << 7 | 0x23
            }
            11 | 12 => {
                // A branch of up to 60 bytes forwards or backwards.
                let offset = (self.0.below(60) as u32 & !1).wrapping_sub(24);
                (offset >> 12 & 1) << 31
                    | (offset >> 5 & 0x3f) << 25
                    | second << 20
                    | first << 15
                    | function << 12
                    | (offset >> 1 & 0xf) << 8
                    | (offset >> 11 & 1) << 7
                    | 0x63
            }
            13 => self.uncommon(),
            _ => self.compressed() | self.compressed() << 16,
        }
    }

    fn small(&mut self) -> u32 {
        let usual = self.0.pick(&[0, 4, 8, 8, 16, 24, 0xff8]);
        let unusual = self.0.pick(&[1, 2, 0xfff, 0x7f8]);
        self.0.pick(&[usual, usual, usual, unusual])
    }

    fn compressed(&mut self) -> u32 {
        let bits = self.0.next_u64() as u32 & 0xffff;
        if bits & 3 == 3 { bits & !2 } else { bits }
    }

    /// A less common instruction: a call, a jump, `auipc`, an atomic, a host call or a random word.
    fn uncommon(&mut self) -> u32 {
        let (base, destination) = (self.base(), self.destination());
        match self.0.below(8) {
            0 => 0x73,
            1 | 2 => {
                let function = self.0.below(32) as u32;
                let size = 2 + self.0.below(2) as u32;
                function << 27
                    | self.source() << 20
                    | base << 15
                    | size << 12
                    | destination << 7
                    | 0x2f
            }
            3 => destination << 7 | 0x17,
            4 | 5 => {
                // A forward jump of up to 62 bytes, with or without a link.
                let offset = self.0.below(32) as u32;
                offset << 21 | self.0.pick(&[0, 1, 1]) << 7 | 0x6f
            }
            // A jump to the address left by the last call or `auipc`.
            6 => {
                let offset = self.0.pick(&[0, 0, 0, 24]);
                let (link, base) = (self.0.pick(&[0, 1]), self.0.pick(&[1, 1, destination]));
                offset << 20 | base << 15 | link << 7 | 0x67
            }
            _ => self.0.next_u64() as u32,
        }
    }

    /// A register value: an address near the end of a segment, an edge case, or a random number.
    fn value(&mut self) -> u64 {
        match self.0.below(3) {
            0 => self.0.pick(&[
                0,
                1,
                u64::MAX,
                63,
                1 << 63,
                i64::MAX as u64,
                1 << 31,
                u64::MAX << 31,
            ]),
            1 => self.0.next_u64() >> self.0.below(64),
            _ => self.address(),
        }
    }

    fn address(&mut self) -> u64 {
        let near = if self.0.below(20) > 0 {
            self.0.pick(&[
                STACK_ADDRESSES.end - 4096,
                STACK_ADDRESSES.end - 64,
                VARIABLES + 64,
                VARIABLES + 4096,
                VARIABLES + 8192,
                MESSAGE_ADDRESSES.start + 64,
            ])
        } else {
            self.0
                .pick(&[VARIABLES_END - 16, CONSTANTS + 32, MEMORY_BYTES])
        };
        let offset = self.0.pick(&[0, 0, 0, 8, 16, 4, 1, 7]);
        near as u64 - offset
    }
}

/// Whether an instruction usually lets the program continue: it jumps only nearby, and preserves
/// the address registers.
fn continues(instruction: &Instruction) -> bool {
    let is_near = match instruction.operation {
        Operation::Invalid => false,
        Operation::Jump | Operation::BranchEqual | Operation::BranchUnequal => {
            instruction.number.abs() < 100
        }
        _ => true,
    };
    is_near && !(8..16).contains(&instruction.destination)
}

/// A host that returns a hash of its arguments, and writes it to memory where possible.
#[derive(Debug, Default, PartialEq, Eq)]
struct Server {
    calls: Vec<Registers>,
}

impl Host for Server {
    fn answer(&mut self, memory: &mut Memory, registers: &Registers) -> Option<(u64, u64)> {
        self.calls.push(*registers);
        let answer = registers
            .iter()
            .fold(0, |all, register| mix(all ^ register));
        if let Some(bytes) = memory.writable(registers[0] as usize, 8) {
            bytes.copy_from_slice(&answer.to_le_bytes());
        }
        (answer % 8 > 0).then_some((answer, answer % 64))
    }
}

/// The observable result of a call.
#[derive(Debug, PartialEq, Eq)]
struct CallResult {
    returned: Result<u64, Fault>,
    /// `None` after a fault, when the registers are not observable.
    registers: Option<[u64; 32]>,
    fuel: u64,
    /// The address and content hash of each written page, in the order of first write.
    pages: Vec<(usize, u64)>,
    server: Server,
}

fn digest(bytes: &[u8]) -> u64 {
    let numbers = bytes.as_chunks().0.iter().copied();
    numbers.fold(0, |all, number| mix(all ^ u64::from_le_bytes(number)))
}

struct Program {
    code: Code,
    memory: Memory,
}

impl Program {
    fn new(seed: u64) -> Self {
        let mut generator = Generator::new(seed << 20);
        let mut bytes: Vec<u8> = (0..INSTRUCTIONS)
            .flat_map(|_| generator.instruction().to_le_bytes())
            .collect();
        bytes.extend([RETURN; 2].iter().flat_map(|word| word.to_le_bytes()));
        let part = |start: usize, end, is_writable| MemoryPart {
            addresses: start..end,
            initial: (0..200).map(|byte| byte as u8).collect(),
            is_writable,
        };
        Self {
            code: Code::decode(CODE, &bytes),
            memory: Memory::new(vec![
                part(CONSTANTS, CONSTANTS + 200, false),
                part(VARIABLES, VARIABLES_END, true),
            ]),
        }
    }

    /// Calls the program, compiled if `compiled` is given, with registers and fuel derived
    /// from `seed`.
    fn call(&mut self, compiled: Option<&CompiledProgram>, seed: u64) -> CallResult {
        self.memory.reset();
        self.memory
            .open_message(MESSAGE_ADDRESSES.start, MESSAGE_ADDRESSES.start + 100);
        let mut generator = Generator::new(seed);
        let fuel = generator.0.pick(&[40, 400, 2_000, 2_000]);
        let fuel = generator.0.below(fuel);
        let mut interpreter = Interpreter::new(&self.code, &mut self.memory, 0, fuel);
        for (register, value) in interpreter
            .state_and_memory()
            .0
            .registers
            .iter_mut()
            .enumerate()
            .skip(3)
        {
            *value = match register {
                8..16 => generator.address(),
                3..32 => generator.value(),
                _ => 0,
            };
        }
        let mut server = Server::default();
        let returned = match compiled {
            Some(compiled) => compiled.call(&mut interpreter, CODE, &mut server),
            None => interpreter.call(CODE, &mut server),
        };
        let state = interpreter.state().clone();
        CallResult {
            returned,
            registers: returned.ok().and(state.registers.first_chunk().copied()),
            fuel: state.fuel,
            pages: self
                .memory
                .written()
                .map(|(start, bytes)| (start, digest(bytes)))
                .collect(),
            server,
        }
    }
}

#[test]
fn compiled_and_interpreted_programs_agree_on_registers_memory_fuel_and_faults() {
    let programs = std::env::var("SYNCED_MODS_PROGRAMS").ok();
    let programs = programs.map_or(PROGRAMS, |number| number.parse().unwrap());
    let (mut returned, mut faults) = (0, [0; 4]);
    for seed in 0..programs {
        let mut program = Program::new(seed);
        let parts = program.memory.parts();
        let compiled = CompiledProgram::new(&program.code, parts, [CODE].into_iter()).unwrap();
        for call in 0..CALLS {
            let seed_of_call = mix(seed ^ call << 50);
            let expected = program.call(None, seed_of_call);
            let left = program.call(Some(&compiled), seed_of_call);
            assert!(
                left == expected,
                "program {seed}, call {call}: {left:?}\ninstead of {expected:?}"
            );
            match left.returned {
                Ok(_) => returned += 1,
                Err(Fault::Memory) => faults[0] += 1,
                Err(Fault::OutOfFuel) => faults[1] += 1,
                Err(Fault::Instruction) => faults[2] += 1,
                Err(_) => faults[3] += 1,
            }
        }
    }
    println!("{returned} calls returned, and {faults:?} had a fault of each kind");
    let calls = programs * CALLS;
    assert!(returned > calls / 50, "only {returned} of {calls} returned");
    assert!(faults.iter().all(|count| *count > 0), "{faults:?}");
}
