"""universal.py TARGET LIBRARY...: joins Mach-O libraries into a universal binary."""
import pathlib, struct, sys

ALIGNMENT = 14  # 16 KiB, the pages of Apple's processors
libraries = [pathlib.Path(name).read_bytes() for name in sys.argv[2:]]
header = struct.pack(">II", 0xCAFEBABE, len(libraries))
content = b""
start = 1 << ALIGNMENT
for library in libraries:
    processor, model = struct.unpack_from("<II", library, 4)
    header += struct.pack(">IIIII", processor, model, start + len(content), len(library), ALIGNMENT)
    content += library + bytes(-len(library) % (1 << ALIGNMENT))
pathlib.Path(sys.argv[1]).write_bytes(header.ljust(start, b"\0") + content)
