//! A single-threaded interpreter for unprivileged RV64IMAC.
//!
//! It uses only integer arithmetic, so results are identical on every processor.

use std::fmt;

use crate::{
    calling::{Host, Registers},
    fault::Fault,
    instruction::{
        Instruction,
        Operation::{self, *},
        atomic,
    },
    limits::STACK_ADDRESSES,
    memory::Memory,
    program::Code,
};

/// The return address of the guest's entry function. No memory is mapped there.
const RETURN_ADDRESS: u64 = 0xffff_ffff_ffff_f000;
const RA: usize = 1;
const SP: usize = 2;
const A0: usize = 10;
/// Includes unused registers, so that every masked register number is a valid index.
const REGISTERS: usize = 64;

/// The execution of one function call.
pub(crate) struct Interpreter<'a> {
    code: &'a Code,
    memory: &'a mut Memory,
    state: State,
    /// The address of the last `lr`.
    reserved: Option<u64>,
}

/// The processor state, apart from memory. JIT-compiled code depends on this layout.
#[derive(Debug, Clone, PartialEq, Eq)]
#[repr(C)]
pub(crate) struct State {
    pub(crate) registers: [u64; REGISTERS],
    /// The number of instructions that may still be executed.
    pub(crate) fuel: u64,
}

/// A program's machine code.
///
/// This is a trait so that binaries that never compile a mod, such as the Godot extension, do not
/// link the compiler. Cargo unifies this crate's features across all packages that are built
/// together.
pub(crate) trait MachineCode: fmt::Debug + Send {
    /// Calls a function, like [`Interpreter::call`].
    fn call(
        &self,
        interpreter: &mut Interpreter<'_>,
        function: u64,
        host: &mut dyn Host,
    ) -> Result<u64, Fault>;
}

/// Where execution continues.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Next {
    /// At this instruction index, which may be out of range.
    At(usize),
    /// The function has returned this value.
    Returned(u64),
}

impl<'a> Interpreter<'a> {
    /// Prepares to call a function with one argument.
    pub(crate) fn new(code: &'a Code, memory: &'a mut Memory, argument: u64, fuel: u64) -> Self {
        let mut registers = [0; REGISTERS];
        registers[RA] = RETURN_ADDRESS;
        registers[SP] = STACK_ADDRESSES.end as u64;
        registers[A0] = argument;
        Self {
            code,
            memory,
            state: State { registers, fuel },
            reserved: None,
        }
    }

    /// Calls a function.
    pub(crate) fn call<H: Host + ?Sized>(
        &mut self,
        function: u64,
        host: &mut H,
    ) -> Result<u64, Fault> {
        let at = self.code.index_of(function).ok_or(Fault::Memory)?;
        self.finish(at, host)
    }

    /// Executes from instruction index `at` until the function returns.
    pub(crate) fn finish<H: Host + ?Sized>(
        &mut self,
        mut at: usize,
        host: &mut H,
    ) -> Result<u64, Fault> {
        loop {
            match self.run(at, host, |_| false)? {
                Next::At(next) => at = next,
                Next::Returned(value) => return Ok(value),
            }
        }
    }

    /// Resolves the target of a jump to an address.
    #[inline]
    pub(crate) fn landing(&self, address: u64) -> Result<Next, Fault> {
        if address == RETURN_ADDRESS {
            return Ok(Next::Returned(self.state.registers[A0]));
        }
        let at = self.code.index_of(address);
        at.map(Next::At).ok_or(Fault::Memory)
    }

    const fn register(&self, number: u8) -> u64 {
        self.state.registers[number as usize % REGISTERS]
    }

    const fn set_register(&mut self, number: u8, value: u64) {
        self.state.registers[number as usize % REGISTERS] = value;
    }

    /// Executes from instruction index `at` until the function returns or reaches an index for
    /// which `stops_at` is true.
    pub(crate) fn run<H: Host + ?Sized>(
        &mut self,
        mut at: usize,
        host: &mut H,
        stops_at: impl Fn(usize) -> bool,
    ) -> Result<Next, Fault> {
        let mut is_first = true;
        loop {
            if !is_first && stops_at(at) {
                return Ok(Next::At(at));
            }
            is_first = false;
            let instruction = self.code.instructions.get(at).ok_or(Fault::Memory)?;
            let &Instruction {
                operation,
                destination,
                first,
                second,
                number,
                ..
            } = instruction;
            self.state.fuel = self.state.fuel.checked_sub(1).ok_or(Fault::OutOfFuel)?;
            let offset = i64::from(number).cast_unsigned();
            let (one, other) = (self.register(first), self.register(second));
            let sum = other.wrapping_add(offset);
            let (next, target) = (instruction.next(at), instruction.target(at));
            at = next;
            let result = match operation {
                Add => one.wrapping_add(sum),
                Sub => one.wrapping_sub(sum),
                ShiftLeft => one << (sum & 63),
                Less => (one.cast_signed() < sum.cast_signed()).into(),
                LessU => (one < sum).into(),
                Xor => one ^ sum,
                ShiftRight => one >> (sum & 63),
                ShiftRightSigned => (one.cast_signed() >> (sum & 63)).cast_unsigned(),
                Or => one | sum,
                And => one & sum,
                Load8 => self.load(one, sum, i8::from_le_bytes)?,
                Load16 => self.load(one, sum, i16::from_le_bytes)?,
                Load32 => self.load(one, sum, i32::from_le_bytes)?,
                Load64 => self.load(one, sum, i64::from_le_bytes)?,
                Load8U => self.load(one, sum, u8::from_le_bytes)?,
                Load16U => self.load(one, sum, u16::from_le_bytes)?,
                Load32U => self.load(one, sum, u32::from_le_bytes)?,
                Store8 => self.store(one, offset, (other as u8).to_le_bytes())?,
                Store16 => self.store(one, offset, (other as u16).to_le_bytes())?,
                Store32 => self.store(one, offset, (other as u32).to_le_bytes())?,
                Store64 => self.store(one, offset, other.to_le_bytes())?,
                BranchEqual | BranchUnequal | BranchLess | BranchNotLess | BranchLessU
                | BranchNotLessU => {
                    if branches(operation, one, other) {
                        at = target;
                    }
                    continue;
                }
                Jump => {
                    at = target;
                    self.code.address_of(next)
                }
                JumpToRegister => {
                    self.set_register(destination, self.code.address_of(next));
                    match self.landing(one.wrapping_add(offset) & !1)? {
                        Next::At(target) => at = target,
                        returned => return Ok(returned),
                    }
                    continue;
                }
                AddToAddress => self.code.sum_with_address(next, number),
                Call => {
                    self.call_host(host)?;
                    continue;
                }
                Atomic32 | Atomic64 => self.atomic(operation == Atomic32, number, one, other)?,
                Invalid => return Err(Fault::Instruction),
                _ => compute(operation, one, sum),
            };
            self.set_register(destination, result);
        }
    }

    #[inline]
    fn load<const N: usize, T: Into<i64>>(
        &self,
        base: u64,
        offset: u64,
        read: fn([u8; N]) -> T,
    ) -> Result<u64, Fault> {
        let bytes = self
            .memory
            .load(base.wrapping_add(offset))
            .ok_or(Fault::Memory)?;
        Ok(read(bytes).into().cast_unsigned())
    }

    #[inline]
    fn store<const N: usize>(
        &mut self,
        base: u64,
        offset: u64,
        bytes: [u8; N],
    ) -> Result<u64, Fault> {
        self.memory.store(base.wrapping_add(offset), bytes)?;
        Ok(0)
    }

    /// Executes an atomic instruction. 32-bit values are sign-extended, which preserves both their
    /// signed and their unsigned order.
    fn atomic(
        &mut self,
        is_word: bool,
        function: i32,
        at: u64,
        operand: u64,
    ) -> Result<u64, Fault> {
        if !at.is_multiple_of(if is_word { 4 } else { 8 }) {
            return Err(Fault::Memory);
        }
        let (before, operand) = if is_word {
            (self.load(at, 0, i32::from_le_bytes)?, extended(operand))
        } else {
            (self.load(at, 0, i64::from_le_bytes)?, operand)
        };
        let after = match function {
            atomic::LOAD_RESERVED => {
                self.reserved = Some(at);
                return Ok(before);
            }
            atomic::STORE_CONDITIONAL if self.reserved.take() != Some(at) => return Ok(1),
            atomic::STORE_CONDITIONAL | atomic::SWAP => operand,
            atomic::ADD => before.wrapping_add(operand),
            atomic::XOR => before ^ operand,
            atomic::AND => before & operand,
            atomic::OR => before | operand,
            atomic::MIN => before
                .cast_signed()
                .min(operand.cast_signed())
                .cast_unsigned(),
            atomic::MAX => before
                .cast_signed()
                .max(operand.cast_signed())
                .cast_unsigned(),
            atomic::MIN_U => before.min(operand),
            atomic::MAX_U => before.max(operand),
            _ => return Err(Fault::Instruction),
        };
        if is_word {
            self.store(at, 0, (after as u32).to_le_bytes())?;
        } else {
            self.store(at, 0, after.to_le_bytes())?;
        }
        Ok(if function == atomic::STORE_CONDITIONAL {
            0
        } else {
            before
        })
    }

    fn call_host<H: Host + ?Sized>(&mut self, host: &mut H) -> Result<(), Fault> {
        let arguments: Registers = std::array::from_fn(|index| self.state.registers[A0 + index]);
        let (result, cost) = host
            .answer(self.memory, &arguments)
            .ok_or(Fault::HostCall)?;
        self.state.registers[A0] = result;
        self.state.fuel = self.state.fuel.checked_sub(cost).ok_or(Fault::OutOfFuel)?;
        Ok(())
    }

    pub(crate) const fn state(&self) -> &State {
        &self.state
    }

    /// Lends the registers and the memory to machine code.
    #[cfg(feature = "jit")]
    pub(crate) fn state_and_memory(&mut self) -> (&mut State, &mut Memory) {
        (&mut self.state, self.memory)
    }
}

#[inline]
const fn branches(operation: Operation, one: u64, other: u64) -> bool {
    match operation {
        BranchEqual => one == other,
        BranchUnequal => one != other,
        BranchLess => one.cast_signed() < other.cast_signed(),
        BranchNotLess => one.cast_signed() >= other.cast_signed(),
        BranchLessU => one < other,
        _ => one >= other,
    }
}

/// Sign-extends the lower 32 bits.
const fn extended(number: u64) -> u64 {
    (number as u32).cast_signed() as u64
}

/// Computes the less frequent operations. Division by zero and division overflow give the results
/// in table 11 of the manual.
#[inline]
const fn compute(operation: Operation, one: u64, other: u64) -> u64 {
    let (word, other_word) = (one as u32, other as u32);
    let (signed, other_signed) = (one.cast_signed(), other.cast_signed());
    let (signed_word, other_signed_word) = (word.cast_signed(), other_word.cast_signed());
    match operation {
        AddW => extended(one.wrapping_add(other)),
        SubW => extended(one.wrapping_sub(other)),
        ShiftLeftW => extended((word << (other & 31)) as u64),
        ShiftRightW => extended((word >> (other & 31)) as u64),
        ShiftRightSignedW => (signed_word >> (other & 31)) as u64,
        Multiply => one.wrapping_mul(other),
        MultiplyHigh => ((signed as i128 * other_signed as i128) >> 64) as u64,
        MultiplyHighMixed => ((signed as i128 * other as i128) >> 64) as u64,
        MultiplyHighU => ((one as u128 * other as u128) >> 64) as u64,
        Divide if other == 0 => u64::MAX,
        Divide => signed.wrapping_div(other_signed).cast_unsigned(),
        DivideU if other == 0 => u64::MAX,
        DivideU => one / other,
        Remainder | RemainderU if other == 0 => one,
        Remainder => signed.wrapping_rem(other_signed).cast_unsigned(),
        RemainderU => one % other,
        MultiplyW => extended(one.wrapping_mul(other)),
        DivideW | DivideUW if other_word == 0 => u64::MAX,
        DivideW => signed_word.wrapping_div(other_signed_word) as u64,
        DivideUW => extended((word / other_word) as u64),
        RemainderW | RemainderUW if other_word == 0 => extended(one),
        RemainderW => signed_word.wrapping_rem(other_signed_word) as u64,
        RemainderUW => extended((word % other_word) as u64),
        _ => 0,
    }
}
