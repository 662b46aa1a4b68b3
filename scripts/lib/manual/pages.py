"""Usage: pages.py XML SYNCED FOLDER

Writes everything that Sphinx reads to FOLDER. XML is the folder of Godot's class descriptions, and
SYNCED the server program.

The addon's pages use no syntax of Sphinx, so that they read well in the archive and on GitHub. The
navigation has a part for each manual that its README.md lists. In the index of a manual, each
heading with a list of pages becomes a section.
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


def listed(text):
    """Returns the label and the name of each page that starts an item of a list."""
    return re.findall(r"(?m)^(?:-|\d+\.) \[([^]]+)\]\(([\w/]+)\.md\)", text)


def write_manual(index, generated):
    """Adds the navigation to the index of a manual, and writes a page for each of its sections."""
    whole, *sections = re.split(r"(?m)^(?=##+ )", index.read_text())
    names = []
    for section in sections:
        heading, _, text = section.partition("\n")
        title = heading.lstrip("# ")
        text = text.rstrip() + "\n" + generated.pop(title, "")
        whole += f"\n{heading}\n{text}"
        if pages := listed(text):
            names.append("section_" + title.lower().replace(" ", "_"))
            entries = contents(f"{label} <{page}>" for label, page in pages)
            page = f"---\nnosearch: true\n---\n# {title}\n{text}{entries}"
            index.with_stem(names[-1]).write_text(page)
    index.write_text(whole + contents(names))


def write_navigation(folder, generated):
    """Writes the home page, and the navigation of each manual."""
    home = (ADDON / "README.md").read_text().replace("](docs/", "](")
    manuals = [page for _, page in listed(home)]
    for manual in manuals:
        write_manual(folder / f"{manual}.md", generated)
    if generated:
        sys.exit(f"the indexes of the manuals need the sections {list(generated)}")
    (folder / "index.md").write_text(home + contents(manuals))


def main(xml, synced, folder):
    shutil.copytree(ADDON / "docs", folder)
    for file in (FILES / "conf.py", FILES / "manual.css", FILES / "requirements.txt", ADDON / "icons/synced_node.svg"):
        shutil.copy(file, folder)
    generated = {
        "Class reference": classes.write(xml, REPOSITORY / "rust/godot/src/classes", folder),
        "Server reference": server_reference(synced, folder),
    }
    write_navigation(folder, generated)


main(*map(Path, sys.argv[1:]))
