//! The definition of a section.

use synced_protocol::{mutation::Access, value::Value};

/// A section as the game defines it.
#[derive(Debug, Clone, PartialEq)]
pub struct SectionSpec {
    /// A [valid](synced_protocol::player_data::is_section_name) name.
    pub name: String,
    /// Who may change the section.
    pub write: Access,
    /// The path of each property, with the value of a new player.
    pub properties: Vec<(String, Value)>,
}
