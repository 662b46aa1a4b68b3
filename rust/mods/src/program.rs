//! Parses and validates ELF files, and decodes their instructions.

use std::ops::Range;

use crate::{
    instruction::Instruction,
    limits::{MAX_PROGRAM_BYTES, MAX_PROGRAM_MEMORY_BYTES, PROGRAM_ADDRESSES},
};

/// The version of `synced_mod.h` that mods are built with.
pub(crate) const ABI: u32 = 1;

/// A mod's program, ready to run.
#[derive(Debug)]
pub(crate) struct Program {
    pub(crate) code: Code,
    /// The initial memory contents: constants, code and variables.
    pub(crate) parts: Vec<MemoryPart>,
    /// The addresses of the mod's entry points.
    pub(crate) on_propose: Option<u64>,
    pub(crate) on_event: Option<u64>,
    pub(crate) tick: Option<u64>,
    pub(crate) on_restart: Option<u64>,
}

/// A memory segment: its initial bytes, followed by zeros.
#[derive(Debug)]
pub(crate) struct MemoryPart {
    pub(crate) addresses: Range<usize>,
    pub(crate) initial: Vec<u8>,
    pub(crate) is_writable: bool,
}

/// The decoded instructions, one per halfword, because a jump may target any halfword.
#[derive(Debug)]
pub(crate) struct Code {
    start: u64,
    pub(crate) instructions: Vec<Instruction>,
}

impl Code {
    /// Decodes code that is loaded at the address `start`.
    pub(crate) fn decode(start: u64, bytes: &[u8]) -> Self {
        let halfwords = bytes.chunks(2).map(|bytes| match bytes {
            [low, high] => u16::from_le_bytes([*low, *high]),
            _ => 0,
        });
        let next = halfwords.clone().skip(1).chain([0]);
        Self {
            start,
            instructions: halfwords
                .zip(next)
                .map(|(halfword, next)| Instruction::decode(halfword, next))
                .collect(),
        }
    }

    /// The instruction index for an address. `None` before the start of the code. The index may be
    /// past its end.
    pub(crate) fn index_of(&self, address: u64) -> Option<usize> {
        let offset = address.checked_sub(self.start)?;
        usize::try_from(offset / 2).ok()
    }

    /// The instruction index for an address, if the address is aligned and within the code.
    #[cfg(feature = "jit")]
    pub(crate) fn checked_index_of(&self, address: u64) -> Option<usize> {
        let is_between = address.wrapping_sub(self.start) % 2 == 1;
        let index = self.index_of(address).filter(|_| !is_between)?;
        (index < self.instructions.len()).then_some(index)
    }

    /// Whether `part` is the code segment.
    #[cfg(feature = "jit")]
    pub(crate) const fn is_in(&self, part: &MemoryPart) -> bool {
        part.addresses.start as u64 == self.start
    }

    /// The result of an `auipc` that precedes index `next`: its own address plus `number`.
    pub(crate) const fn sum_with_address(&self, next: usize, number: i32) -> u64 {
        let address = self.address_of(next).wrapping_sub(4);
        address.wrapping_add_signed(number as i64)
    }

    pub(crate) const fn address_of(&self, index: usize) -> u64 {
        self.start + 2 * index as u64
    }
}

/// Why a file cannot be loaded as a mod.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LoadError {
    /// The file is larger than [`MAX_PROGRAM_BYTES`].
    #[error("the file is larger than {} MiB", MAX_PROGRAM_BYTES >> 20)]
    TooLarge,
    /// The code, constants and variables need this many bytes, which exceeds the limit of 16 MiB.
    #[error(
        "code and variables need {needed} MiB of memory, but the limit is {limit} MiB: use \
         smaller arrays",
        needed = .0.div_ceil(1 << 20),
        limit = MAX_PROGRAM_MEMORY_BYTES >> 20
    )]
    TooMuchMemory(usize),
    /// The file is not a valid ELF file.
    #[error("not a valid ELF file ({0}): build it with `synced mod build`")]
    Broken(&'static str),
    /// The file is a valid ELF file, but was built for an unsupported target.
    #[error("{0}: build it with `synced mod build`")]
    OtherTarget(&'static str),
    /// The file lacks this function or constant.
    #[error("the file has no {0}: include synced_mod.h, and do not strip the file")]
    Missing(&'static str),
    /// The file was built with a different version of `synced_mod.h`.
    #[error(
        "the file was built for mod API version {0}, but this program supports version {ABI}: \
         rebuild it with this program's `synced mod build`"
    )]
    OtherVersion(u32),
}

impl Program {
    /// Reads an ELF file.
    pub(crate) fn read(file: &[u8]) -> Result<Self, LoadError> {
        if file.len() > MAX_PROGRAM_BYTES {
            return Err(LoadError::TooLarge);
        }
        let file = File(file);
        let segments = file.segments()?;
        let symbols = Symbols::of(file)?;
        let abi = symbols.address("synced_mod_abi")?;
        let abi = abi.and_then(|address| bytes_at(&segments, address));
        match abi.map(u32::from_le_bytes) {
            Some(ABI) => {}
            Some(version) => return Err(LoadError::OtherVersion(version)),
            None => return Err(LoadError::Missing("synced_mod_abi")),
        }
        let mut executable = segments
            .iter()
            .filter(|segment| segment.access == Access::Execute);
        let (Some(code), None) = (executable.next(), executable.next()) else {
            return Err(LoadError::OtherTarget(
                "the file does not have exactly one code segment",
            ));
        };
        let is_code = |address: &u64| address.is_multiple_of(2) && code.has(*address);
        let function = |name| symbols.address(name).map(|found| found.filter(is_code));
        let [on_propose, on_event, tick] = ["on_propose", "on_event", "tick"].map(function);
        let (on_propose, on_event, tick) = (on_propose?, on_event?, tick?);
        let on_restart = function("on_restart")?;
        if on_propose.or(on_event).or(tick).or(on_restart).is_none() {
            return Err(LoadError::Missing("function on_propose, on_event or tick"));
        }
        Ok(Self {
            code: Code::decode(code.addresses.start as u64, code.bytes),
            parts: segments.iter().map(Segment::to_part).collect(),
            on_propose,
            on_event,
            tick,
            on_restart,
        })
    }
}

/// A loadable segment and its contents in the file.
#[derive(Debug)]
struct Segment<'a> {
    addresses: Range<usize>,
    bytes: &'a [u8],
    access: Access,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Access {
    Read,
    Execute,
    Write,
}

impl Segment<'_> {
    fn has(&self, address: u64) -> bool {
        usize::try_from(address).is_ok_and(|address| {
            (self.addresses.start..self.addresses.start + self.bytes.len()).contains(&address)
        })
    }

    fn to_part(&self) -> MemoryPart {
        MemoryPart {
            addresses: self.addresses.clone(),
            initial: self.bytes.to_vec(),
            is_writable: self.access == Access::Write,
        }
    }
}

fn bytes_at<const N: usize>(segments: &[Segment<'_>], address: u64) -> Option<[u8; N]> {
    let segment = segments.iter().find(|segment| segment.has(address))?;
    let offset = usize::try_from(address).ok()? - segment.addresses.start;
    segment.bytes.get(offset..)?.first_chunk().copied()
}

/// Constants of the ELF64 format.
mod elf {
    pub(super) const SEGMENT_BYTES: usize = 56;
    pub(super) const SECTION_BYTES: usize = 64;
    pub(super) const SYMBOL_BYTES: usize = 24;
    /// The magic number, 64 bits, little-endian, version 1.
    pub(super) const START: &[u8] = b"\x7fELF\x02\x01\x01";
    pub(super) const EXECUTABLE: u16 = 2;
    pub(super) const RISCV: u16 = 243;
    /// Compressed instructions.
    pub(super) const FLAG_COMPRESSED: u32 = 1;
    pub(super) const LOADED: u32 = 1;
    pub(super) const DYNAMIC: u32 = 2;
    pub(super) const INTERPRETER: u32 = 3;
    pub(super) const THREAD_LOCAL: u32 = 7;
    pub(super) const SYMBOLS: u32 = 2;
    pub(super) const MAY_EXECUTE: u32 = 1;
    pub(super) const MAY_WRITE: u32 = 2;
    pub(super) const MAY_READ: u32 = 4;
}

/// A statically linked program needs no more segments than this.
const SEGMENTS_MAX: usize = 15;
const PAGE_BYTES: usize = 4096;

#[derive(Clone, Copy)]
struct File<'a>(&'a [u8]);

impl<'a> File<'a> {
    fn array<const N: usize>(self, offset: usize) -> Result<[u8; N], LoadError> {
        let rest = self.0.get(offset..).and_then(|rest| rest.first_chunk());
        rest.copied()
            .ok_or(LoadError::Broken("unexpected end of file"))
    }

    fn u16(self, offset: usize) -> Result<u16, LoadError> {
        self.array(offset).map(u16::from_le_bytes)
    }

    fn u32(self, offset: usize) -> Result<u32, LoadError> {
        self.array(offset).map(u32::from_le_bytes)
    }

    /// Reads a size, offset or address.
    fn size(self, offset: usize) -> Result<usize, LoadError> {
        let number = self.array(offset).map(u64::from_le_bytes)?;
        let size = u32::try_from(number).ok().map(|size| size as usize);
        size.ok_or(LoadError::Broken("size or offset out of range"))
    }

    fn part(self, offset: usize, bytes: usize) -> Result<&'a [u8], LoadError> {
        let part = self.0.get(offset..).and_then(|rest| rest.get(..bytes));
        part.ok_or(LoadError::Broken("data extends past the end of the file"))
    }

    /// The loadable segments, ordered by address.
    fn segments(self) -> Result<Vec<Segment<'a>>, LoadError> {
        if !self.0.starts_with(elf::START) {
            return Err(LoadError::Broken("no 64-bit little-endian ELF header"));
        }
        if (self.u16(16)?, self.u16(18)?) != (elf::EXECUTABLE, elf::RISCV) {
            return Err(LoadError::OtherTarget(
                "not a statically linked RISC-V executable",
            ));
        }
        if self.u32(48)? & !elf::FLAG_COMPRESSED != 0 {
            return Err(LoadError::OtherTarget(
                "the program needs a floating-point unit or another unsupported extension",
            ));
        }
        let (table, count) = (self.size(32)?, usize::from(self.u16(56)?));
        if usize::from(self.u16(54)?) != elf::SEGMENT_BYTES || count > SEGMENTS_MAX {
            return Err(LoadError::Broken("invalid program headers"));
        }
        let mut segments: Vec<Segment<'a>> = Vec::new();
        for header in (0..count).map(|index| table + index * elf::SEGMENT_BYTES) {
            match self.u32(header)? {
                elf::LOADED => segments.extend(self.segment(header)?),
                elf::DYNAMIC | elf::INTERPRETER => {
                    return Err(LoadError::OtherTarget("the program is dynamically linked"));
                }
                elf::THREAD_LOCAL => {
                    return Err(LoadError::OtherTarget(
                        "the program has thread-local variables",
                    ));
                }
                _ => {}
            }
        }
        let is_apart = |pair: &[Segment<'_>]| {
            pair[0].addresses.end.next_multiple_of(PAGE_BYTES)
                <= pair[1].addresses.start / PAGE_BYTES * PAGE_BYTES
        };
        if !segments.windows(2).all(is_apart) {
            return Err(LoadError::Broken(
                "segments share pages or are out of order",
            ));
        }
        Ok(segments)
    }

    fn segment(self, header: usize) -> Result<Option<Segment<'a>>, LoadError> {
        let bytes = self.part(self.size(header + 8)?, self.size(header + 32)?)?;
        let (start, length) = (self.size(header + 16)?, self.size(header + 40)?);
        if length == 0 {
            return Ok(None);
        }
        let addresses = start..start + length;
        if !PROGRAM_ADDRESSES.contains(&start) {
            return Err(LoadError::OtherTarget(
                "the program is linked at an unsupported address",
            ));
        }
        if addresses.end > PROGRAM_ADDRESSES.end {
            let needed = addresses.end - PROGRAM_ADDRESSES.start;
            return Err(LoadError::TooMuchMemory(needed));
        }
        if bytes.len() > length {
            return Err(LoadError::Broken(
                "a segment's file size exceeds its memory size",
            ));
        }
        let access = match self.u32(header + 4)? {
            elf::MAY_READ => Access::Read,
            flags if flags == elf::MAY_READ | elf::MAY_WRITE => Access::Write,
            flags if flags & !elf::MAY_READ == elf::MAY_EXECUTE => Access::Execute,
            _ => {
                return Err(LoadError::OtherTarget(
                    "a segment has unsupported permissions, such as writable code",
                ));
            }
        };
        if access != Access::Write && (bytes.len() != length || bytes.len() < 4) {
            return Err(LoadError::Broken("code or constants are missing"));
        }
        Ok(Some(Segment {
            addresses,
            bytes,
            access,
        }))
    }
}

/// The symbol table.
struct Symbols<'a> {
    table: &'a [u8],
    names: &'a [u8],
}

impl<'a> Symbols<'a> {
    fn of(file: File<'a>) -> Result<Self, LoadError> {
        let (table, count) = (file.size(40)?, usize::from(file.u16(60)?));
        let section = |index: usize| table + index * elf::SECTION_BYTES;
        let content = |header: usize| file.part(file.size(header + 24)?, file.size(header + 32)?);
        for header in (0..count).map(section) {
            if file.u32(header + 4)? == elf::SYMBOLS {
                let names = file.u32(header + 40)? as usize;
                if names >= count {
                    return Err(LoadError::Broken("the symbol table has no string table"));
                }
                return Ok(Self {
                    table: content(header)?,
                    names: content(section(names))?,
                });
            }
        }
        Err(LoadError::Missing("symbol table"))
    }

    fn address(&self, name: &str) -> Result<Option<u64>, LoadError> {
        let is_named = |start: usize| {
            let found = self
                .names
                .get(start..)
                .and_then(|names| names.strip_prefix(name.as_bytes()));
            found.is_some_and(|rest| rest.first() == Some(&0))
        };
        let (symbols, _) = self.table.as_chunks::<{ elf::SYMBOL_BYTES }>();
        for symbol in symbols.iter().map(|bytes| File(bytes)) {
            if is_named(symbol.u32(0)? as usize) {
                return symbol.array(8).map(u64::from_le_bytes).map(Some);
            }
        }
        Ok(None)
    }
}
