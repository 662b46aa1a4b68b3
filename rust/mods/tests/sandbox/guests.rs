//! A minimal assembler and ELF writer for the tests.

/// Registers by their names in the calling convention.
pub(crate) const ZERO: u32 = 0;
pub(crate) const RA: u32 = 1;
pub(crate) const SP: u32 = 2;
pub(crate) const T0: u32 = 5;
pub(crate) const T1: u32 = 6;
pub(crate) const A0: u32 = 10;
pub(crate) const A1: u32 = 11;
pub(crate) const A2: u32 = 12;
pub(crate) const A3: u32 = 13;
pub(crate) const A7: u32 = 17;

/// Returns to the server.
pub(crate) const RET: u32 = jalr(ZERO, RA);
pub(crate) const ECALL: u32 = 0x73;

/// The addresses of a guest's constants, code and variables.
pub(crate) const CONSTANTS: u64 = 0x1_0000;
pub(crate) const CODE: u64 = 0x1_1000;
pub(crate) const VARIABLES: u64 = 0x1_3000;
/// A string among the constants, followed by the name of the board's property.
pub(crate) const TEXT: u64 = CONSTANTS + 8;
pub(crate) const NAME: u64 = TEXT + 24;
/// A variant that holds the integer 9.
pub(crate) const NINE: u64 = VARIABLES + 8;

const fn immediate(kind: u32, destination: u32, function: u32, source: u32, number: i32) -> u32 {
    (number.cast_unsigned() << 20) | (source << 15) | (function << 12) | (destination << 7) | kind
}

pub(crate) const fn addi(destination: u32, source: u32, number: i32) -> u32 {
    immediate(0x13, destination, 0, source, number)
}

/// Shifts left.
pub(crate) const fn slli(destination: u32, source: u32, bits: i32) -> u32 {
    immediate(0x13, destination, 1, source, bits)
}

pub(crate) const fn ld(destination: u32, base: u32, offset: i32) -> u32 {
    immediate(0x03, destination, 3, base, offset)
}

pub(crate) const fn jalr(link: u32, target: u32) -> u32 {
    immediate(0x67, link, 0, target, 0)
}

pub(crate) const fn sd(source: u32, base: u32, offset: i32) -> u32 {
    let offset = offset.cast_unsigned();
    ((offset >> 5 & 0x7f) << 25)
        | (source << 20)
        | (base << 15)
        | (3 << 12)
        | ((offset & 0x1f) << 7)
        | 0x23
}

/// Jumps by `offset` bytes.
pub(crate) const fn jal(link: u32, offset: i32) -> u32 {
    let offset = offset.cast_unsigned();
    ((offset >> 20 & 1) << 31)
        | ((offset >> 1 & 0x3ff) << 21)
        | ((offset >> 11 & 1) << 20)
        | ((offset >> 12 & 0xff) << 12)
        | (link << 7)
        | 0x6f
}

/// Loads a 64-bit constant, one byte at a time.
pub(crate) fn li(destination: u32, number: u64) -> Vec<u32> {
    let mut code = vec![addi(destination, ZERO, 0)];
    for byte in number.to_be_bytes() {
        code.push(slli(destination, destination, 8));
        code.push(addi(destination, destination, byte.into()));
    }
    code
}

/// An ELF file with this code as `on_propose`.
pub(crate) fn elf(code: &[u32]) -> Vec<u8> {
    elf_with("on_propose", code)
}

/// An ELF file with this code as the entry point `function`.
pub(crate) fn elf_with(function: &str, code: &[u32]) -> Vec<u8> {
    let version = 1_u32.to_le_bytes();
    let constants = [&version[..], &[0; 4], b"A score is at most 100.\0score\0"].concat();
    let code: Vec<u8> = code.iter().flat_map(|word| word.to_le_bytes()).collect();
    // A plain number, followed by an integer variant.
    let variables = [7, 2, 9]
        .iter()
        .flat_map(|number: &u64| number.to_le_bytes());
    let variables: Vec<u8> = variables.collect();
    let names = format!("\0synced_mod_abi\0{function}\0");
    let names = names.as_bytes();
    let symbol = |name: u32, address: u64| {
        [
            &name.to_le_bytes()[..],
            &[0x12, 0, 1, 0],
            &address.to_le_bytes(),
            &[0; 8],
        ]
        .concat()
    };
    let symbols = [vec![0; 24], symbol(1, CONSTANTS), symbol(16, CODE)].concat();
    let parts: [(&[u8], u64, u32, usize); 3] = [
        (&constants, CONSTANTS, 4, constants.len()),
        (&code, CODE, 5, code.len()),
        (&variables, VARIABLES, 6, 4096),
    ];
    let mut offset = 64 + 56 * parts.len();
    let mut headers = Vec::new();
    for (bytes, address, flags, memory) in parts {
        headers.extend(
            [1_u32, flags]
                .iter()
                .flat_map(|number| number.to_le_bytes()),
        );
        let numbers = [
            offset as u64,
            address,
            address,
            bytes.len() as u64,
            memory as u64,
            4096,
        ];
        headers.extend(numbers.iter().flat_map(|number| number.to_le_bytes()));
        offset += bytes.len();
    }
    let sections = offset + symbols.len() + names.len();
    let section = |kind: u32, offset: usize, bytes: usize, link: u32| {
        let mut header = vec![0; 64];
        header[4..8].copy_from_slice(&kind.to_le_bytes());
        header[24..32].copy_from_slice(&(offset as u64).to_le_bytes());
        header[32..40].copy_from_slice(&(bytes as u64).to_le_bytes());
        header[40..44].copy_from_slice(&link.to_le_bytes());
        header
    };
    let mut file = b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0".to_vec();
    file.extend([2_u16, 243].iter().flat_map(|number| number.to_le_bytes()));
    file.extend(1_u32.to_le_bytes());
    file.extend(
        [CODE, 64, sections as u64]
            .iter()
            .flat_map(|number| number.to_le_bytes()),
    );
    file.extend(1_u32.to_le_bytes());
    file.extend(
        [64_u16, 56, 3, 64, 3, 0]
            .iter()
            .flat_map(|number| number.to_le_bytes()),
    );
    file.extend(headers);
    for part in [&constants[..], &code, &variables, &symbols, names] {
        file.extend_from_slice(part);
    }
    file.extend(section(0, 0, 0, 0));
    file.extend(section(2, offset, symbols.len(), 2));
    file.extend(section(3, offset + symbols.len(), names.len(), 0));
    file
}
