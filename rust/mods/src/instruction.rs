//! Decodes RV64IMAC instructions, as specified in the RISC-V manual (volume I, chapters 2 to 14 and
//! 27 to 35).

/// A decoded instruction. Most operate on the first source register and a second operand, which is
/// the sum of the second source register and the immediate. One of those two is always zero.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Instruction {
    pub(crate) operation: Operation,
    /// The destination register. The zero register is mapped to [`NOWHERE`].
    pub(crate) destination: u8,
    pub(crate) first: u8,
    pub(crate) second: u8,
    /// The encoded length in bytes: 2 or 4.
    pub(crate) bytes: u8,
    pub(crate) number: i32,
}

/// A scratch register that is never read.
pub(crate) const NOWHERE: u8 = 32;

/// An instruction's operation. The suffix `W` means 32-bit, and `U` means unsigned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Operation {
    Add,
    Sub,
    ShiftLeft,
    Less,
    LessU,
    Xor,
    ShiftRight,
    ShiftRightSigned,
    Or,
    And,
    AddW,
    SubW,
    ShiftLeftW,
    ShiftRightW,
    ShiftRightSignedW,
    Multiply,
    MultiplyHigh,
    MultiplyHighMixed,
    MultiplyHighU,
    Divide,
    DivideU,
    Remainder,
    RemainderU,
    MultiplyW,
    DivideW,
    DivideUW,
    RemainderW,
    RemainderUW,
    /// `auipc`: adds the immediate to the instruction's address.
    AddToAddress,
    Load8,
    Load16,
    Load32,
    Load64,
    Load8U,
    Load16U,
    Load32U,
    Store8,
    Store16,
    Store32,
    Store64,
    BranchEqual,
    BranchUnequal,
    BranchLess,
    BranchNotLess,
    BranchLessU,
    BranchNotLessU,
    Jump,
    JumpToRegister,
    /// An atomic access at the address in the first source. The immediate is one of [`atomic`].
    Atomic32,
    Atomic64,
    Call,
    /// An invalid or unsupported instruction.
    Invalid,
}

use Operation::*;

const INVALID: Instruction = Instruction::new(Invalid, 0, 0, 0, 0);
/// Stack pointer and return address.
const SP: u8 = 2;
const RA: u8 = 1;

impl Instruction {
    const fn new(
        operation: Operation,
        destination: u8,
        first: u8,
        second: u8,
        number: i32,
    ) -> Self {
        Self {
            operation,
            destination: if destination == 0 {
                NOWHERE
            } else {
                destination
            },
            first,
            second,
            bytes: 4,
            number,
        }
    }

    /// The index of the following instruction, given this instruction's index `at`.
    #[inline]
    pub(crate) const fn next(&self, at: usize) -> usize {
        at + self.bytes as usize / 2
    }

    /// The index of the jump or branch target.
    #[inline]
    pub(crate) const fn target(&self, at: usize) -> usize {
        at.wrapping_add_signed(self.number as isize >> 1)
    }

    /// Decodes the instruction that begins with these halfwords. `next` is 0 at the end of the
    /// code.
    pub(crate) const fn decode(halfword: u16, next: u16) -> Self {
        if halfword & 3 == 3 {
            return decode_word(halfword as u32 | (next as u32) << 16);
        }
        let compressed = Compressed(halfword as u32);
        let decoded = match halfword & 3 {
            0 => compressed.quadrant_0(),
            1 => compressed.quadrant_1(),
            _ => compressed.quadrant_2(),
        };
        Self {
            bytes: 2,
            ..decoded
        }
    }
}

/// The `funct5` values of atomic instructions.
pub(crate) mod atomic {
    pub(crate) const ADD: i32 = 0;
    pub(crate) const SWAP: i32 = 1;
    pub(crate) const LOAD_RESERVED: i32 = 2;
    pub(crate) const STORE_CONDITIONAL: i32 = 3;
    pub(crate) const XOR: i32 = 4;
    pub(crate) const OR: i32 = 8;
    pub(crate) const AND: i32 = 12;
    pub(crate) const MIN: i32 = 16;
    pub(crate) const MAX: i32 = 20;
    pub(crate) const MIN_U: i32 = 24;
    pub(crate) const MAX_U: i32 = 28;
}

/// Extracts `count` bits starting at bit `from`, and shifts them to start at bit `to`.
const fn bits(word: u32, from: u32, count: u32, to: u32) -> i32 {
    ((word >> from & ((1 << count) - 1)) << to).cast_signed()
}

/// Sign-extends a number of `bits` bits.
const fn signed(number: i32, bits: u32) -> i32 {
    number << (32 - bits) >> (32 - bits)
}

const fn decode_word(word: u32) -> Instruction {
    let (destination, first, second) = (
        bits(word, 7, 5, 0) as u8,
        bits(word, 15, 5, 0) as u8,
        bits(word, 20, 5, 0) as u8,
    );
    let (function, variant) = (word >> 12 & 7, word >> 25);
    let immediate = word.cast_signed() >> 20;
    match word & 0x7f {
        0x37 => Instruction::new(Add, destination, 0, 0, (word & !0xfff).cast_signed()),
        0x17 => Instruction::new(
            AddToAddress,
            destination,
            0,
            0,
            (word & !0xfff).cast_signed(),
        ),
        0x6f => {
            let offset = bits(word, 31, 1, 20)
                | bits(word, 12, 8, 12)
                | bits(word, 20, 1, 11)
                | bits(word, 21, 10, 1);
            Instruction::new(Jump, destination, 0, 0, signed(offset, 21))
        }
        0x67 if function == 0 => Instruction::new(JumpToRegister, destination, first, 0, immediate),
        0x63 => {
            const BRANCHES: [Operation; 8] = [
                BranchEqual,
                BranchUnequal,
                Invalid,
                Invalid,
                BranchLess,
                BranchNotLess,
                BranchLessU,
                BranchNotLessU,
            ];
            let offset = bits(word, 31, 1, 12)
                | bits(word, 7, 1, 11)
                | bits(word, 25, 6, 5)
                | bits(word, 8, 4, 1);
            Instruction::new(
                BRANCHES[function as usize],
                0,
                first,
                second,
                signed(offset, 13),
            )
        }
        0x03 => {
            const LOADS: [Operation; 8] = [
                Load8, Load16, Load32, Load64, Load8U, Load16U, Load32U, Invalid,
            ];
            Instruction::new(LOADS[function as usize], destination, first, 0, immediate)
        }
        0x23 => {
            const STORES: [Operation; 8] = [
                Store8, Store16, Store32, Store64, Invalid, Invalid, Invalid, Invalid,
            ];
            let offset = signed(bits(word, 25, 7, 5) | bits(word, 7, 5, 0), 12);
            Instruction::new(STORES[function as usize], 0, first, second, offset)
        }
        0x13 => {
            let (operation, number) = match (function, word >> 26) {
                (1, 0) => (ShiftLeft, immediate),
                (5, 0) => (ShiftRight, immediate),
                (5, 0x10) => (ShiftRightSigned, immediate & 0x3f),
                (1 | 5, _) => return INVALID,
                _ => (on_registers(0, function), immediate),
            };
            Instruction::new(operation, destination, first, 0, number)
        }
        0x1b => {
            let (operation, number) = match (function, variant) {
                (0, _) => (AddW, immediate),
                (1 | 5, 0 | 0x20) => (on_registers_w(variant, function), immediate & 0x1f),
                _ => return INVALID,
            };
            Instruction::new(operation, destination, first, 0, number)
        }
        0x33 => Instruction::new(
            on_registers(variant, function),
            destination,
            first,
            second,
            0,
        ),
        0x3b => Instruction::new(
            on_registers_w(variant, function),
            destination,
            first,
            second,
            0,
        ),
        0x2f if (function == 2 || function == 3) && is_atomic(word >> 27, second) => {
            let operation = if function == 2 { Atomic32 } else { Atomic64 };
            Instruction::new(
                operation,
                destination,
                first,
                second,
                (word >> 27).cast_signed(),
            )
        }
        // Fences are no-ops with a single thread.
        0x0f if function < 2 => Instruction::new(Add, 0, 0, 0, 0),
        0x73 if word == 0x73 => Instruction::new(Call, 0, 0, 0, 0),
        // `rdtime` returns zero, because a mod has no clock.
        0x73 if word & !0xf80 == 0xc010_2073 => Instruction::new(Add, destination, 0, 0, 0),
        _ => INVALID,
    }
}

const fn is_atomic(function: u32, second: u8) -> bool {
    match function.cast_signed() {
        atomic::LOAD_RESERVED => second == 0,
        atomic::SWAP | atomic::STORE_CONDITIONAL => true,
        _ => function.is_multiple_of(4),
    }
}

const fn on_registers(variant: u32, function: u32) -> Operation {
    const USUAL: [Operation; 8] = [Add, ShiftLeft, Less, LessU, Xor, ShiftRight, Or, And];
    const MULTIPLICATION: [Operation; 8] = [
        Multiply,
        MultiplyHigh,
        MultiplyHighMixed,
        MultiplyHighU,
        Divide,
        DivideU,
        Remainder,
        RemainderU,
    ];
    match (variant, function) {
        (0, _) => USUAL[function as usize],
        (1, _) => MULTIPLICATION[function as usize],
        (0x20, 0) => Sub,
        (0x20, 5) => ShiftRightSigned,
        _ => Invalid,
    }
}

const fn on_registers_w(variant: u32, function: u32) -> Operation {
    match (variant, function) {
        (0, 0) => AddW,
        (0, 1) => ShiftLeftW,
        (0, 5) => ShiftRightW,
        (0x20, 0) => SubW,
        (0x20, 5) => ShiftRightSignedW,
        (1, 0) => MultiplyW,
        (1, 4) => DivideW,
        (1, 5) => DivideUW,
        (1, 6) => RemainderW,
        (1, 7) => RemainderUW,
        _ => Invalid,
    }
}

/// A 16-bit compressed instruction.
#[derive(Clone, Copy)]
struct Compressed(u32);

impl Compressed {
    /// Decodes a 5-bit register field.
    const fn register(self, from: u32) -> u8 {
        bits(self.0, from, 5, 0) as u8
    }

    /// Decodes a 3-bit register field, which selects x8 to x15.
    const fn short_register(self, from: u32) -> u8 {
        bits(self.0, from, 3, 0) as u8 + 8
    }

    const fn bits(self, from: u32, count: u32, to: u32) -> i32 {
        bits(self.0, from, count, to)
    }

    const fn quadrant_0(self) -> Instruction {
        let (base, other) = (self.short_register(7), self.short_register(2));
        let offset_32 = self.bits(10, 3, 3) | self.bits(6, 1, 2) | self.bits(5, 1, 6);
        let offset_64 = self.bits(10, 3, 3) | self.bits(5, 2, 6);
        match self.0 >> 13 {
            0 => {
                let number = self.bits(11, 2, 4)
                    | self.bits(7, 4, 6)
                    | self.bits(6, 1, 2)
                    | self.bits(5, 1, 3);
                if number == 0 {
                    INVALID
                } else {
                    Instruction::new(Add, other, SP, 0, number)
                }
            }
            2 => Instruction::new(Load32, other, base, 0, offset_32),
            3 => Instruction::new(Load64, other, base, 0, offset_64),
            6 => Instruction::new(Store32, 0, base, other, offset_32),
            7 => Instruction::new(Store64, 0, base, other, offset_64),
            _ => INVALID,
        }
    }

    const fn quadrant_1(self) -> Instruction {
        let register = self.register(7);
        let number = signed(self.bits(12, 1, 5) | self.bits(2, 5, 0), 6);
        match self.0 >> 13 {
            0 => Instruction::new(Add, register, register, 0, number),
            1 if register != 0 => Instruction::new(AddW, register, register, 0, number),
            2 => Instruction::new(Add, register, 0, 0, number),
            3 if register == SP => {
                let number = self.bits(12, 1, 9)
                    | self.bits(6, 1, 4)
                    | self.bits(5, 1, 6)
                    | self.bits(3, 2, 7)
                    | self.bits(2, 1, 5);
                if number == 0 {
                    INVALID
                } else {
                    Instruction::new(Add, SP, SP, 0, signed(number, 10))
                }
            }
            3 if number != 0 => Instruction::new(Add, register, 0, 0, number << 12),
            4 => self.computation(number),
            5 => {
                let offset = self.bits(12, 1, 11)
                    | self.bits(11, 1, 4)
                    | self.bits(9, 2, 8)
                    | self.bits(8, 1, 10)
                    | self.bits(7, 1, 6)
                    | self.bits(6, 1, 7)
                    | self.bits(3, 3, 1)
                    | self.bits(2, 1, 5);
                Instruction::new(Jump, 0, 0, 0, signed(offset, 12))
            }
            6 | 7 => {
                let branch = if self.0 >> 13 == 6 {
                    BranchEqual
                } else {
                    BranchUnequal
                };
                let offset = self.bits(12, 1, 8)
                    | self.bits(10, 2, 3)
                    | self.bits(5, 2, 6)
                    | self.bits(3, 2, 1)
                    | self.bits(2, 1, 5);
                Instruction::new(branch, 0, self.short_register(7), 0, signed(offset, 9))
            }
            _ => INVALID,
        }
    }

    const fn computation(self, number: i32) -> Instruction {
        let (register, other) = (self.short_register(7), self.short_register(2));
        let operation = match (self.0 >> 10 & 3, self.0 >> 12 & 1, self.0 >> 5 & 3) {
            (0, ..) => return Instruction::new(ShiftRight, register, register, 0, number & 0x3f),
            (1, ..) => {
                return Instruction::new(ShiftRightSigned, register, register, 0, number & 0x3f);
            }
            (2, ..) => return Instruction::new(And, register, register, 0, number),
            (_, 0, 0) => Sub,
            (_, 0, 1) => Xor,
            (_, 0, 2) => Or,
            (_, 0, _) => And,
            (_, _, 0) => SubW,
            (_, _, 1) => AddW,
            _ => return INVALID,
        };
        Instruction::new(operation, register, register, other, 0)
    }

    const fn quadrant_2(self) -> Instruction {
        let (register, other) = (self.register(7), self.register(2));
        match (self.0 >> 13, self.0 >> 12 & 1) {
            (0, _) => Instruction::new(
                ShiftLeft,
                register,
                register,
                0,
                self.bits(12, 1, 5) | self.bits(2, 5, 0),
            ),
            (2, _) if register != 0 => {
                let offset = self.bits(12, 1, 5) | self.bits(4, 3, 2) | self.bits(2, 2, 6);
                Instruction::new(Load32, register, SP, 0, offset)
            }
            (3, _) if register != 0 => {
                let offset = self.bits(12, 1, 5) | self.bits(5, 2, 3) | self.bits(2, 3, 6);
                Instruction::new(Load64, register, SP, 0, offset)
            }
            (4, _) if register == 0 && other == 0 => INVALID,
            (4, 0) if other == 0 => Instruction::new(JumpToRegister, 0, register, 0, 0),
            (4, _) if other == 0 => Instruction::new(JumpToRegister, RA, register, 0, 0),
            (4, 0) => Instruction::new(Add, register, 0, other, 0),
            (4, _) => Instruction::new(Add, register, register, other, 0),
            (6, _) => Instruction::new(
                Store32,
                0,
                SP,
                other,
                self.bits(9, 4, 2) | self.bits(7, 2, 6),
            ),
            (7, _) => Instruction::new(
                Store64,
                0,
                SP,
                other,
                self.bits(10, 3, 3) | self.bits(7, 3, 6),
            ),
            _ => INVALID,
        }
    }
}
