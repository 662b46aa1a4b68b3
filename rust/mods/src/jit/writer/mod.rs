//! Helpers for emitting Cranelift IR that accesses a guest's registers and fuel.

mod access;
mod arithmetic;

use std::mem::offset_of;

use cranelift_codegen::ir::{
    self, BlockArg, InstBuilder as _, MemFlagsData, Type, Value,
    types::{I32, I64},
};
use cranelift_frontend::{FuncInstBuilder, FunctionBuilder, Switch, Variable};

use super::{exit::Exit, flow::Registers};
use crate::{instruction::NOWHERE, interpreter::State};

pub(super) use access::Access;

/// Flags for aligned accesses that cannot fault.
const TRUSTED: MemFlagsData = MemFlagsData::trusted();

/// The function being emitted, and its variables.
pub(super) struct Writer<'a> {
    builder: FunctionBuilder<'a>,
    parameters: Parameters,
    registers: Vec<Variable>,
    fuel: Variable,
    /// The block that exits after a fault. Its parameter is the remaining fuel.
    fault: ir::Block,
}

/// The function's arguments: pointers to the [`State`] and to the parts of a
/// [`RawMemory`](crate::memory::RawMemory).
#[derive(Debug, Clone, Copy)]
pub(super) struct Parameters {
    pub(super) state: Value,
    pub(super) bytes: Value,
    pub(super) pages: Value,
    pub(super) written: Value,
}

impl<'a> Writer<'a> {
    pub(super) fn new(mut builder: FunctionBuilder<'a>, parameters: Parameters) -> Self {
        let registers = (0..Registers::BITS)
            .map(|_| builder.declare_var(I64))
            .collect();
        let fuel = builder.declare_var(I64);
        let fault = builder.create_block();
        builder.set_cold_block(fault);
        builder.append_block_param(fault, I64);
        let offset = offset_of!(State, fuel) as i32;
        let left = builder.ins().load(I64, TRUSTED, parameters.state, offset);
        builder.def_var(fuel, left);
        Self {
            builder,
            parameters,
            registers,
            fuel,
            fault,
        }
    }

    /// Emits the fault block and finalizes the function.
    pub(super) fn finish(mut self, target: cranelift_codegen::isa::TargetFrontendConfig) {
        self.builder.switch_to_block(self.fault);
        let left = self.builder.block_params(self.fault)[0];
        self.builder.def_var(self.fuel, left);
        let exit = self.number(Exit::MemoryFault.to_number());
        self.leave(0, exit);
        self.builder.seal_all_blocks();
        self.builder.finalize(target);
    }

    /// Returns a builder that appends one instruction to the current block.
    pub(super) fn ins(&mut self) -> FuncInstBuilder<'_, 'a> {
        self.builder.ins()
    }

    pub(super) fn switch_to_block(&mut self, block: ir::Block) {
        self.builder.switch_to_block(block);
    }

    /// Jumps to the block that `cases` has for `value`, or to `default`.
    pub(super) fn switch(&mut self, cases: Switch, value: Value, default: ir::Block) {
        cases.emit(&mut self.builder, value, default);
    }

    pub(super) fn new_block(&mut self) -> ir::Block {
        self.builder.create_block()
    }

    /// Creates a block that seldom runs, which Cranelift places out of line.
    pub(super) fn new_cold_block(&mut self) -> ir::Block {
        let block = self.new_block();
        self.builder.set_cold_block(block);
        block
    }

    pub(super) fn number(&mut self, number: u64) -> Value {
        self.number_of(I64, number)
    }

    /// A constant, truncated to the width of `kind`.
    pub(super) fn number_of(&mut self, kind: Type, number: u64) -> Value {
        let bits = number & (u64::MAX >> (u64::BITS - kind.bits()));
        self.builder.ins().iconst(kind, bits.cast_signed())
    }

    pub(super) fn register(&mut self, register: u8) -> Value {
        if register == 0 {
            return self.number(0);
        }
        self.builder.use_var(self.registers[usize::from(register)])
    }

    pub(super) fn set_register(&mut self, register: u8, value: Value) {
        if register != NOWHERE {
            let variable = self.registers[usize::from(register)];
            self.builder.def_var(variable, value);
        }
    }

    /// Loads registers from the state.
    pub(super) fn load(&mut self, registers: Registers) {
        for register in members(registers) {
            let (state, offset) = (self.parameters.state, offset_of_register(register));
            let value = self.builder.ins().load(I64, TRUSTED, state, offset);
            self.set_register(register, value);
        }
    }

    pub(super) fn fuel(&mut self) -> Value {
        self.builder.use_var(self.fuel)
    }

    pub(super) fn take_fuel(&mut self, instructions: u32) {
        let (fuel, taken) = (self.fuel(), self.number(instructions.into()));
        let left = self.builder.ins().isub(fuel, taken);
        self.builder.def_var(self.fuel, left);
    }

    /// Stores the changed registers and the fuel, and returns to the caller.
    pub(super) fn leave(&mut self, changed: Registers, exit: Value) {
        let state = self.parameters.state;
        for register in members(changed) {
            let value = self.register(register);
            let offset = offset_of_register(register);
            self.builder.ins().store(TRUSTED, value, state, offset);
        }
        let (fuel, offset) = (self.fuel(), offset_of!(State, fuel) as i32);
        self.builder.ins().store(TRUSTED, fuel, state, offset);
        self.builder.ins().return_(&[exit]);
    }

    /// Continues at `then` if the condition holds. Otherwise faults, refunding the fuel for
    /// `unused` instructions.
    pub(super) fn require(&mut self, condition: Value, then: ir::Block, unused: u32) {
        let (fuel, unused) = (self.fuel(), self.number(unused.into()));
        let left = self.builder.ins().iadd(fuel, unused);
        let ways = self.builder.ins();
        ways.brif(condition, then, &[], self.fault, &[BlockArg::Value(left)]);
    }

    /// The lower 32 bits of a number.
    pub(super) fn word(&mut self, number: Value) -> Value {
        self.builder.ins().ireduce(I32, number)
    }

    /// Sign-extends a 32-bit value.
    pub(super) fn extended(&mut self, word: Value) -> Value {
        self.builder.ins().sextend(I64, word)
    }
}

fn members(registers: Registers) -> impl Iterator<Item = u8> {
    (0..Registers::BITS as u8).filter(move |register| registers >> register & 1 == 1)
}

const fn offset_of_register(register: u8) -> i32 {
    (offset_of!(State, registers) + size_of::<u64>() * register as usize) as i32
}
