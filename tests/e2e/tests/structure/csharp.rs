//! The addon's generated C# is well formed. Only `scripts/test --platforms` has .NET to compile it.

use std::path::Path;

use tree_sitter::{Node, Parser};

use crate::workspace::{self, assert_none};

/// Returns the numbers of the lines with a fault, counting from 1.
fn faulty_lines(source: &str) -> Vec<usize> {
    let mut parser = Parser::new();
    let language = tree_sitter_c_sharp::LANGUAGE.into();
    parser.set_language(&language).unwrap();
    let tree = parser.parse(source, None).unwrap();
    let mut lines = Vec::new();
    let mut pending = vec![tree.root_node()];
    while let Some(node) = pending.pop() {
        if node.is_error() || node.is_missing() || lacks_type_arguments(node) {
            lines.push(node.start_position().row + 1);
        } else if node.kind() != "typeof_expression" || node.has_error() {
            pending.extend(node.children(&mut node.walk()));
        }
    }
    // The tree hides some of the tokens that the parser had to invent.
    if lines.is_empty() && tree.root_node().has_error() {
        lines.push(1);
    }
    lines.sort_unstable();
    lines.dedup();
    lines
}

/// The grammar accepts `Array<>` wherever a type can be, but the compiler only inside `typeof`.
fn lacks_type_arguments(node: Node) -> bool {
    node.kind() == "type_argument_list" && node.named_child_count() == 0
}

#[test]
fn the_csharp_classes_parse() {
    let files = workspace::files(Path::new("addons/synced_node/csharp"), "cs");
    assert!(!files.is_empty());
    let violations = files.iter().filter_map(|file| {
        let lines = faulty_lines(&workspace::read(file).unwrap());
        (!lines.is_empty()).then(|| format!("{}: lines {lines:?}", file.display()))
    });
    assert_none(
        "this is not C#: fix the generator, tests/godot/e2e/docs/csharp.gd",
        violations,
    );
}

#[test]
fn a_path_as_a_type_and_an_array_without_its_element_type_are_reported() {
    let with_type = |name: &str| {
        faulty_lines(&format!(
            "public record Shape(Node Native)\n{{\n    \
             public {name} Part {{ get => Native.Get(\"part\").As<{name}>(); }}\n    \
             public System.Type Kind => typeof(Array<>);\n}}\n"
        ))
    };
    assert!(with_type("Array<Shape.PartEnum>").is_empty());
    assert_eq!(with_type("Array<>"), [3]);
    assert_eq!(with_type("res://avatar/hit_shape.gd"), [3]);
}
