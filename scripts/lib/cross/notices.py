"""notices.py PACKAGE TARGET...: prints the licenses of the crates that a package links on these
targets, and of the code that those bundle. Equal texts are printed once."""
import json, pathlib, re, subprocess, sys

LICENSE_FILE = re.compile(r"(un)?licen[cs]e|copying|copyright|notice", re.IGNORECASE)
# The folders of bundled code that has its own license file.
BUNDLED = {"opusic-sys": ("libopus", "opus")}
# Data that is distributed with a crate of this repository: its name, license, source and folder.
DATA = {
    "synced-voice": ("The model of RNNoise", "BSD-3-Clause", "https://gitlab.xiph.org/xiph/rnnoise", "../../addons/synced_node/voice"),
}

def cargo(*arguments):
    return subprocess.run(["cargo", *arguments, "--locked"], check=True, stdout=subprocess.PIPE, text=True).stdout

def license_texts(folder):
    files = sorted(file for file in folder.iterdir() if file.is_file() and LICENSE_FILE.match(file.name))
    return [file.read_text(encoding="utf-8", errors="replace").strip() for file in files]

package, *targets = sys.argv[1:]
tree = cargo("tree", "--package", package, "--edges", "normal,no-proc-macro", "--prefix", "none",
             *(f"--target={target}" for target in targets))
linked = {tuple(line.split()[:2]) for line in tree.splitlines()}
crates = json.loads(cargo("metadata", "--format-version", "1"))["packages"]
users = {}
sys.stdout.reconfigure(encoding="utf-8")
print("SyncedNode's binaries contain the following third-party software.\n")
for crate in sorted(crates, key=lambda crate: (crate["name"], crate["version"])):
    if (crate["name"], "v" + crate["version"]) not in linked:
        continue
    name, folder = f"{crate['name']} {crate['version']}", pathlib.Path(crate["manifest_path"]).parent
    if crate["name"] in DATA:
        library, license, source, path = DATA[crate["name"]]
        print(f"{library}: {license}, source code at {source}")
        for text in license_texts(folder / path):
            users.setdefault(text, []).append(library)
    if not crate["source"]:
        continue
    print(f"{name}: {crate['license']}, source code at {crate['repository'] or crate['homepage']}")
    texts = [(text, name) for text in license_texts(folder)]
    if not texts and crate["authors"]:
        print(f"  Copyright {', '.join(crate['authors'])}")
    if crate["name"] in BUNDLED:
        library, path = BUNDLED[crate["name"]]
        texts += [(text, f"{library} in {name}") for text in license_texts(folder / path)]
    for text, user in texts:
        users.setdefault(text, []).append(user)
for text, names in users.items():
    print(f"\n{'=' * 100}\n{', '.join(names)}\n{'=' * 100}\n{text}")
