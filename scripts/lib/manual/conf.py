"""The settings of Sphinx. pages.py copies this file beside the pages."""

from pygments.lexer import inherit
from pygments.lexers.gdscript import GDScriptLexer
from pygments.token import Keyword, Name

project = "SyncedNode"
extensions = ["myst_parser", "sphinx_copybutton"]
myst_heading_anchors = 4
smartquotes = False  # It would turn the -- of an option into a dash.
highlight_language = "text"

html_theme = "furo"
html_title = "SyncedNode manual"
html_logo = html_favicon = "synced_node.svg"
html_static_path = ["manual.css"]
html_css_files = ["manual.css"]
html_copy_source = html_show_copyright = html_use_index = False


class Godot4Lexer(GDScriptLexer):
    """Pygments knows only the GDScript of Godot 3."""

    tokens = {"root": [(r"@\w+", Name.Decorator), (r"\bawait\b", Keyword), (r"\$[\w/]*", Name.Variable), inherit]}


def setup(app):
    app.add_lexer("gdscript", Godot4Lexer)
