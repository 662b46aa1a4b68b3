//! The buttons of a controller, named as in Godot's XR action map.

/// In the order of their bits in [`Controls::buttons`](synced_protocol::input::Controls::buttons).
pub const BUTTONS: [&str; 8] = [
    "trigger_click",
    "grip_click",
    "primary_click",
    "secondary_click",
    "ax_button",
    "by_button",
    "menu_button",
    "select_button",
];

/// The bit of `trigger_click`.
pub const TRIGGER_CLICK: u16 = 1;
/// The bit of `grip_click`.
pub const GRIP_CLICK: u16 = 1 << 1;
/// The bit of `primary_click`.
pub const PRIMARY_CLICK: u16 = 1 << 2;
/// The bit of `ax_button`.
pub const AX_BUTTON: u16 = 1 << 4;
/// The bit of `by_button`.
pub const BY_BUTTON: u16 = 1 << 5;
/// The bit of `menu_button`.
pub const MENU_BUTTON: u16 = 1 << 6;
