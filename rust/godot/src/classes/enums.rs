//! Registers the enums of the extension's classes like Godot's built-in enums, so that the help and
//! the script editor show `Access` instead of `int`, and group the constants.
//!
//! gdext's `#[constant]` can only register standalone integers, so this module uses gdext's private
//! API.

use std::{borrow::Cow, sync::PoisonError};

use godot::{
    meta::shape::GodotShape,
    prelude::*,
    private::{__GODOT_DOCS_REGISTRY, DocsItem, DocsShard, InherentImplDocs},
    register::private::constant::{ConstantKind, ExportConstant, IntegerConstant},
};

/// Declares the enums of a class. Each `Name as Type` adds `i64` constants to the class, and
/// defines `Type` for use in properties and return values. A script can store any integer in such a
/// property. The property needs its own getter, because the help shows the getter's type. Doc
/// comments are copied into XML unescaped, so they must not contain `<` or `&`.
macro_rules! class_enums {
    ($class:ident { $($name:ident as $type:ident {
        $($(#[doc = $doc:literal])+ $constant:ident = $value:expr,)+
    })+ }) => {
        impl $class {
            $($($(#[doc = $doc])+ pub const $constant: i64 = $value;)+)+

            /// Registers the enums with Godot, once the class is registered.
            pub(crate) fn register_enums() {
                $($crate::classes::enums::register::<Self>(
                    stringify!($name),
                    &[$((stringify!($constant), Self::$constant)),+],
                    // The editor takes only the descriptions from this XML. The values come from
                    // ClassDB.
                    concat!($(
                        "<constant name=\"", stringify!($constant), "\" value=\"\">",
                        $($doc,)+
                        "</constant>",
                    )+),
                );)+
            }
        }

        $(
            #[doc = concat!("The enum `", stringify!($class), ".", stringify!($name), "`.")]
            #[derive(Debug, Clone, Copy, Default)]
            pub struct $type(pub i64);

            impl GodotConvert for $type {
                type Via = i64;

                fn godot_shape() -> godot::meta::shape::GodotShape {
                    $crate::classes::enums::shape(
                        concat!(stringify!($class), ".", stringify!($name))
                    )
                }
            }

            impl ToGodot for $type {
                type Pass = godot::meta::conv::ByValue;

                fn to_godot(&self) -> i64 {
                    self.0
                }
            }

            impl FromGodot for $type {
                fn try_from_godot(value: i64) -> Result<Self, ConvertError> {
                    Ok(Self(value))
                }
            }

            impl godot::register::property::SimpleVar for $type {}
            impl godot::register::property::Export for $type {}
        )+
    };
}
pub(crate) use class_enums;

/// The type of an enum with a qualified name, such as `SyncedNode.Access`.
pub(crate) fn shape(name: &'static str) -> GodotShape {
    GodotShape::Enum {
        variant_type: VariantType::INT,
        enumerators: Cow::Borrowed(&[]),
        godot_name: Some(name.into()),
        is_bitfield: false,
    }
}

/// Registers one enum of the class `T`. Must run before the editor stage, which reads the docs.
pub(crate) fn register<T: GodotClass>(
    name: &str,
    constants: &[(&str, i64)],
    constants_xml: &'static str,
) {
    let enumerators = constants.iter();
    let enumerators = enumerators.map(|(name, value)| IntegerConstant::new(name, *value));
    let kind = ConstantKind::Enum {
        name: name.into(),
        enumerators: enumerators.collect(),
    };
    ExportConstant::new(T::class_id(), kind).register();
    let docs = DocsItem::InherentImpl(InherentImplDocs {
        constants_xml,
        ..InherentImplDocs::default()
    });
    let registry = __GODOT_DOCS_REGISTRY.lock();
    let mut registry = registry.unwrap_or_else(PoisonError::into_inner);
    registry.push(DocsShard::new::<T>(docs));
}
