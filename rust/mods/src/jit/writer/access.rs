//! Emits the bounds and permission checks that precede each memory access.

use cranelift_codegen::ir::{InstBuilder as _, Value, condcodes::IntCC, types::I64};

use super::{TRUSTED, Writer};
use crate::{
    limits::MEMORY_BYTES,
    memory::{PAGE_BYTES, Page},
};

/// The kind of a memory access.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    Read,
    Write,
}

impl Access {
    /// The page bit that permits this access.
    const fn right(self) -> u64 {
        match self {
            Self::Read => Page::Readable as u64,
            Self::Write => Page::Fresh as u64 & !(Page::Readable as u64),
        }
    }

    /// The page bit that permits this access on the fast path. A write needs a page that is already
    /// marked as written.
    const fn quick_right(self) -> u64 {
        match self {
            Self::Read => self.right(),
            Self::Write => Page::Written as u64 & !(Page::Fresh as u64),
        }
    }
}

impl Writer<'_> {
    /// Emits the checks for an access, and returns the host pointer for a guest address. On a
    /// fault, the fuel for `unused` instructions is refunded.
    pub(crate) fn pointer(
        &mut self,
        address: Value,
        bytes: usize,
        access: Access,
        unused: u32,
    ) -> Value {
        let inside = self.new_block();
        let allowed = self.new_block();
        let unusual = self.new_cold_block();
        // Rotating right makes a misaligned address fail the bounds check too. It takes the slow
        // path, because it may span two pages.
        let shift = bytes.trailing_zeros();
        let (turn, end) = (
            self.number(shift.into()),
            self.number((MEMORY_BYTES >> shift) as u64),
        );
        let turned = self.builder.ins().rotr(address, turn);
        let is_inside = self
            .builder
            .ins()
            .icmp(IntCC::UnsignedLessThan, turned, end);
        let ways = self.builder.ins();
        ways.brif(is_inside, inside, &[], unusual, &[]);

        self.builder.switch_to_block(inside);
        let page_shift = self.number((PAGE_BYTES.trailing_zeros() - shift).into());
        let page = self.builder.ins().ushr(turned, page_shift);
        let is_allowed = self.rights(page, access.quick_right());
        let ways = self.builder.ins();
        ways.brif(is_allowed, allowed, &[], unusual, &[]);

        self.builder.switch_to_block(unusual);
        self.check_bytes(address, bytes, access, unused);
        self.builder.ins().jump(allowed, &[]);

        self.builder.switch_to_block(allowed);
        self.builder.ins().iadd(self.parameters.bytes, address)
    }

    /// The slow path: checks the first and last byte of an access, and marks their pages if it is a
    /// write.
    fn check_bytes(&mut self, address: Value, bytes: usize, access: Access, unused: u32) {
        let (inside, allowed) = (self.new_cold_block(), self.new_cold_block());
        let last_start = self.number((MEMORY_BYTES - bytes) as u64);
        let is_inside =
            self.builder
                .ins()
                .icmp(IntCC::UnsignedLessThanOrEqual, address, last_start);
        self.require(is_inside, inside, unused);

        self.builder.switch_to_block(inside);
        let (page_shift, rest) = (
            self.number(PAGE_BYTES.trailing_zeros().into()),
            self.number(bytes as u64 - 1),
        );
        let last = self.builder.ins().iadd(address, rest);
        let pages = [address, last].map(|address| self.builder.ins().ushr(address, page_shift));
        let [first, second] = pages.map(|page| self.rights(page, access.right()));
        let is_allowed = self.builder.ins().band(first, second);
        self.require(is_allowed, allowed, unused);

        self.builder.switch_to_block(allowed);
        if access == Access::Write {
            pages.into_iter().for_each(|page| self.open(page));
        }
    }

    /// Loads a page's state, masked with `bits`.
    fn rights(&mut self, page: Value, bits: u64) -> Value {
        let place = self.builder.ins().iadd(self.parameters.pages, page);
        let rights = self.builder.ins().uload8(I64, TRUSTED, place, 0);
        let bits = self.number(bits);
        self.builder.ins().band(rights, bits)
    }

    /// Marks a page as written, like `Memory::open`.
    fn open(&mut self, page: Value) {
        let written = self.parameters.written;
        let count = self.builder.ins().uload32(TRUSTED, written, 0);
        let two = self.number(2);
        let offset = self.builder.ins().ishl(count, two);
        let place = self.builder.ins().iadd(written, offset);
        self.builder.ins().istore32(TRUSTED, page, place, 4);
        let is_open = self.rights(page, Access::Write.quick_right());
        let zero = self.number(0);
        let is_new = self.builder.ins().icmp(IntCC::Equal, is_open, zero);
        let new = self.builder.ins().uextend(I64, is_new);
        let count = self.builder.ins().iadd(count, new);
        self.builder.ins().istore32(TRUSTED, count, written, 0);
        let place = self.builder.ins().iadd(self.parameters.pages, page);
        let open = self.number(Page::Written as u64);
        self.builder.ins().istore8(TRUSTED, open, place, 0);
    }
}
