//! Emits arithmetic instructions, with the same results as the interpreter's `compute`.

use cranelift_codegen::ir::{
    InstBuilder as _, Value,
    condcodes::IntCC,
    types::{I32, I64},
};

use super::Writer;
use crate::instruction::Operation::{self, *};

impl Writer<'_> {
    /// Emits an instruction that neither jumps nor accesses memory, and returns its result.
    pub(crate) fn compute(&mut self, operation: Operation, one: Value, other: Value) -> Value {
        match operation {
            Add => self.builder.ins().iadd(one, other),
            Sub => self.builder.ins().isub(one, other),
            ShiftLeft => self.builder.ins().ishl(one, other),
            Less => self.compare(IntCC::SignedLessThan, one, other),
            LessU => self.compare(IntCC::UnsignedLessThan, one, other),
            Xor => self.builder.ins().bxor(one, other),
            ShiftRight => self.builder.ins().ushr(one, other),
            ShiftRightSigned => self.builder.ins().sshr(one, other),
            Or => self.builder.ins().bor(one, other),
            And => self.builder.ins().band(one, other),
            Multiply => self.builder.ins().imul(one, other),
            MultiplyHigh => self.builder.ins().smulhi(one, other),
            MultiplyHighU => self.builder.ins().umulhi(one, other),
            MultiplyHighMixed => {
                // A negative operand is 2^64 less than its unsigned value.
                let high = self.builder.ins().umulhi(one, other);
                let last_bit = self.number(63);
                let sign = self.builder.ins().sshr(one, last_bit);
                let too_much = self.builder.ins().band(sign, other);
                self.builder.ins().isub(high, too_much)
            }
            Divide | DivideU | Remainder | RemainderU => self.divide(operation, one, other),
            _ => {
                let (one, other) = (self.word(one), self.word(other));
                let word = self.compute_word(operation, one, other);
                self.extended(word)
            }
        }
    }

    fn compute_word(&mut self, operation: Operation, one: Value, other: Value) -> Value {
        match operation {
            SubW => self.builder.ins().isub(one, other),
            ShiftLeftW => self.builder.ins().ishl(one, other),
            ShiftRightW => self.builder.ins().ushr(one, other),
            ShiftRightSignedW => self.builder.ins().sshr(one, other),
            MultiplyW => self.builder.ins().imul(one, other),
            DivideW => self.divide(Divide, one, other),
            DivideUW => self.divide(DivideU, one, other),
            RemainderW => self.divide(Remainder, one, other),
            RemainderUW => self.divide(RemainderU, one, other),
            // `AddW`. All other operations are handled elsewhere.
            _ => self.builder.ins().iadd(one, other),
        }
    }

    fn compare(&mut self, how: IntCC, one: Value, other: Value) -> Value {
        let result = self.builder.ins().icmp(how, one, other);
        self.builder.ins().uextend(I64, result)
    }

    /// Emits a division. The divisor is replaced with 1 where the processor would trap: for 0, and
    /// for -1 if the result overflows.
    fn divide(&mut self, operation: Operation, one: Value, other: Value) -> Value {
        let kind = self.builder.func.dfg.value_type(one);
        let [zero, unit, all] = [0, 1, u64::MAX].map(|number| self.number_of(kind, number));
        let is_zero = self.builder.ins().icmp(IntCC::Equal, other, zero);
        let mut is_impossible = is_zero;
        if matches!(operation, Divide | Remainder) {
            let lowest = if kind == I32 {
                i32::MIN.into()
            } else {
                i64::MIN
            };
            let lowest = self.number_of(kind, lowest.cast_unsigned());
            let is_lowest = self.builder.ins().icmp(IntCC::Equal, one, lowest);
            let is_negative = self.builder.ins().icmp(IntCC::Equal, other, all);
            let is_too_large = self.builder.ins().band(is_lowest, is_negative);
            is_impossible = self.builder.ins().bor(is_zero, is_too_large);
        }
        let divisor = self.builder.ins().select(is_impossible, unit, other);
        let (result, by_zero) = match operation {
            Divide => (self.builder.ins().sdiv(one, divisor), all),
            DivideU => (self.builder.ins().udiv(one, divisor), all),
            Remainder => (self.builder.ins().srem(one, divisor), one),
            _ => (self.builder.ins().urem(one, divisor), one),
        };
        self.builder.ins().select(is_zero, by_zero, result)
    }
}
