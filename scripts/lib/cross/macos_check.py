"""macos_check.py LIBRARY: prints one line per architecture, with its name, its minimum macOS
version, whether it is signed, and for a library its exports."""
import pathlib, struct, sys

PROCESSORS = {0x0100000C: "arm64", 0x01000007: "x86_64"}
SYMTAB, BUILD_VERSION, SIGNATURE = 0x2, 0x32, 0x1D
EXTERNAL, DEFINED = 0x01, 0x0E
PROGRAM = 2

file = pathlib.Path(sys.argv[1]).read_bytes()
magic, count = struct.unpack_from(">II", file)
assert magic == 0xCAFEBABE, "not a universal binary"
for index in range(count):
    processor, _, start, size, _ = struct.unpack_from(">IIIII", file, 8 + 20 * index)
    library = file[start : start + size]
    macos, signed, exports, at = "unknown", "unsigned", [], 32
    for _ in range(struct.unpack_from("<I", library, 16)[0]):
        command, length = struct.unpack_from("<II", library, at)
        if command == BUILD_VERSION:
            version = struct.unpack_from("<I", library, at + 12)[0]
            macos = f"{version >> 16}.{version >> 8 & 255}"
        elif command == SIGNATURE:
            signed = "signed"
        elif command == SYMTAB and struct.unpack_from("<I", library, 12)[0] != PROGRAM:
            symbols, total, names, _ = struct.unpack_from("<IIII", library, at + 8)
            for symbol in range(total):
                name, kind = struct.unpack_from("<IB", library, symbols + 16 * symbol)
                if kind & EXTERNAL and kind & DEFINED == DEFINED:
                    exports.append(library[names + name : library.index(0, names + name)].decode())
        at += length
    print(PROCESSORS[processor], macos, signed, *exports)
