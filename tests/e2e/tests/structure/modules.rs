//! Parses a crate into modules and resolves paths within it. Test-only code is skipped.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use syn::{
    Attribute, Expr, Item, ItemMod, Lit, Meta, UseTree, Visibility, buffer::Cursor, visit::Visit,
};

/// The segments of a path.
pub(crate) type Segments = Vec<String>;

/// Returns the contents of a file, or `None` if it does not exist.
type Reader<'a> = &'a dyn Fn(&Path) -> Option<String>;

/// The longest chain of imports that is followed. Glob imports can form loops.
const IMPORT_DEPTH_MAX: usize = 8;

#[derive(Default)]
pub(crate) struct Module {
    pub file: String,
    pub items: Vec<Item>,
    /// Every path that the code mentions or imports, as written. Re-exports are not included.
    pub used: BTreeSet<Segments>,
    defined: BTreeSet<String>,
    /// The local name and the path of each import and re-export.
    imports: Vec<(String, Segments)>,
    globs: Vec<Segments>,
}

/// The module that defines an item, and the item's name there.
pub(crate) type Definition = (Segments, String);

/// The modules of one crate, by their path from the crate root.
pub(crate) struct Crate {
    pub modules: BTreeMap<Segments, Module>,
}

impl Crate {
    pub(crate) fn parse(root: &Path, read: Reader<'_>) -> Self {
        let mut modules = BTreeMap::new();
        let items = parse_file(root, read);
        add_module(&mut modules, read, root, root.parent().unwrap(), &[], items);
        Self { modules }
    }

    /// Parses a crate from `(file, source)` pairs. The first file is the crate root.
    pub(crate) fn example(files: &[(&str, &str)]) -> Self {
        Self::parse(Path::new(files[0].0), &|path| {
            let file = files.iter().find(|(name, _)| Path::new(name) == path)?;
            Some(file.1.to_owned())
        })
    }

    /// Follows imports and re-exports to the definition of `path`, as written in `module`.
    /// Returns `None` for modules, local variables and items of other crates.
    pub(crate) fn resolve(&self, module: &[String], path: &[String]) -> Option<Definition> {
        self.resolve_within(module, path, IMPORT_DEPTH_MAX, &mut Vec::new())
    }

    /// Returns each import and re-export that `path` passes through, followed by its definition.
    pub(crate) fn route(&self, module: &[String], path: &[String]) -> Vec<Definition> {
        let mut route = Vec::new();
        let definition = self.resolve_within(module, path, IMPORT_DEPTH_MAX, &mut route);
        route.extend(definition);
        route
    }

    fn resolve_within(
        &self,
        at: &[String],
        path: &[String],
        depth: usize,
        route: &mut Vec<Definition>,
    ) -> Option<Definition> {
        let (name, rest) = path.split_first()?;
        match name.as_str() {
            "crate" => return self.resolve_within(&[], rest, depth, route),
            "self" => return self.resolve_within(at, rest, depth, route),
            "super" => return self.resolve_within(at.split_last()?.1, rest, depth, route),
            _ => {}
        }
        // A module and a function may share a name. Only the module can be followed by `::`.
        let child = [at, &path[..1]].concat();
        if !rest.is_empty() && self.modules.contains_key(&child) {
            return self.resolve_within(&child, rest, depth, route);
        }
        let module = &self.modules[at];
        if module.defined.contains(name)
            && (rest.is_empty() || name.starts_with(char::is_uppercase))
        {
            return Some((at.to_vec(), name.clone()));
        }
        let depth = depth.checked_sub(1)?;
        let imports = module.imports.iter().filter(|(local, _)| local == name);
        let mut candidates: Vec<Segments> =
            imports.map(|(_, from)| [from, rest].concat()).collect();
        if candidates.is_empty() {
            let is_internal = |glob: &&Segments| self.starts_in_crate(at, glob);
            let globs = module.globs.iter().filter(is_internal);
            candidates.extend(globs.map(|glob| [glob, path].concat()));
        } else {
            route.push((at.to_vec(), name.clone()));
        }
        candidates
            .iter()
            .find_map(|candidate| self.resolve_within(at, candidate, depth, route))
    }

    fn starts_in_crate(&self, at: &[String], path: &[String]) -> bool {
        ["crate", "self", "super"].contains(&path[0].as_str())
            || self.modules.contains_key(&[at, &path[..1]].concat())
            || self.modules[at]
                .imports
                .iter()
                .any(|(local, _)| *local == path[0])
    }
}

pub(crate) fn segments(path: &syn::Path) -> Segments {
    let segments = path.segments.iter();
    segments.map(|segment| segment.ident.to_string()).collect()
}

fn parse_file(file: &Path, read: Reader<'_>) -> Vec<Item> {
    let source = read(file).ok_or(file).unwrap();
    let parsed = syn::parse_file(&source).map_err(|error| (file, error));
    parsed.unwrap().items
}

/// Adds a module and its descendants, whose files are in `folder`.
fn add_module(
    modules: &mut BTreeMap<Segments, Module>,
    read: Reader<'_>,
    file: &Path,
    folder: &Path,
    path: &[String],
    items: Vec<Item>,
) {
    let mut module = Module {
        file: file.display().to_string(),
        ..Module::default()
    };
    for item in items {
        let (attributes, name) = describe(&item);
        if is_test_only(attributes) {
            continue;
        }
        module.defined.extend(name.map(ToString::to_string));
        let Item::Mod(child) = item else {
            Collector(&mut module).visit_item(&item);
            module.items.push(item);
            continue;
        };
        let name = child.ident.to_string();
        let mut child_folder = folder.join(&name);
        let (child_file, items) = if let Some((_, items)) = child.content {
            (file.to_owned(), items)
        } else {
            let explicit = path_attribute(&child).map(|path| file.with_file_name(path));
            if let Some(file) = &explicit {
                child_folder = file.parent().unwrap().to_owned();
            }
            let plain = Some(child_folder.with_extension("rs")).filter(|file| read(file).is_some());
            let file = explicit.or(plain).unwrap_or(child_folder.join("mod.rs"));
            let items = parse_file(&file, read);
            (file, items)
        };
        let child_path = [path, &[name]].concat();
        add_module(
            modules,
            read,
            &child_file,
            &child_folder,
            &child_path,
            items,
        );
    }
    modules.insert(path.to_vec(), module);
}

/// Collects the imports and paths of a module.
struct Collector<'a>(&'a mut Module);

impl<'ast> Visit<'ast> for Collector<'_> {
    fn visit_item_use(&mut self, item: &'ast syn::ItemUse) {
        let is_reexport = !matches!(item.vis, Visibility::Inherited);
        self.add_imports(Vec::new(), &item.tree, is_reexport);
    }

    fn visit_impl_item_fn(&mut self, method: &'ast syn::ImplItemFn) {
        if !is_test_only(&method.attrs) {
            syn::visit::visit_impl_item_fn(self, method);
        }
    }

    fn visit_path(&mut self, path: &'ast syn::Path) {
        self.0.used.insert(segments(path));
        syn::visit::visit_path(self, path);
    }

    fn visit_macro(&mut self, call: &'ast syn::Macro) {
        self.visit_path(&call.path);
        self.add_macro_paths(syn::buffer::TokenBuffer::new2(call.tokens.clone()).begin());
    }
}

impl Collector<'_> {
    fn add_imports(&mut self, mut path: Segments, tree: &UseTree, is_reexport: bool) {
        let (name, alias) = match tree {
            UseTree::Path(parent) => {
                path.push(parent.ident.to_string());
                return self.add_imports(path, &parent.tree, is_reexport);
            }
            UseTree::Group(group) => {
                for tree in &group.items {
                    self.add_imports(path.clone(), tree, is_reexport);
                }
                return;
            }
            UseTree::Glob(_) => return self.0.globs.push(path),
            UseTree::Name(name) => (&name.ident, None),
            UseTree::Rename(name) => (&name.ident, Some(name.rename.to_string())),
        };
        if name != "self" {
            path.push(name.to_string());
        }
        if !is_reexport {
            self.0.used.insert(path.clone());
        }
        let local = alias.unwrap_or_else(|| path.last().unwrap().clone());
        self.0.imports.push((local, path));
    }

    /// Macro arguments are not parsed, so every `a::b::c` among their tokens counts as a path.
    fn add_macro_paths(&mut self, mut cursor: Cursor<'_>) {
        while let Some((_, next)) = cursor.token_tree() {
            if let Some((inside, ..)) = cursor.any_group() {
                self.add_macro_paths(inside);
            }
            let (path, after_path) = leading_path(cursor);
            cursor = if path.is_empty() { next } else { after_path };
            // A lowercase word without `::` is usually a variable or a field.
            if path.len() > 1 || path.iter().any(|name| name.starts_with(char::is_uppercase)) {
                self.0.used.insert(path);
            }
        }
    }
}

/// Splits off the path at the start of `cursor`. The path is empty if there is none.
fn leading_path(mut cursor: Cursor<'_>) -> (Segments, Cursor<'_>) {
    fn colon(cursor: Cursor<'_>) -> Option<Cursor<'_>> {
        let (punct, rest) = cursor.punct()?;
        (punct.as_char() == ':').then_some(rest)
    }
    let mut path = Vec::new();
    while let Some((name, rest)) = cursor.ident() {
        path.push(name.to_string());
        match colon(rest).and_then(colon) {
            Some(next) => cursor = next,
            None => return (path, rest),
        }
    }
    (path, cursor)
}

fn path_attribute(module: &ItemMod) -> Option<String> {
    let attribute = module
        .attrs
        .iter()
        .find(|attribute| attribute.path().is_ident("path"))?;
    let Expr::Lit(literal) = &attribute.meta.require_name_value().ok()?.value else {
        return None;
    };
    match &literal.lit {
        Lit::Str(path) => Some(path.value()),
        _ => None,
    }
}

/// Returns whether the attributes include `#[cfg(test)]` or `#[cfg(all(test, ..))]`.
pub(crate) fn is_test_only(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| match &attribute.meta {
        Meta::List(list) if list.path.is_ident("cfg") => {
            let condition = list.tokens.to_string().replace(' ', "");
            condition == "test" || condition.starts_with("all(test,")
        }
        _ => false,
    })
}

/// Returns an item's attributes, and its name unless it is a module or has none.
fn describe(item: &Item) -> (&[Attribute], Option<&syn::Ident>) {
    match item {
        Item::Const(item) => (&item.attrs, Some(&item.ident)),
        Item::Enum(item) => (&item.attrs, Some(&item.ident)),
        Item::Fn(item) => (&item.attrs, Some(&item.sig.ident)),
        Item::Impl(item) => (&item.attrs, None),
        Item::Macro(item) => (&item.attrs, item.ident.as_ref()),
        Item::Mod(item) => (&item.attrs, None),
        Item::Static(item) => (&item.attrs, Some(&item.ident)),
        Item::Struct(item) => (&item.attrs, Some(&item.ident)),
        Item::Trait(item) => (&item.attrs, Some(&item.ident)),
        Item::Type(item) => (&item.attrs, Some(&item.ident)),
        Item::Union(item) => (&item.attrs, Some(&item.ident)),
        Item::Use(item) => (&item.attrs, None),
        _ => (&[], None),
    }
}
