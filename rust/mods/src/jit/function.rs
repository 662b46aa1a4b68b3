//! Emits the blocks of a region as one Cranelift function.

use std::collections::BTreeMap;

use cranelift_codegen::{
    ir::{self, InstBuilder as _, MemFlagsData, Value, condcodes::IntCC, types::I64},
    isa::TargetFrontendConfig,
};
use cranelift_frontend::{FunctionBuilder, Switch};

use super::{
    exit::Exit,
    flow::{Block, Flow, Region},
    writer::{Access, Parameters, Writer},
};
use crate::{
    instruction::{
        Instruction, NOWHERE,
        Operation::{self, *},
    },
    program::Code,
};

/// Flags for guest memory accesses, which may be misaligned.
const GUEST: MemFlagsData = MemFlagsData::new().with_notrap();

/// Emits a region. The function's arguments are the pointers in [`Parameters`] and the number of
/// the entry to start at.
pub(super) fn write(
    mut builder: FunctionBuilder<'_>,
    target: TargetFrontendConfig,
    code: &Code,
    region: &Region,
) {
    let start = builder.create_block();
    builder.append_block_params_for_function_params(start);
    builder.switch_to_block(start);
    let [state, bytes, pages, written, entry] = *builder.block_params(start) else {
        return;
    };
    let parameters = Parameters {
        state,
        bytes,
        pages,
        written,
    };
    let mut writer = Writer::new(builder, parameters);
    let blocks = region.blocks();
    let blocks = blocks.map(|block| (block.start, writer.new_block()));
    let mut function = Function {
        blocks: blocks.collect(),
        writer,
        code,
        region,
    };
    function.write_entries(entry);
    region
        .blocks()
        .for_each(|block| function.write_block(block));
    function.writer.finish(target);
}

struct Function<'a> {
    writer: Writer<'a>,
    code: &'a Code,
    region: &'a Region,
    /// By start index.
    blocks: BTreeMap<usize, ir::Block>,
}

impl Function<'_> {
    /// Emits the dispatch that loads the selected entry's live registers and jumps to it.
    fn write_entries(&mut self, entry: Value) {
        let mut ways = Switch::new();
        let mut loading = Vec::new();
        for block in self.region.entries() {
            let way = self.writer.new_block();
            ways.set_entry(loading.len() as u128, way);
            loading.push((way, block));
        }
        // The entry number is always valid, so any entry serves as the default.
        let Some((first, _)) = loading.first() else {
            return;
        };
        self.writer.switch(ways, entry, *first);
        for (way, block) in loading {
            self.writer.switch_to_block(way);
            self.writer.load(block.needed);
            self.go_to(block.start, 0);
        }
    }

    fn write_block(&mut self, block: &Block) {
        self.writer.switch_to_block(self.blocks[&block.start]);
        if block.is_checked {
            self.check_fuel(block);
        }
        self.writer.take_fuel(block.length);
        let (mut at, mut unused) = (block.start, block.length);
        while at < block.end {
            let instruction = &self.code.instructions[at];
            unused -= 1;
            let next = instruction.next(at);
            match Flow::after(instruction, at) {
                Flow::On => {
                    self.write_instruction(instruction, next, unused);
                    if next == block.end {
                        self.go_to(next, block.changed_at_end());
                    }
                }
                way => self.write_end(instruction, way, next, block),
            }
            at = next;
        }
    }

    /// Exits to the interpreter if the fuel may run out before the next check.
    fn check_fuel(&mut self, block: &Block) {
        let (enough, too_little) = (self.writer.new_block(), self.writer.new_cold_block());
        let (fuel, needed) = (
            self.writer.fuel(),
            self.writer.number(self.region.length().into()),
        );
        let is_enough = self
            .writer
            .ins()
            .icmp(IntCC::UnsignedGreaterThanOrEqual, fuel, needed);
        let ways = self.writer.ins();
        ways.brif(is_enough, enough, &[], too_little, &[]);
        self.writer.switch_to_block(too_little);
        self.leave(Exit::LowFuel(block.start), block.changed);
        self.writer.switch_to_block(enough);
    }

    /// Emits a jump to an instruction index, or an exit if it is outside this function. An exit
    /// stores the `changed` registers.
    fn go_to(&mut self, index: usize, changed: u32) {
        if let Some(block) = self.blocks.get(&index) {
            self.writer.ins().jump(*block, &[]);
        } else {
            // All indices past the end of the code fault in the same way.
            let index = index.min(self.code.instructions.len());
            self.leave(Exit::At(index), changed);
        }
    }

    fn leave(&mut self, exit: Exit, changed: u32) {
        let exit = self.writer.number(exit.to_number());
        self.writer.leave(changed, exit);
    }

    /// Emits the control transfer that ends a block.
    fn write_end(&mut self, instruction: &Instruction, way: Flow, next: usize, block: &Block) {
        let changed = block.changed_at_end();
        let first = self.writer.register(instruction.first);
        match way {
            Flow::Branch(target) => {
                let second = self.writer.register(instruction.second);
                let comparison = comparison(instruction.operation);
                let is_taken = self.writer.ins().icmp(comparison, first, second);
                let [taken, not_taken] = [(); 2].map(|()| self.writer.new_block());
                let ways = self.writer.ins();
                ways.brif(is_taken, taken, &[], not_taken, &[]);
                for (block, index) in [(taken, target), (not_taken, next)] {
                    self.writer.switch_to_block(block);
                    self.go_to(index, changed);
                }
            }
            Flow::Computed { .. } => {
                let address = self.sum(first, instruction.number);
                let even = self.writer.number(!1);
                let address = self.writer.ins().band(address, even);
                self.link(instruction, next);
                self.writer.leave(changed, address);
            }
            Flow::Call(target) | Flow::Jump(target) => {
                self.link(instruction, next);
                if instruction.destination == NOWHERE {
                    self.go_to(target, changed);
                } else {
                    let index = target.min(self.code.instructions.len());
                    self.leave(Exit::At(index), changed);
                }
            }
            Flow::On | Flow::Interpreted | Flow::End => {}
        }
    }

    /// Stores the return address.
    fn link(&mut self, instruction: &Instruction, next: usize) {
        let address = self.writer.number(self.code.address_of(next));
        self.writer.set_register(instruction.destination, address);
    }

    fn sum(&mut self, value: Value, number: i32) -> Value {
        if number == 0 {
            return value;
        }
        let number = self.writer.number(i64::from(number).cast_unsigned());
        self.writer.ins().iadd(value, number)
    }

    fn write_instruction(&mut self, instruction: &Instruction, next: usize, unused: u32) {
        let &Instruction {
            operation,
            destination,
            number,
            ..
        } = instruction;
        if operation == AddToAddress {
            let address = self.code.sum_with_address(next, number);
            let address = self.writer.number(address);
            return self.writer.set_register(destination, address);
        }
        let first = self.writer.register(instruction.first);
        let second = self.writer.register(instruction.second);
        if let Some(bytes) = stored_bytes(operation) {
            let address = self.sum(first, number);
            let to = self.writer.pointer(address, bytes, Access::Write, unused);
            return self.store(bytes, second, to);
        }
        let other = self.sum(second, number);
        let result = match loaded_bytes(operation) {
            Some(bytes) => {
                let address = self.writer.ins().iadd(first, other);
                let from = self.writer.pointer(address, bytes, Access::Read, unused);
                self.load(operation, from)
            }
            None => self.writer.compute(operation, first, other),
        };
        self.writer.set_register(destination, result);
    }

    fn load(&mut self, operation: Operation, from: Value) -> Value {
        let ways = self.writer.ins();
        match operation {
            Load8 => ways.sload8(I64, GUEST, from, 0),
            Load16 => ways.sload16(I64, GUEST, from, 0),
            Load32 => ways.sload32(GUEST, from, 0),
            Load8U => ways.uload8(I64, GUEST, from, 0),
            Load16U => ways.uload16(I64, GUEST, from, 0),
            Load32U => ways.uload32(GUEST, from, 0),
            _ => ways.load(I64, GUEST, from, 0),
        }
    }

    fn store(&mut self, bytes: usize, value: Value, to: Value) {
        let ways = self.writer.ins();
        match bytes {
            1 => ways.istore8(GUEST, value, to, 0),
            2 => ways.istore16(GUEST, value, to, 0),
            4 => ways.istore32(GUEST, value, to, 0),
            _ => ways.store(GUEST, value, to, 0),
        };
    }
}

const fn loaded_bytes(operation: Operation) -> Option<usize> {
    match operation {
        Load8 | Load8U => Some(1),
        Load16 | Load16U => Some(2),
        Load32 | Load32U => Some(4),
        Load64 => Some(8),
        _ => None,
    }
}

const fn stored_bytes(operation: Operation) -> Option<usize> {
    match operation {
        Store8 => Some(1),
        Store16 => Some(2),
        Store32 => Some(4),
        Store64 => Some(8),
        _ => None,
    }
}

const fn comparison(operation: Operation) -> IntCC {
    match operation {
        BranchEqual => IntCC::Equal,
        BranchUnequal => IntCC::NotEqual,
        BranchLess => IntCC::SignedLessThan,
        BranchNotLess => IntCC::SignedGreaterThanOrEqual,
        BranchLessU => IntCC::UnsignedLessThan,
        _ => IntCC::UnsignedGreaterThanOrEqual,
    }
}
