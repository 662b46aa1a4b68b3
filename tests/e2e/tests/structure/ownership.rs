//! State has one owner: only the module that defines a stateful struct can change its fields.
//!
//! A struct is *stateful* if it has a method that takes `&mut self` and is not a plain value. A
//! *plain value* (a message, a configuration, a set of counters) has no private field, and derives
//! one of [`VALUE_TRAITS`]. A *part* is a struct of the same crate that has only private fields, or
//! one of `rust/scene`, where this test checks it too. A part protects itself, so the structs in
//! [`GROUPS`] need no accessors for their parts.

use std::collections::BTreeSet;

use syn::{Field, ImplItem, Item, ItemImpl, ItemStruct, Type, Visibility};

use crate::{
    modules::{Crate, Definition, is_test_only, segments},
    workspace::{self, assert_none},
};

const VALUE_TRAITS: [&str; 4] = ["Copy", "PartialEq", "Serialize", "Deserialize"];

/// Stateful structs that group parts. A field of theirs may be open if it is a part.
const GROUPS: [&str; 3] = ["Connection", "PlayerPort", "SessionState"];

/// The type of `server_core` whose methods must all be in the file that defines it.
const SINGLE_FILE_TYPE: &str = "Server";

/// Returns each `impl` block for a type of this crate, with the block's module and the type.
fn impls(krate: &Crate) -> Vec<(&[String], Definition, &ItemImpl)> {
    let mut found = Vec::new();
    for (path, module) in &krate.modules {
        for item in &module.items {
            if let Item::Impl(block) = item
                && let Type::Path(ty) = &*block.self_ty
                && let Some(definition) = krate.resolve(path, &segments(&ty.path))
            {
                found.push((path.as_slice(), definition, block));
            }
        }
    }
    found
}

fn mutates(block: &ItemImpl) -> bool {
    block.items.iter().any(|item| match item {
        ImplItem::Fn(method) if !is_test_only(&method.attrs) => {
            let receiver = method.sig.receiver();
            receiver.is_some_and(|receiver| {
                matches!(receiver.kind, syn::ReceiverKind::Reference(_, _, Some(_)))
            })
        }
        _ => false,
    })
}

/// Returns the fields that are not private, with their names or numbers.
fn open_fields(item: &ItemStruct) -> Vec<(String, &Field)> {
    let fields = item.fields.iter().enumerate();
    fields
        .filter(|(_, field)| !matches!(field.vis, Visibility::Inherited))
        .map(|(index, field)| {
            let name = field.ident.as_ref();
            (name.map_or(index.to_string(), ToString::to_string), field)
        })
        .collect()
}

/// Whether `field`, of a struct in `module`, is a part.
fn is_part(krate: &Crate, module: &[String], field: &Field) -> bool {
    let Type::Path(ty) = &field.ty else {
        return false;
    };
    let path = segments(&ty.path);
    let Some((home, name)) = krate.resolve(module, &path) else {
        let mut used = krate.modules[module].used.iter();
        return used.any(|used| used[0] == "synced_scene" && used.last() == path.last());
    };
    krate.modules[&home].items.iter().any(|item| {
        matches!(item, Item::Struct(item) if item.ident == name && open_fields(item).is_empty())
    })
}

fn is_plain_value(item: &ItemStruct) -> bool {
    let derives = item
        .attrs
        .iter()
        .filter(|attribute| attribute.path().is_ident("derive"));
    let mut derives =
        derives.map(|attribute| attribute.meta.require_list().unwrap().tokens.to_string());
    open_fields(item).len() == item.fields.len()
        && derives.any(|list| {
            list.split([',', ' '])
                .any(|name| VALUE_TRAITS.contains(&name))
        })
}

fn stateful_structs(krate: &Crate) -> Vec<(&str, Definition, &ItemStruct)> {
    let mutating = impls(krate)
        .into_iter()
        .filter(|(.., block)| mutates(block));
    let mutable: BTreeSet<Definition> = mutating.map(|(_, definition, _)| definition).collect();
    let mut found = Vec::new();
    for (path, module) in &krate.modules {
        for item in &module.items {
            if let Item::Struct(item) = item
                && let definition = (path.clone(), item.ident.to_string())
                && mutable.contains(&definition)
                && !is_plain_value(item)
            {
                found.push((module.file.as_str(), definition, item));
            }
        }
    }
    found
}

fn exposed_state(krate: &Crate) -> Vec<String> {
    let describe = |(file, (module, name), item): (&str, Definition, &ItemStruct)| {
        let is_group = GROUPS.contains(&name.as_str());
        let open: Vec<_> = open_fields(item)
            .into_iter()
            .filter(|(_, field)| !(is_group && is_part(krate, &module, field)))
            .map(|(name, _)| name)
            .collect();
        (!open.is_empty()).then(|| format!("{file}: {name} exposes {}", open.join(", ")))
    };
    stateful_structs(krate)
        .into_iter()
        .filter_map(describe)
        .collect()
}

/// Returns the inherent `impl` blocks of stateful structs that are outside the struct's module and
/// its submodules. [`SINGLE_FILE_TYPE`] may not use submodules either.
fn scattered_methods(krate: &Crate) -> BTreeSet<String> {
    let stateful = stateful_structs(krate);
    let mut found = BTreeSet::new();
    for (module, definition, block) in impls(krate) {
        let Some((home, (home_module, name), _)) =
            stateful.iter().find(|candidate| candidate.1 == definition)
        else {
            continue;
        };
        let file = &krate.modules[module].file;
        let is_allowed = if home.starts_with("rust/server_core/") && name == SINGLE_FILE_TYPE {
            file == home
        } else {
            module.starts_with(home_module)
        };
        if block.trait_.is_none() && !is_allowed {
            found.insert(format!("{file}: impl {name} belongs in {home}"));
        }
    }
    found
}

#[test]
fn stateful_structs_expose_no_unprotected_state() {
    assert_none(
        "make these fields private, or make the struct plain data without `&mut self` methods",
        workspace::crates().iter().flat_map(exposed_state),
    );
}

#[test]
fn methods_of_a_stateful_struct_are_in_its_own_module() {
    assert_none(
        "move these methods, or give their state to a separate type",
        workspace::crates().iter().flat_map(scattered_methods),
    );
}

#[test]
fn open_fields_are_reported_unless_the_struct_is_plain_data() {
    let source = "
        struct Open { pub(super) a: u8, b: u8 }
        impl Open { fn step(&mut self) {} }
        #[derive(PartialEq)] struct Mixed(pub u8, u8);
        impl Mixed { fn step(&mut self) {} }
        struct Closed { a: u8 }
        impl Closed { fn step(&mut self) {} }
        struct Record { pub a: u8 }
        impl Record { fn get(&self) {} }
        #[derive(Clone, Copy)] struct Counters { pub a: u8 }
        impl Counters { fn add(&mut self) {} }";
    assert_eq!(
        exposed_state(&Crate::example(&[("lib.rs", source)])),
        ["lib.rs: Open exposes a", "lib.rs: Mixed exposes 0"]
    );
}

#[test]
fn only_a_group_may_expose_fields_and_only_its_parts() {
    let source = "
        struct Part { a: u8 }
        struct Record { pub a: u8 }
        struct SessionState { pub part: Part, pub record: Record, pub count: u8 }
        impl SessionState { fn step(&mut self) {} }
        struct Other { pub part: Part }
        impl Other { fn step(&mut self) {} }";
    assert_eq!(
        exposed_state(&Crate::example(&[("lib.rs", source)])),
        [
            "lib.rs: SessionState exposes record, count",
            "lib.rs: Other exposes part"
        ]
    );
}

#[test]
fn methods_in_a_sibling_module_are_reported() {
    let krate = Crate::example(&[
        ("lib.rs", "mod log; mod relay; mod show;"),
        ("log/mod.rs", "mod append; struct Log;"),
        ("log/append.rs", "impl super::Log { fn add(&mut self) {} }"),
        ("relay.rs", "use crate::log::Log; impl Log {}"),
        ("show.rs", "impl Debug for crate::log::Log {}"),
    ]);
    assert_eq!(
        Vec::from_iter(scattered_methods(&krate)),
        ["relay.rs: impl Log belongs in log/mod.rs"]
    );
}

#[test]
fn methods_of_server_in_a_submodule_are_reported() {
    let krate = Crate::example(&[
        ("rust/server_core/mod.rs", "mod log; struct Server;"),
        (
            "rust/server_core/log.rs",
            "impl super::Server { fn add(&mut self) {} }",
        ),
    ]);
    assert_eq!(scattered_methods(&krate).len(), 1);
}
