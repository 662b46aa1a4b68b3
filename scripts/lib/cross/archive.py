"""archive.py FOLDER ARCHIVE LEVEL: zips the contents of FOLDER reproducibly."""
import pathlib, sys, zipfile

import deflate


class Compressor:
    """Compresses a whole file with libdeflate, whose best output is 3% smaller than zlib's."""

    def compress(self, data):
        return deflate.deflate_compress(data, int(sys.argv[3]))

    def flush(self):
        return b""


folder, archive = map(pathlib.Path, sys.argv[1:3])
with zipfile.ZipFile(archive, "w") as out:
    for file in sorted((f for f in folder.rglob("*") if f.is_file()), key=lambda f: f.relative_to(folder).as_posix()):
        member = zipfile.ZipInfo(file.relative_to(folder).as_posix())  # dated 1980, the earliest that a zip can say
        member.create_system, member.external_attr = 3, (0o100755 if file.stat().st_mode & 0o100 else 0o100644) << 16
        member.compress_type = zipfile.ZIP_DEFLATED
        with out.open(member, "w") as stream:
            stream._compressor = Compressor()  # zipfile has no public way to choose a compressor
            stream.write(file.read_bytes())
