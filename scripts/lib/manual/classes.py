"""Writes the class reference.

Godot's --doctool gives the members, types and defaults of all classes, but the descriptions only of
scripts. Those of the extension are read from the doc comments that the editor's help also shows.
"""

import re
import sys
import textwrap
from xml.etree import ElementTree

# The public scripts that have no class_name.
SCRIPTS = {
    '"addons/synced_node/avatar/body.gd"': "SyncedAvatar.Body",
    '"addons/synced_node/avatar/humanoid/humanoid.gd"': "SyncedAvatar.Humanoid",
    '"addons/synced_node/lobby/lobby.gd"': "lobby.gd",
    '"addons/synced_node/lobby/lobby_3d.gd"': "lobby_3d.gd",
    '"addons/synced_node/testing/player_test.gd"': "player_test.gd",
}
KINDS = {"member": "Properties", "method": "Methods", "signal": "Signals", "constant": "Constants"}
ENGINE_DOCS = "https://docs.godotengine.org/en/stable/classes"

# The start of a class's block, or a doc comment with its attributes and the item that follows.
RUST_ITEM = re.compile(
    r"""^(?:impl\ (?:\w+\ for\ )?|class_enums!\ *[({]\s*)(?P<block>\w+)
      | (?P<comment>(?:^\ *///.*\n)+) (?P<attributes>(?:\ *\#\[(?s:.*?)\]\n)*)
        \ *(?:pub(?:\([^)]+\))?\ )?(?:const\ )?(?P<keyword>fn\ |struct\ )?(?P<name>\w+)""",
    re.MULTILINE | re.VERBOSE,
)
# Code, which stays as it is, or a reference such as [SyncedNode] or [method SyncedNode.despawn].
REFERENCE = re.compile(r"(```.*?```|`[^`]*`)|\[(?:(\w+)\s+)?([\w.]+)\](?!\()", re.DOTALL)


def rust_comments(folder):
    """Returns the doc comments by class in lower case, kind and name."""
    comments = {}
    for file in sorted(folder.rglob("*.rs")):
        owner = ""
        for item in RUST_ITEM.finditer(file.read_text()):
            if item["block"]:
                owner = item["block"].lower()
                continue
            name, attributes = item["name"], item["attributes"]
            if item["keyword"] == "struct ":
                owner, kind, name = name.lower(), "class", ""
            elif item["keyword"]:
                kind = "signal" if "#[signal" in attributes else "method" if "#[func" in attributes else "private"
            else:
                kind = "constant" if name.isupper() else "member"
            comments[owner, kind, name] = re.sub(r"(?m)^ */// ?", "", item["comment"]).strip()
    return comments


def script_comment(*texts):
    """Converts the BBCode of a script's description to Markdown."""
    text = "\n\n".join(textwrap.dedent(text or "").strip() for text in texts).strip()
    text = re.sub(r"\[codeblock\](.*?)\[/codeblock\]", r"\n```gdscript\1```\n", text, flags=re.DOTALL)
    text = re.sub(r"(?:\[code\])?\bdocs/(\w+\.md)(?:\[/code\])?", r"[](\1)", text)
    return re.sub(r"\[/?b\]", "**", re.sub(r"\[/?code\]", "`", text))


def page_of(name):
    return "class_" + name.lower().replace(".", "_")


def label_of(owner, kind, name):
    return f"{owner}-{kind}-{name}".lower().replace(".", "-")


class Class:
    """A class with its public members, and their descriptions in Markdown."""

    def __init__(self, element, comments):
        self.name = SCRIPTS.get(element.get("name"), element.get("name"))
        self.base = element.get("inherits")
        self.description = comments.get((self.name.lower(), "class", "")) or script_comment(
            element.findtext("brief_description"), element.findtext("description")
        )
        self.members = {}
        for kind in KINDS:
            for member in element.iter(kind):
                name = member.get("name")
                text = comments.get((self.name.lower(), kind, name)) or script_comment(
                    member.findtext("description", member.text)
                )
                is_private = name.startswith(("_", "@")) or member.get("enum", "").startswith("_")
                if not is_private and not member.get("overrides"):
                    self.members[kind, name] = member, text


class Reference:
    """All classes. Collects what is wrong with their descriptions in `errors`."""

    def __init__(self, classes):
        self.classes = {each.name: each for each in classes}
        self.errors = []

    def type_link(self, name):
        if name.endswith("[]"):
            return rf"Array\[{self.type_link(name[:-2])}\]"
        name = SCRIPTS.get(name, name)
        if name in self.classes:
            return f"[{name}]({page_of(name)}.md)"
        if name == "void" or not name.isidentifier():
            return name
        return f"[{name}]({ENGINE_DOCS}/class_{name.lower()}.html)"

    def type_of(self, element):
        return element.get("enum") or self.type_link(element.get("type"))

    def member_link(self, context, kind, target):
        owner, _, name = target.rpartition(".")
        text = f"`{target}()`" if kind == "method" else f"`{target}`"
        holder = self.classes.get(owner or context.name)
        if holder is None or kind not in KINDS or name.startswith(("_", "ERR_")) or name == "OK":
            return text
        while holder and (kind, name) not in holder.members:
            holder = self.classes.get(holder.base)
        if holder is None:
            self.errors.append(f"{context.name} refers to [{kind} {target}], which does not exist")
            return text
        return f"[{text}](#{label_of(holder.name, kind, name)})"

    def linked(self, context, text):
        def replace(match):
            code, kind, target = match.groups()
            return code or (self.member_link(context, kind, target) if kind else self.type_link(target))

        if "[/code]" in text:
            self.errors.append(f"a doc comment of {context.name} has [code]: use backticks in Rust")
        return REFERENCE.sub(replace, text)

    def signature(self, kind, member):
        def default(element):
            value = element.get("default", element.get("value", "<unknown>"))
            return "" if value.startswith("<") or len(value) > 60 else f" = `{value}`"

        name = f"**{member.get('name')}**"
        if kind == "constant":
            return name + default(member) + (f" (enum {member.get('enum')})" if member.get("enum") else "")
        if kind == "member":
            return f"{name}: {self.type_of(member)}{default(member)}"
        parameters = (f"{each.get('name')}: {self.type_of(each)}{default(each)}" for each in member.iter("param"))
        result = "".join(f" → {self.type_of(each)}" for each in member.iter("return"))
        return f"{member.get('qualifiers', '').replace('const', '')} {name}({', '.join(parameters)}){result}".strip()

    def page(self, shown):
        parts = [f"# {shown.name}", f"Inherits {self.type_link(shown.base)}.", self.linked(shown, shown.description)]
        for (kind, name), (member, text) in shown.members.items():
            if f"## {KINDS[kind]}" not in parts:
                parts.append(f"## {KINDS[kind]}")
            if not text:
                self.errors.append(f"the {kind} {shown.name}.{name} has no doc comment")
            parts += [f"({label_of(shown.name, kind, name)})=\n### {name}", self.signature(kind, member)]
            parts.append(self.linked(shown, text))
        return "\n\n".join(parts) + "\n"

    def entry(self, shown):
        summary = re.split(r"(?<=\.)\s", shown.description)[0].replace("\n", " ")
        return f"- [{shown.name}]({page_of(shown.name)}.md): {self.linked(shown, summary)}\n"


def write(xml, rust, folder):
    """Writes a page for each class, and returns their entries for the table of contents."""
    comments = rust_comments(rust)
    elements = (ElementTree.parse(file).getroot() for file in xml.rglob("*.xml"))
    classes = [Class(each, comments) for each in elements if each.get("name") in SCRIPTS or '"' not in each.get("name")]
    classes = [each for each in classes if not each.name.startswith("_")]
    classes.sort(key=lambda each: each.name)
    reference = Reference(classes)
    for missing in {"SyncedSession", "SyncedAvatar", "SyncedPortMapping", *SCRIPTS.values()} - reference.classes.keys():
        sys.exit(f"Godot did not describe {missing}: is the extension built? See {xml.parent}/godot.log")
    for each in classes:
        (folder / f"{page_of(each.name)}.md").write_text(reference.page(each))
    entries = "".join(map(reference.entry, classes))
    if reference.errors:
        sys.exit("\n".join(f"class reference: {error}" for error in reference.errors))
    return entries
