//! Generates programs that always return, and that record each result in a trace.
//!
//! A program first runs every encoding in a loop over all pairs of edge operands. Then it runs
//! random encodings that work on each other's results.

use synced_testbed::{Purpose, Random};

use super::encodings::{Encoding, Form, all_encodings, with_offset};

pub(super) const CODE: u64 = 0x1_0000;
pub(super) const DATA: u64 = 0x80_0000;
pub(super) const DATA_BYTES: usize = 1 << 20;

/// The layout of the data. The edge operands are at its start, followed by random numbers.
const REGISTERS: i32 = 1024;
const RETURN_ADDRESS: i32 = REGISTERS + 256;
/// The operand of atomic instructions.
const CELL: i32 = RETURN_ADDRESS + 16;
/// Holds the counter while its register is borrowed, as all other registers are in use.
const SPILLED: i32 = CELL + 8;
/// Loads and stores reach up to 2 KiB from this page boundary.
const SCRATCH: i32 = 4096;
const TRACE: usize = 8192;

const EDGES: [i64; 16] = [
    0,
    1,
    -1,
    2,
    31,
    32,
    63,
    64,
    i64::MIN,
    i64::MAX,
    -(1 << 31),
    (1 << 31) - 1,
    1 << 31,
    (1 << 32) - 1,
    1 << 32,
    -0x7f80,
];
const MIXED_INSTRUCTIONS: usize = 200;

const RA: u32 = 1;
const SP: u32 = 2;
const ADDI: u32 = 0x13;
const ANDI: u32 = 0x7013;
const SLLI: u32 = 0x1013;
const SRLI: u32 = 0x5013;
const ADD: u32 = 0x33;
const LD: u32 = 0x3003;
const JAL: u32 = 0x6f;
const RET: u32 = 0x8067;
const ECALL: u32 = 0x73;

pub(super) struct Program {
    /// Starts with the function to call.
    pub(super) code: Vec<u8>,
    /// The initial data, which is followed by zeros.
    pub(super) data: Vec<u8>,
    /// The address of code that calls the function, and writes the data to standard output.
    pub(super) linux_entry: u64,
    /// The tested instructions, each of which writes its [`tag`] to the trace before its results.
    tested: Vec<(&'static str, u32)>,
}

/// A number that is unlikely to be a result.
const fn tag(index: usize) -> u64 {
    0x5a5a_0000 + index as u64
}

/// The values in the registers that a tested instruction reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Operands {
    /// Values at the edges of the ranges of integers.
    Edges,
    /// Mostly the results of earlier instructions.
    Any,
}

fn numbers(data: &[u8]) -> impl DoubleEndedIterator<Item = u64> {
    data.as_chunks().0.iter().copied().map(u64::from_le_bytes)
}

impl Program {
    pub(super) fn new(seed: u64) -> Self {
        let first = 16 + (seed % 14) as u32;
        let generator = Generator {
            random: Random::new(seed, Purpose::Logic),
            code: Vec::new(),
            tested: Vec::new(),
            data: first,
            trace: first + 1,
            counter: first + 2,
        };
        generator.generate()
    }

    fn tagged(&self, number: u64) -> Option<(&'static str, u32)> {
        self.tested
            .get(number.wrapping_sub(tag(0)) as usize)
            .copied()
    }

    /// Returns the encodings that are not in the trace of a run.
    pub(super) fn missing_in(&self, data: &[u8]) -> Vec<&'static str> {
        let mut run: Vec<_> = numbers(&data[TRACE..])
            .filter_map(|number| Some(self.tagged(number)?.0))
            .collect();
        run.dedup();
        let compared = all_encodings()
            .into_iter()
            .filter(|encoding| encoding.form != Form::System);
        compared
            .map(|encoding| encoding.name)
            .filter(|name| !run.contains(name))
            .collect()
    }

    /// Describes the first difference in the trace, or else in the registers and other memory.
    pub(super) fn difference(&self, expected: &[u8], found: &[u8]) -> Option<String> {
        let mut places = (TRACE..DATA_BYTES).chain(0..TRACE).step_by(8);
        let at = places.find(|at| expected[*at..at + 8] != found[*at..at + 8])?;
        let (name, word) = numbers(&expected[..at])
            .rev()
            .find_map(|number| self.tagged(number))
            .unwrap_or(("the last instruction", 0));
        let (expected, found) = (
            numbers(&expected[at..]).next()?,
            numbers(&found[at..]).next()?,
        );
        Some(format!(
            "offset {at} has {found:#x} instead of {expected:#x} after {name} ({word:#x})"
        ))
    }
}

struct Generator {
    random: Random,
    code: Vec<u8>,
    tested: Vec<(&'static str, u32)>,
    /// The registers that no tested instruction writes. They differ between programs.
    data: u32,
    trace: u32,
    counter: u32,
}

impl Generator {
    fn generate(mut self) -> Program {
        let mut encodings = all_encodings();
        encodings.retain(|encoding| encoding.form != Form::System);
        self.constant(self.data, DATA);
        self.constant(self.trace, DATA + TRACE as u64);
        self.store(RA, self.data, RETURN_ADDRESS);
        (1..32).for_each(|register| self.load_any(register));
        for encoding in &encodings {
            self.repeat(256, |generator| generator.test(encoding, Operands::Edges));
        }
        self.repeat(3, |generator| {
            for _ in 0..MIXED_INSTRUCTIONS {
                let encoding = encodings[generator.below(encodings.len() as u32) as usize];
                match generator.below(10) {
                    0 if encoding.form == Form::Compute => {
                        generator.call(|generator| generator.test(&encoding, Operands::Any))
                    }
                    _ => generator.test(&encoding, Operands::Any),
                }
            }
        });
        for register in 0..32 {
            self.store(register, self.data, REGISTERS + 8 * register.cast_signed());
        }
        self.immediate(LD, RA, self.data, RETURN_ADDRESS);
        self.store(0, self.data, RETURN_ADDRESS);
        self.emit(RET);

        let linux_entry = CODE + self.code.len() as u64;
        self.emit(with_offset(JAL | RA << 7, -self.here()));
        // The system calls `write` and `exit`.
        for arguments in [[1, DATA, DATA_BYTES as u64, 64], [0, 0, 0, 93]] {
            for (register, number) in [10, 11, 12, 17].into_iter().zip(arguments) {
                self.constant(register, number);
            }
            self.emit(ECALL);
        }
        let random =
            std::iter::repeat_with(|| self.random.next_u64().cast_signed() >> self.below(64));
        let data = EDGES
            .into_iter()
            .chain(random)
            .take(TRACE / 8)
            .flat_map(i64::to_le_bytes)
            .collect();
        Program {
            code: self.code,
            data,
            linux_entry,
            tested: self.tested,
        }
    }

    /// Runs an instruction with random fields, and records the registers that it may write.
    fn test(&mut self, encoding: &Encoding, values: Operands) {
        let word = self.word(encoding);
        let (full, short) = (|at: u32| word >> at & 31, |at: u32| 8 + (word >> at & 7));
        // A register field of a compressed instruction has one of two widths.
        let (operands, results, base) = match encoding.form {
            _ if !encoding.is_compressed() => (vec![full(15), full(20)], vec![full(7)], full(15)),
            Form::StackAccess => (vec![full(2)], vec![full(7)], SP),
            Form::JumpToRegister => (Vec::new(), vec![RA], full(7)),
            _ => (
                vec![full(7), full(2), short(7), short(2)],
                vec![full(7), short(7), short(2)],
                short(7),
            ),
        };
        let tag = tag(self.tested.len());
        self.record_with(|generator| generator.constant(generator.counter, tag));
        self.tested.push((encoding.name, word));
        for (index, register) in (0..).zip(operands) {
            if values == Operands::Edges {
                self.load_edge(register, index % 2);
            } else if self.below(4) == 0 {
                self.load_any(register);
            }
        }
        match encoding.form {
            Form::Access | Form::StackAccess => {
                self.point(base);
                self.emit(word);
            }
            Form::Atomic | Form::LoadReserved | Form::StoreConditional => {
                self.atomic(encoding.form, word, base)
            }
            Form::Branch | Form::Jump => self.branch(encoding, word),
            Form::JumpToRegister => {
                let offset = if encoding.is_compressed() {
                    0
                } else {
                    word.cast_signed() >> 20
                };
                // The target's lowest bit is ignored.
                let distance = 24 + self.below(2).cast_signed();
                let end = self.code.len() + 24;
                self.emit(0x17 | base << 7);
                self.immediate(ADDI, base, base, distance);
                self.immediate(ADDI, base, base, -offset / 2);
                self.immediate(ADDI, base, base, offset / 2 - offset);
                self.emit(word);
                self.code.resize(end, 0);
            }
            Form::Compute | Form::System => self.emit(word),
        }
        results
            .into_iter()
            .for_each(|register| self.record(register));
    }

    fn word(&mut self, encoding: &Encoding) -> u32 {
        loop {
            let mut free = self.random.next_u64() as u32;
            if let Some(edge) = [0, 0x7ff, 0x800, 0xfff].get(self.below(12) as usize) {
                free = free & 0xf_ffff | edge << 20;
            }
            let word = encoding.bits | free & !encoding.mask;
            let word = if encoding.is_compressed() {
                word & 0xffff
            } else {
                word
            };
            let has_base = !encoding.is_compressed()
                && !matches!(encoding.form, Form::Compute | Form::Branch | Form::Jump);
            if encoding.matches(word)
                && !self.is_reserved(word >> 7 & 31)
                && (!has_base || self.is_free(word >> 15 & 31))
            {
                return word;
            }
        }
    }

    fn atomic(&mut self, form: Form, word: u32, base: u32) {
        // The first operand goes to memory, and the second stays in its register.

        self.store(base, self.data, CELL);
        let half = if word & 0x1000 == 0 {
            4 * self.below(2).cast_signed()
        } else {
            0
        };
        self.immediate(ADDI, base, self.data, CELL + half);
        if form == Form::StoreConditional && self.below(3) > 0 {
            self.emit(0x1000_002f | word & 0xf_f000);
        }
        self.emit(word);
        // The manual does not specify how long a reservation lasts, so a failing `sc` ends it.
        if form == Form::LoadReserved {
            self.emit(0x1800_302f | self.data << 15);
        }
        self.record_with(|generator| {
            generator.immediate(LD, generator.counter, generator.data, CELL)
        });
    }

    /// Jumps forward or backward over invalid instructions. The trace shows which way was taken.
    fn branch(&mut self, encoding: &Encoding, word: u32) {
        let (bytes, range_bits) = match (encoding.form, encoding.is_compressed()) {
            (Form::Branch, true) => (2, 8),
            (Form::Branch, false) => (4, 12),
            (_, true) => (2, 11),
            (_, false) => (4, 17),
        };
        let range = (1 << range_bits) - 16;
        let gap = (self.below(range) >> self.below(4) & !1).cast_signed();
        let is_forward = self.below(2) == 0;
        self.emit(if is_forward {
            with_offset(word, bytes + 8 + gap)
        } else {
            with_offset(JAL, 12 + gap)
        });
        self.immediate(ADDI, self.trace, self.trace, 8);
        self.emit(with_offset(
            JAL,
            4 + gap + if is_forward { 0 } else { bytes },
        ));
        self.code.resize(self.code.len() + gap as usize, 0);
        if !is_forward {
            self.emit(with_offset(word, -8 - gap));
        }
    }

    /// Runs `body` as a function, which the JIT compiles separately.
    fn call(&mut self, body: impl FnOnce(&mut Self)) {
        let start = self.here();
        self.emit(JAL);
        self.store(RA, self.data, RETURN_ADDRESS + 8);
        body(self);
        self.immediate(LD, RA, self.data, RETURN_ADDRESS + 8);
        self.emit(RET);
        let skip = with_offset(JAL, self.here() - start);
        self.code[start as usize..][..4].copy_from_slice(&skip.to_le_bytes());
        self.emit(with_offset(JAL | RA << 7, start + 4 - self.here()));
    }

    fn repeat(&mut self, times: i32, body: impl FnOnce(&mut Self)) {
        self.immediate(ADDI, self.counter, 0, times);
        let start = self.here();
        body(self);
        self.immediate(ADDI, self.counter, self.counter, -1);
        self.emit(with_offset(0x63 | self.counter << 15, 8));
        self.emit(with_offset(JAL, start - self.here()));
    }

    /// Loads the edge operand that one hexadecimal digit of the counter selects.
    fn load_edge(&mut self, register: u32, digit: i32) {
        if self.is_free(register) {
            self.immediate(SRLI, register, self.counter, 4 * digit);
            self.immediate(ANDI, register, register, 15);
            self.immediate(SLLI, register, register, 3);
            self.immediate(ADD, register, register, self.data.cast_signed());
            self.immediate(LD, register, register, 0);
        }
    }

    fn load_any(&mut self, register: u32) {
        let offset = 8 * self.below(48).cast_signed();
        if self.is_free(register) {
            self.immediate(LD, register, self.data, offset);
        }
    }

    /// Turns a register's value into an address near [`SCRATCH`], which may be misaligned.
    fn point(&mut self, register: u32) {
        self.immediate(ANDI, register, register, 31);
        self.immediate(ADD, register, register, self.data.cast_signed());
        for _ in 0..2 {
            self.immediate(ADDI, register, register, SCRATCH / 2 - 8);
        }
    }

    fn record(&mut self, register: u32) {
        self.store(register, self.trace, 0);
        self.immediate(ADDI, self.trace, self.trace, 8);
    }

    /// Records the number that `load` puts into the counter's register.
    fn record_with(&mut self, load: impl FnOnce(&mut Self)) {
        self.store(self.counter, self.data, SPILLED);
        load(self);
        self.record(self.counter);
        self.immediate(LD, self.counter, self.data, SPILLED);
    }

    /// Loads a number below 2^31 whose bit 11 is clear.
    fn constant(&mut self, register: u32, number: u64) {
        self.emit(0x37 | register << 7 | number as u32 & !0xfff);
        self.immediate(ADDI, register, register, number as i32 & 0xfff);
    }

    fn store(&mut self, source: u32, base: u32, offset: i32) {
        let offset = offset.cast_unsigned();
        self.emit(0x3023 | (offset & 31) << 7 | base << 15 | source << 20 | offset >> 5 << 25);
    }

    fn immediate(&mut self, bits: u32, destination: u32, source: u32, number: i32) {
        self.emit(bits | destination << 7 | source << 15 | number.cast_unsigned() << 20);
    }

    fn emit(&mut self, word: u32) {
        self.code
            .extend(&word.to_le_bytes()[..if word & 3 == 3 { 4 } else { 2 }]);
    }

    const fn here(&self) -> i32 {
        self.code.len() as i32
    }

    fn is_reserved(&self, register: u32) -> bool {
        [self.data, self.trace, self.counter].contains(&register)
    }

    fn is_free(&self, register: u32) -> bool {
        register != 0 && !self.is_reserved(register)
    }

    const fn below(&mut self, end: u32) -> u32 {
        self.random.below(end as u64) as u32
    }
}
