//! Control flow analysis, which groups a program's blocks into regions that are compiled together.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
};

use crate::{
    instruction::{
        Instruction, NOWHERE,
        Operation::{self, *},
    },
    program::{Code, MemoryPart},
};

/// The control flow after an instruction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Flow {
    /// Falls through to the next instruction.
    On,
    /// Continues at the target or at the next instruction.
    Branch(usize),
    Jump(usize),
    /// Continues at the target, and returns to the next instruction.
    Call(usize),
    /// Jumps to a computed address, and returns to the next instruction if it is a call.
    Computed {
        is_call: bool,
    },
    /// The interpreter executes the instruction, and compiled code resumes after it.
    Interpreted,
    /// The interpreter executes the instruction, which ends the program.
    End,
}

impl Flow {
    pub(super) fn after(instruction: &Instruction, at: usize) -> Self {
        let is_call = instruction.destination != NOWHERE;
        match instruction.operation {
            BranchEqual | BranchUnequal | BranchLess | BranchNotLess | BranchLessU
            | BranchNotLessU => Self::Branch(instruction.target(at)),
            Jump if is_call => Self::Call(instruction.target(at)),
            Jump => Self::Jump(instruction.target(at)),
            JumpToRegister => Self::Computed { is_call },
            Operation::Call | Atomic32 | Atomic64 => Self::Interpreted,
            Invalid => Self::End,
            _ => Self::On,
        }
    }
}

/// The starts of a program's blocks and functions, as instruction indices.
pub(super) struct CodeMap<'a> {
    code: &'a Code,
    /// The starts of all basic blocks.
    blocks: BTreeSet<usize>,
    /// The blocks that can be entered from outside their region.
    entries: BTreeSet<usize>,
    functions: BTreeSet<usize>,
    seen: Vec<bool>,
    /// The blocks that have not been visited yet.
    open: Vec<usize>,
}

impl<'a> CodeMap<'a> {
    /// Traverses a program from its entry points, and from every word in its data that may be a
    /// code address, as in a jump table. Code that is not found this way is interpreted.
    pub(super) fn find(
        code: &'a Code,
        parts: &[MemoryPart],
        functions: impl Iterator<Item = u64>,
    ) -> Self {
        let mut map = Self {
            code,
            blocks: BTreeSet::new(),
            entries: BTreeSet::new(),
            functions: BTreeSet::new(),
            seen: vec![false; code.instructions.len()],
            open: Vec::new(),
        };
        for index in functions.filter_map(|address| code.checked_index_of(address)) {
            map.functions.insert(index);
            map.enter(index);
        }
        for part in parts.iter().filter(|part| !code.is_in(part)) {
            for word in part.initial.as_chunks().0 {
                map.enter_address(u32::from_le_bytes(*word).into());
            }
        }
        while let Some(block) = map.open.pop() {
            map.follow(block);
        }
        map
    }

    fn begin(&mut self, index: usize) {
        if index < self.seen.len() && self.blocks.insert(index) {
            self.open.push(index);
        }
    }

    fn enter(&mut self, index: usize) {
        self.begin(index);
        self.entries.insert(index);
    }

    fn enter_address(&mut self, address: u64) {
        if let Some(index) = self.code.checked_index_of(address) {
            self.enter(index);
        }
    }

    fn follow(&mut self, mut at: usize) {
        let mut known = None;
        while let Some(instruction) = self.code.instructions.get(at)
            && !mem::replace(&mut self.seen[at], true)
        {
            let next = instruction.next(at);
            match Flow::after(instruction, at) {
                Flow::On => {
                    known = self.constant(instruction, next, known);
                    at = next;
                    continue;
                }
                Flow::Branch(target) => {
                    self.begin(target);
                    self.begin(next);
                }
                Flow::Jump(target) => self.begin(target),
                Flow::Call(target) => {
                    self.functions.insert(target);
                    self.enter(target);
                    self.enter(next);
                }
                Flow::Computed { is_call } => {
                    // A far call uses an address that the previous instruction has computed.
                    self.constant(instruction, next, known);
                    if is_call {
                        self.enter(next);
                    }
                }
                Flow::Interpreted => self.enter(next),
                Flow::End => {}
            }
            return;
        }
    }

    /// Tracks a constant that is built by two instructions, such as a function's address. Returns
    /// the register and value after the first of them.
    fn constant(
        &mut self,
        instruction: &Instruction,
        next: usize,
        known: Option<(u8, u64)>,
    ) -> Option<(u8, u64)> {
        let &Instruction {
            operation,
            destination,
            first,
            second,
            number,
            ..
        } = instruction;
        match (operation, first, second) {
            (AddToAddress, ..) => Some((destination, self.code.sum_with_address(next, number))),
            (Add, 0, 0) => Some((destination, i64::from(number).cast_unsigned())),
            (Add | JumpToRegister, _, 0) => {
                let (_, base) = known.filter(|(register, _)| *register == first)?;
                self.enter_address(base.wrapping_add_signed(number.into()));
                None
            }
            _ => None,
        }
    }

    /// Groups the blocks into regions, which are connected by control flow other than calls.
    pub(super) fn regions(&self) -> Vec<Region> {
        let mut blocks: BTreeMap<usize, Block> = self
            .blocks
            .iter()
            .filter_map(|start| Some((*start, self.block(*start)?)))
            .collect();
        let numbers: BTreeMap<usize, usize> = blocks.keys().copied().zip(0..).collect();
        let mut groups = Groups((0..numbers.len()).collect());
        for (start, block) in &blocks {
            for (target, way) in self.successors(block) {
                let is_call = matches!(way, Flow::Jump(_)) && self.functions.contains(&target);
                if let Some(other) = numbers.get(&target).filter(|_| !is_call) {
                    groups.join(numbers[start], *other);
                }
            }
        }
        let mut regions: BTreeMap<usize, BTreeMap<usize, Block>> = BTreeMap::new();
        while let Some((start, block)) = blocks.pop_first() {
            let group = groups.of(numbers[&start]);
            regions.entry(group).or_default().insert(start, block);
        }
        let region = |blocks| Region::new(self, blocks);
        regions.into_values().map(region).collect()
    }

    /// The block that starts at `start`, unless its first instruction is interpreted.
    fn block(&self, start: usize) -> Option<Block> {
        let mut block = Block::new(start, self.entries.contains(&start));
        while let Some(instruction) = self.code.instructions.get(block.end) {
            let way = Flow::after(instruction, block.end);
            if matches!(way, Flow::Interpreted | Flow::End) {
                break;
            }
            block = block.with(instruction);
            if way != Flow::On || self.blocks.contains(&block.end) {
                break;
            }
        }
        (block.length > 0).then_some(block)
    }

    /// The direct successors of a block.
    fn successors(&self, block: &Block) -> impl Iterator<Item = (usize, Flow)> + use<> {
        let way = Flow::after(&self.code.instructions[block.last], block.last);
        let (target, next) = match way {
            Flow::Branch(target) => (Some(target), Some(block.end)),
            Flow::Jump(target) => (Some(target), None),
            Flow::On => (None, Some(block.end)),
            _ => (None, None),
        };
        target.into_iter().chain(next).map(move |to| (to, way))
    }
}

/// A union-find structure over blocks: each entry is the index of its parent, or its own index.
struct Groups(Vec<usize>);

impl Groups {
    fn of(&mut self, mut block: usize) -> usize {
        while self.0[block] != block {
            self.0[block] = self.0[self.0[block]];
            block = self.0[block];
        }
        block
    }

    fn join(&mut self, one: usize, other: usize) {
        let (one, other) = (self.of(one), self.of(other));
        self.0[one] = other;
    }
}

/// Blocks that are compiled into one function, by start index.
pub(super) struct Region {
    blocks: BTreeMap<usize, Block>,
    /// The total number of instructions, which bounds the number executed between two
    /// [fuel checks](Block::is_checked).
    length: u32,
}

/// A set of registers, with one bit for each.
pub(super) type Registers = u32;

/// A basic block.
#[derive(Debug)]
pub(super) struct Block {
    pub(super) start: usize,
    last: usize,
    pub(super) end: usize,
    /// The number of instructions.
    pub(super) length: u32,
    pub(super) is_entry: bool,
    /// Whether the block checks the fuel. Every loop contains such a block.
    pub(super) is_checked: bool,
    reads: Registers,
    writes: Registers,
    /// The registers that the region may have changed before this block.
    pub(super) changed: Registers,
    /// The registers that are live at the start of this block.
    pub(super) needed: Registers,
}

impl Block {
    const fn new(start: usize, is_entry: bool) -> Self {
        Self {
            start,
            last: start,
            end: start,
            length: 0,
            is_entry,
            is_checked: is_entry,
            reads: 0,
            writes: 0,
            changed: 0,
            needed: 0,
        }
    }

    /// Returns the block extended by its next instruction.
    fn with(mut self, instruction: &Instruction) -> Self {
        // Register 0 is always zero, and `NOWHERE` is never read.
        let set = |register: u8| 1_u32.checked_shl(register.into()).unwrap_or(0) & !1;
        let read = set(instruction.first) | set(instruction.second);
        self.reads |= read & !self.writes;
        self.writes |= set(instruction.destination);
        self.last = self.end;
        self.end = instruction.next(self.end);
        self.length += 1;
        self
    }

    /// The registers that the region may have changed when this block ends.
    pub(super) const fn changed_at_end(&self) -> Registers {
        self.changed | self.writes
    }
}

impl Region {
    fn new(map: &CodeMap<'_>, blocks: BTreeMap<usize, Block>) -> Self {
        let length = blocks.values().map(|block| block.length).sum();
        let mut region = Self { blocks, length };
        let starts: Vec<usize> = region.blocks.keys().copied().collect();
        let ways: BTreeMap<usize, Vec<usize>> = region
            .blocks
            .iter()
            .map(|(start, block)| (*start, map.successors(block).map(|(to, _)| to).collect()))
            .collect();
        let mut arrived = BTreeSet::new();
        for target in ways.values().flatten() {
            if !arrived.insert(target)
                && let Some(block) = region.blocks.get_mut(target)
            {
                block.is_checked = true;
            }
        }
        while region.spread_changed(&starts, &ways) {}
        while region.spread_needed(&starts, &ways) {}
        region
    }

    /// The region's entry blocks. An entry's number is its position in this order.
    pub(super) fn entries(&self) -> impl Iterator<Item = &Block> {
        self.blocks.values().filter(|block| block.is_entry)
    }

    /// Propagates changed registers forward. Returns whether anything changed.
    fn spread_changed(&mut self, starts: &[usize], ways: &BTreeMap<usize, Vec<usize>>) -> bool {
        let mut is_new = false;
        for start in starts {
            let changed = self.blocks[start].changed_at_end();
            for target in &ways[start] {
                if let Some(block) = self.blocks.get_mut(target) {
                    is_new |= changed & !block.changed != 0;
                    block.changed |= changed;
                }
            }
        }
        is_new
    }

    /// Propagates live registers backward. Returns whether anything changed.
    fn spread_needed(&mut self, starts: &[usize], ways: &BTreeMap<usize, Vec<usize>>) -> bool {
        let mut is_new = false;
        for start in starts.iter().rev() {
            let ways = &ways[start];
            let inside = ways.iter().filter_map(|target| self.blocks.get(target));
            let mut needed = inside.clone().fold(0, |all, block| all | block.needed);
            let block = &self.blocks[start];
            if ways.is_empty() || inside.count() < ways.len() {
                needed |= block.changed_at_end();
            }
            needed = needed & !block.writes | block.reads;
            if block.is_checked {
                needed |= block.changed;
            }
            if let Some(block) = self.blocks.get_mut(start) {
                is_new |= needed != block.needed;
                block.needed = needed;
            }
        }
        is_new
    }

    pub(super) const fn length(&self) -> u32 {
        self.length
    }

    pub(super) fn blocks(&self) -> impl Iterator<Item = &Block> {
        self.blocks.values()
    }
}
