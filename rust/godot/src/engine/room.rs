//! Rooms and their custom properties, as scripts see them.

use godot::prelude::*;
use synced_protocol::{
    room::{RoomInfo, RoomProperty, RoomValue},
    typed,
};

/// The code for scripts, which is empty without a room.
pub(crate) fn code(room: Option<&RoomInfo>) -> GString {
    room.map(|room| GString::from(&room.code.to_string()))
        .unwrap_or_default()
}

pub(crate) fn dictionary(room: &RoomInfo) -> VarDictionary {
    let properties = room.properties.iter().map(|property| {
        let value = match &property.value {
            RoomValue::Bool(value) => value.to_variant(),
            RoomValue::Int(value) => value.to_variant(),
            RoomValue::Float(value) => value.to_variant(),
            RoomValue::Text(value) => value.to_variant(),
        };
        (property.key.to_variant(), value)
    });
    let entries = [
        ("code", code(Some(room)).to_variant()),
        ("name", typed::displayable(&room.name).to_variant()),
        ("public", room.is_public.to_variant()),
        ("has_password", room.has_password.to_variant()),
        ("players", room.players.to_variant()),
        ("players_max", room.players_max.to_variant()),
        ("persistent", room.is_persistent.to_variant()),
        ("region", room.region.to_variant()),
        (
            "properties",
            properties.collect::<VarDictionary>().to_variant(),
        ),
    ];
    entries
        .into_iter()
        .map(|(key, value)| (key.to_variant(), value))
        .collect()
}

/// Returns `None` if the key is not a string, or if a room cannot store the value.
pub(crate) fn property(key: &Variant, value: &Variant) -> Option<RoomProperty> {
    let value = match value.get_type() {
        VariantType::BOOL => RoomValue::Bool(value.to()),
        VariantType::INT => RoomValue::Int(value.to()),
        VariantType::FLOAT => RoomValue::Float(value.to()),
        _ => RoomValue::Text(text(value)?),
    };
    Some(RoomProperty {
        key: text(key)?,
        value,
    })
}

fn text(value: &Variant) -> Option<String> {
    let is_text = matches!(
        value.get_type(),
        VariantType::STRING | VariantType::STRING_NAME
    );
    is_text.then(|| value.stringify().to_string())
}
