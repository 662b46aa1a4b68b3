//! The ways in which compiled code exits.

/// The action after compiled code exits. Compiled code returns it encoded as one integer.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Exit {
    /// Continue at this address, which is even.
    Jump(u64),
    /// Continue at this instruction index.
    At(usize),
    /// Interpret the rest, starting at this index, because the fuel may run out before the next
    /// check.
    LowFuel(usize),
    /// Stop the program, because it accessed invalid memory.
    MemoryFault,
}

const AT: u64 = 0b001;
const LOW_FUEL: u64 = 0b011;
const MEMORY_FAULT: u64 = 0b101;
const INDEX_SHIFT: u32 = 3;

impl Exit {
    pub(super) const fn to_number(self) -> u64 {
        match self {
            Self::Jump(address) => address & !1,
            Self::At(index) => (index as u64) << INDEX_SHIFT | AT,
            Self::LowFuel(index) => (index as u64) << INDEX_SHIFT | LOW_FUEL,
            Self::MemoryFault => MEMORY_FAULT,
        }
    }

    #[inline]
    pub(super) const fn from_number(number: u64) -> Self {
        let index = (number >> INDEX_SHIFT) as usize;
        match number & ((1 << INDEX_SHIFT) - 1) {
            AT => Self::At(index),
            LOW_FUEL => Self::LowFuel(index),
            MEMORY_FAULT => Self::MemoryFault,
            _ => Self::Jump(number),
        }
    }
}
