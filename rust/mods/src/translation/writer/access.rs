//! Writes the checks before each access to the memory: it lies within, and the program has the right to it.

use cranelift_codegen::ir::{InstBuilder as _, Value, condcodes::IntCC, types::I64};

use super::{TRUSTED, Writer};
use crate::{
    limits::MEMORY_BYTES,
    memory::{PAGE_BYTES, Page},
};

/// What the program wants to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    Read,
    Write,
}

impl Access {
    /// The bit of a page that allows it.
    const fn right(self) -> u64 {
        match self {
            Self::Read => Page::Readable as u64,
            Self::Write => Page::Fresh as u64 & !(Page::Readable as u64),
        }
    }

    /// The bit of a page that allows it without more ado: one that is written must be noted before.
    const fn quick_right(self) -> u64 {
        match self {
            Self::Read => self.right(),
            Self::Write => Page::Written as u64 & !(Page::Fresh as u64),
        }
    }
}

impl Writer<'_> {
    /// Where the bytes at an address of the program are, of which the access may begin. Otherwise the program is stopped before `unused` instructions.
    pub(crate) fn pointer(
        &mut self,
        address: Value,
        bytes: usize,
        access: Access,
        unused: u32,
    ) -> Value {
        let inside = self.new_block(false);
        let allowed = self.new_block(false);
        let unusual = self.new_block(true);
        // Turned to the right, an address that is not a multiple of `bytes` is too large, too: it may need two pages.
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
        self.builder.ins().iadd(self.given.bytes, address)
    }

    /// Checks the first and the last of some bytes, and notes their pages if they are to be written.
    fn check_bytes(&mut self, address: Value, bytes: usize, access: Access, unused: u32) {
        let (inside, allowed) = (self.new_block(true), self.new_block(true));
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

    /// Some of the bits of a page.
    fn rights(&mut self, page: Value, bits: u64) -> Value {
        let place = self.builder.ins().iadd(self.given.pages, page);
        let rights = self.builder.ins().uload8(I64, TRUSTED, place, 0);
        let bits = self.number(bits);
        self.builder.ins().band(rights, bits)
    }

    /// Notes that a page is written, as `Memory::open` does.
    fn open(&mut self, page: Value) {
        let written = self.given.written;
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
        let place = self.builder.ins().iadd(self.given.pages, page);
        let open = self.number(Page::Written as u64);
        self.builder.ins().istore8(TRUSTED, open, place, 0);
    }
}
