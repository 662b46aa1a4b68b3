//! The encodings of RV64IMAC, from the listings in the RISC-V manual. They share nothing with the
//! decoder.

/// What a program must do around an instruction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    Compute,
    /// A load or a store.
    Access,
    /// A compressed load or store that is relative to the stack pointer.
    StackAccess,
    Atomic,
    LoadReserved,
    StoreConditional,
    Branch,
    Jump,
    JumpToRegister,
    /// Has another meaning under Linux, so it is not compared.
    System,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Encoding {
    pub(super) name: &'static str,
    pub(super) form: Form,
    /// The bits that are fixed, and their values.
    pub(super) mask: u32,
    pub(super) bits: u32,
    /// A field that must not be zero.
    nonzero: u32,
}

impl Encoding {
    pub(super) const fn matches(&self, word: u32) -> bool {
        word & self.mask == self.bits && (self.nonzero == 0 || word & self.nonzero != 0)
    }

    pub(super) const fn is_compressed(&self) -> bool {
        self.bits & 3 != 3
    }
}

use Form::*;

/// Each row has a form, a mask, a field that must not be zero, and instructions with their bits.
#[rustfmt::skip]
const TABLE: &[(Form, u32, u32, &str)] = &[
    (Compute, 0x7f, 0, "lui 37 auipc 17"),
    (Compute, 0x707f, 0, "addi 13 slti 2013 sltiu 3013 xori 4013 ori 6013 andi 7013 addiw 1b"),
    (Compute, 0x707f, 0, "fence f fence.i 100f"),
    (Compute, 0xfc00_707f, 0, "slli 1013 srli 5013 srai 40005013"),
    (Compute, 0xfe00_707f, 0, "slliw 101b srliw 501b sraiw 4000501b"),
    (Compute, 0xfe00_707f, 0, "add 33 sub 40000033 sll 1033 slt 2033 sltu 3033 xor 4033"),
    (Compute, 0xfe00_707f, 0, "srl 5033 sra 40005033 or 6033 and 7033"),
    (Compute, 0xfe00_707f, 0, "addw 3b subw 4000003b sllw 103b srlw 503b sraw 4000503b"),
    (Compute, 0xfe00_707f, 0, "mul 2000033 mulh 2001033 mulhsu 2002033 mulhu 2003033"),
    (Compute, 0xfe00_707f, 0, "div 2004033 divu 2005033 rem 2006033 remu 2007033"),
    (Compute, 0xfe00_707f, 0, "mulw 200003b divw 200403b divuw 200503b remw 200603b remuw 200703b"),
    (Access, 0x707f, 0, "lb 3 lh 1003 lw 2003 ld 3003 lbu 4003 lhu 5003 lwu 6003"),
    (Access, 0x707f, 0, "sb 23 sh 1023 sw 2023 sd 3023"),
    (Branch, 0x707f, 0, "beq 63 bne 1063 blt 4063 bge 5063 bltu 6063 bgeu 7063"),
    (Jump, 0x7f, 0, "jal 6f"),
    (JumpToRegister, 0x707f, 0, "jalr 67"),
    (Atomic, 0xf800_707f, 0, "amoadd.w 202f amoswap.w 800202f amoxor.w 2000202f"),
    (Atomic, 0xf800_707f, 0, "amoor.w 4000202f amoand.w 6000202f amomin.w 8000202f"),
    (Atomic, 0xf800_707f, 0, "amomax.w a000202f amominu.w c000202f amomaxu.w e000202f"),
    (Atomic, 0xf800_707f, 0, "amoadd.d 302f amoswap.d 800302f amoxor.d 2000302f"),
    (Atomic, 0xf800_707f, 0, "amoor.d 4000302f amoand.d 6000302f amomin.d 8000302f"),
    (Atomic, 0xf800_707f, 0, "amomax.d a000302f amominu.d c000302f amomaxu.d e000302f"),
    (LoadReserved, 0xf9f0_707f, 0, "lr.w 1000202f lr.d 1000302f"),
    (StoreConditional, 0xf800_707f, 0, "sc.w 1800202f sc.d 1800302f"),
    (System, 0xffff_ffff, 0, "ecall 73"),
    (System, 0xffff_f07f, 0, "rdtime c0102073"),
    (Compute, 0xe003, 0, "c.addi 1 c.li 4001 c.slli 2"),
    (Compute, 0xe003, 0x1fe0, "c.addi4spn 0"),
    (Compute, 0xe003, 0x0f80, "c.addiw 2001"),
    (Compute, 0xe003, 0x107c, "c.lui 6001"),
    (Compute, 0xef83, 0x107c, "c.addi16sp 6101"),
    (Compute, 0xec03, 0, "c.srli 8001 c.srai 8401 c.andi 8801"),
    (Compute, 0xfc63, 0, "c.sub 8c01 c.xor 8c21 c.or 8c41 c.and 8c61 c.subw 9c01 c.addw 9c21"),
    (Compute, 0xf003, 0x007c, "c.mv 8002 c.add 9002"),
    (Access, 0xe003, 0, "c.lw 4000 c.ld 6000 c.sw c000 c.sd e000"),
    (StackAccess, 0xe003, 0x0f80, "c.lwsp 4002 c.ldsp 6002"),
    (StackAccess, 0xe003, 0, "c.swsp c002 c.sdsp e002"),
    (Branch, 0xe003, 0, "c.beqz c001 c.bnez e001"),
    (Jump, 0xe003, 0, "c.j a001"),
    (JumpToRegister, 0xf07f, 0x0f80, "c.jr 8002 c.jalr 9002"),
];

pub(super) fn all_encodings() -> Vec<Encoding> {
    let mut all = Vec::new();
    for &(form, mask, nonzero, row) in TABLE {
        let mut words = row.split(' ');
        while let (Some(name), Some(bits)) = (words.next(), words.next()) {
            let bits = u32::from_str_radix(bits, 16).unwrap();
            all.push(Encoding {
                name,
                form,
                mask,
                bits,
                nonzero,
            });
        }
    }
    all
}

/// Sets the offset of a branch or jump, in bytes.
pub(super) fn with_offset(word: u32, offset: i32) -> u32 {
    // Each run of the instruction's bits: its highest bit, and the offset's bits from there down.
    let runs: &[(u32, &[u32])] = match (word & 0x7f, word & 0xe003) {
        (0x63, _) => &[(31, &[12, 10, 9, 8, 7, 6, 5]), (11, &[4, 3, 2, 1, 11])],
        (0x6f, _) => &[
            (31, &[20, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1, 11]),
            (19, &[19, 18, 17, 16, 15, 14, 13, 12]),
        ],
        (_, 0xa001) => &[(12, &[11, 4, 9, 8, 10, 6, 7, 3, 2, 1, 5])],
        _ => &[(12, &[8, 4, 3]), (6, &[7, 6, 2, 1, 5])],
    };
    let places = runs
        .iter()
        .flat_map(|(top, bits)| (0..=*top).rev().zip(*bits));
    places.fold(word, |word, (to, from)| {
        word & !(1 << to) | (offset.cast_unsigned() >> from & 1) << to
    })
}
