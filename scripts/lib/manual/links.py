"""Checks the links and images of the repository's pages that are not part of the manual."""

import re
import sys
from pathlib import Path
from urllib.parse import unquote, urlsplit

from markdown_it import MarkdownIt
from mdit_py_plugins.anchors import anchors_plugin

REPOSITORY = Path(__file__).resolve().parents[3]
PAGES = ["*.md", "godot_project/*.md", "rust/*/*.md", "scripts/lib/*/*.md", "tests/*/*.md"]
PARSER = MarkdownIt("commonmark").enable("table").use(anchors_plugin, max_level=6)


def tokens(page):
    for block in PARSER.parse(page.read_text()):
        yield block
        yield from block.children or []


def targets(page):
    for token in tokens(page):
        yield from (token.attrs[key] for key in ("href", "src") if key in token.attrs)
        if token.type.startswith("html_"):
            yield from re.findall(r'\b(?:href|src)="([^"]*)"', token.content)


def is_broken(page, target):
    url = urlsplit(target)
    if url.scheme:
        return False
    file = page.parent / unquote(url.path) if url.path else page
    if file.is_file() and file.suffix == ".md" and url.fragment:
        return all(token.attrs.get("id") != unquote(url.fragment) for token in tokens(file))
    return not file.exists()


pages = [page for pattern in PAGES for page in REPOSITORY.glob(pattern)]
broken = [
    f"{page.relative_to(REPOSITORY)}: broken link to {target}"
    for page in sorted(pages)
    for target in targets(page)
    if is_broken(page, target)
]
sys.exit("\n".join(broken) or None)
