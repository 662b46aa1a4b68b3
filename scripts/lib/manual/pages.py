"""Usage: pages.py XML SYNCED FOLDER

Writes everything that Sphinx reads to FOLDER. XML is the folder of Godot's class descriptions, and
SYNCED the server program.

The addon's pages use no syntax of Sphinx, so that they read well in the archive and on GitHub. The
navigation comes from its README.md: a section for each heading with a list of pages.
"""

import re
import shutil
import subprocess
import sys
from pathlib import Path

import classes

FILES = Path(__file__).resolve().parent
REPOSITORY = FILES.parents[2]
ADDON = REPOSITORY / "addons/synced_node"


def contents(pages):
    return "\n```{toctree}\n:hidden:\n" + "".join(f"{page}\n" for page in pages) + "```\n"


def command_help(synced, words):
    """Returns the sections for a command and its subcommands."""
    text = subprocess.check_output([synced, *words, "--help"], text=True)
    if words:
        text = text.partition("\nExit codes:")[0]
    listed = text.partition("\nCommands:\n")[2].partition("\n\n")[0]
    section = f"{'#' * max(len(words) + 1, 2)} {' '.join(['synced', *words])}\n"
    section += f"```{{code-block}} text\n:class: help\n{text.strip()}\n```\n"
    names = [name for name in re.findall(r"(?m)^  ([\w-]+)", listed) if name != "help"]
    return section + "".join(command_help(synced, [*words, name]) for name in names)


def server_reference(synced, folder):
    """Writes the pages, and returns their entries for the table of contents."""
    settings = subprocess.check_output([synced, "serve", "--print-default"], text=True)
    (folder / "commands.md").write_text("# Server commands\n" + command_help(synced, []))
    (folder / "settings.md").write_text(
        "# Server settings\n`synced serve --print-default` prints this configuration file.\n"
        f"```{{code-block}} toml\n:class: help\n{settings}```\n"
    )
    return (
        "- [Server commands](commands.md): the help of `synced` and all its commands.\n"
        "- [Server settings](settings.md): every key of the configuration file.\n"
    )


def write_navigation(folder, generated):
    """Writes the home page, and a page for each of its sections."""
    readme = (ADDON / "README.md").read_text().replace("](docs/", "](")
    home, *sections = re.split(r"(?m)^## ", readme)
    names = []
    for section in sections:
        title, _, text = section.partition("\n")
        text = text.rstrip() + "\n" + generated.pop(title, "")
        home += f"\n## {title}\n{text}"
        if pages := re.findall(r"(?m)^ *- \[([^]]+)\]\(([\w/]+)\.md\)", text):
            names.append("section_" + title.lower().replace(" ", "_"))
            entries = contents(f"{label} <{page}>" for label, page in pages)
            (folder / f"{names[-1]}.md").write_text(f"---\nnosearch: true\n---\n# {title}\n{text}{entries}")
    if generated:
        sys.exit(f"{ADDON}/README.md needs the sections {list(generated)}")
    (folder / "index.md").write_text(home + contents(names))


def main(xml, synced, folder):
    shutil.copytree(ADDON / "docs", folder)
    for file in (FILES / "conf.py", FILES / "manual.css", FILES / "requirements.txt", ADDON / "icons/synced_node.svg"):
        shutil.copy(file, folder)
    generated = {
        "Class reference": classes.write(xml, REPOSITORY / "rust/godot/src/classes", folder),
        "Other reference": server_reference(synced, folder),
    }
    write_navigation(folder, generated)


main(*map(Path, sys.argv[1:]))
