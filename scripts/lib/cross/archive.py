"""archive.py FOLDER ARCHIVE: zips the contents of FOLDER reproducibly."""
import pathlib, sys, zipfile

folder, archive = map(pathlib.Path, sys.argv[1:])
with zipfile.ZipFile(archive, "w") as out:
    for file in sorted((f for f in folder.rglob("*") if f.is_file()), key=lambda f: f.relative_to(folder).as_posix()):
        member = zipfile.ZipInfo(file.relative_to(folder).as_posix())  # dated 1980, the earliest that a zip can say
        member.create_system, member.external_attr = 3, (0o100755 if file.stat().st_mode & 0o100 else 0o100644) << 16
        out.writestr(member, file.read_bytes(), zipfile.ZIP_DEFLATED, 9)
