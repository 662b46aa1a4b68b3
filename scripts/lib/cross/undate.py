"""undate.py FILE TARGET: copies a Windows binary, clearing its link timestamp
and the ID derived from it."""
import pathlib, struct, sys

file = bytearray(pathlib.Path(sys.argv[1]).read_bytes())
header = struct.unpack_from("<I", file, 0x3C)[0]
assert file[header : header + 4] == b"PE\0\0", "not a Windows binary"
file[header + 8 : header + 12] = bytes(4)
section = file.find(b".buildid", 0, 4096)
if section >= 0:
    debug = struct.unpack_from("<I", file, section + 20)[0]
    file[debug + 4 : debug + 8] = bytes(4)
    file[debug + 32 : debug + 48] = bytes(16)
pathlib.Path(sys.argv[2]).write_bytes(file)
