//! Warns of a change to a setting that is read only when its node enters the tree.

use godot::prelude::*;

/// Returns the warning if `setting` is one of `fixed`, and `value` differs from the node's value.
pub(super) fn warning(
    node: &Node,
    fixed: &[&str],
    setting: &StringName,
    value: &Variant,
) -> Option<String> {
    // A script may assign an `Array` to a packed array, so the texts are compared.
    let is_late = fixed.contains(&setting.to_string().as_str())
        && node.get(setting).stringify() != value.stringify();
    is_late.then(|| {
        format!(
            "{setting}: a change has no effect while the node is in the tree. Set it in the \
             inspector, or before add_child()"
        )
    })
}
