//! Parses the paths of synced properties.

/// A property path in the format of `SceneReplicationConfig`: `property`, `.:property` or
/// `Child/Path:property:subname`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PropertyPath<'a> {
    node: &'a str,
    property: &'a str,
}

impl<'a> PropertyPath<'a> {
    pub(crate) fn parse(path: &'a str) -> Self {
        let (node, property) = path.split_once(':').unwrap_or((".", path));
        Self {
            node: if node.is_empty() { "." } else { node },
            property,
        }
    }

    /// The canonical form of the path, so that different spellings identify the same property on
    /// every machine.
    pub(crate) fn canonical(&self) -> String {
        if self.node == "." && !self.property.contains(':') {
            self.property.to_owned()
        } else {
            format!("{}:{}", self.node, self.property)
        }
    }

    /// Returns corrections for common mistakes: `rotation:y` and `rotation.y` become
    /// `.:rotation:y`, and `Lid/rotation:y` becomes `Lid:rotation:y`.
    pub(crate) fn other_spellings(&self) -> impl Iterator<Item = String> + use<> {
        let Self { node, property } = *self;
        let (parent, last) = node.rsplit_once('/').unwrap_or((".", node));
        let node_is_property = (node != ".").then(|| format!("{parent}:{last}:{property}"));
        let dot_is_colon = property
            .contains('.')
            .then(|| format!("{node}:{}", property.replace('.', ":")));
        node_is_property.into_iter().chain(dot_is_colon)
    }

    /// The path of the node, relative to the root.
    pub(crate) const fn node(&self) -> &'a str {
        self.node
    }

    /// The property's name, followed by its subnames.
    pub(crate) const fn property(&self) -> &'a str {
        self.property
    }

    /// The property's name without subnames.
    pub(crate) fn name(&self) -> &'a str {
        self.property.split(':').next().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_spellings_of_a_path_share_one_canonical_form() {
        for path in ["position", ".:position", ":position"] {
            assert_eq!(PropertyPath::parse(path).canonical(), "position");
        }
        for path in ["Mesh/Lid:position:x", ".:position:y"] {
            assert_eq!(PropertyPath::parse(path).canonical(), path);
        }
        assert_eq!(
            PropertyPath::parse(":position:y").canonical(),
            ".:position:y"
        );
    }
}
