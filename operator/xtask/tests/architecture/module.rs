//! Collects the names that one module defines, imports and uses. Test code is left out.

use std::collections::BTreeSet;

use proc_macro2::{Spacing, TokenStream, TokenTree};
use syn::visit::{self, Visit};
use syn::{Attribute, GenericArgument, Item, PathArguments, Type, UseTree, Visibility};

/// The segments of a path such as `crate::plan::Report`.
pub type Segments = Vec<String>;

/// One leaf of a `use` declaration.
#[derive(Debug)]
pub struct Import {
    /// The name that it binds, or `*`.
    pub name: String,
    pub path: Segments,
    /// A `pub use` gives an item another path. That alone is no dependency.
    pub is_reexport: bool,
}

/// The production code of a module, without that of its children.
#[derive(Debug, Default)]
pub struct Module {
    pub defined: BTreeSet<String>,
    pub imports: Vec<Import>,
    /// Every path in the code. Macro names end in `!`.
    pub paths: BTreeSet<Segments>,
    /// The functions and types that contain a `Result<_, String>`.
    pub string_results: BTreeSet<String>,
    pub has_async: bool,
    /// The innermost item that is being visited.
    current: String,
}

/// Whether an item is only compiled for tests.
pub fn is_test(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| {
        attribute.path().is_ident("cfg")
            && attribute.meta.require_list().is_ok_and(|list| list.tokens.to_string() == "test")
    })
}

impl Module {
    pub fn new(items: &[Item]) -> Self {
        let mut module = Self::default();
        for item in items {
            module.visit_item(item);
        }
        module
    }

    fn import(&mut self, mut path: Segments, tree: &UseTree, is_reexport: bool) {
        let (last, rename) = match tree {
            UseTree::Path(inner) => {
                path.push(inner.ident.to_string());
                return self.import(path, &inner.tree, is_reexport);
            }
            UseTree::Group(group) => {
                for tree in &group.items {
                    self.import(path.clone(), tree, is_reexport);
                }
                return;
            }
            UseTree::Name(leaf) => (Some(&leaf.ident), None),
            UseTree::Rename(leaf) => (Some(&leaf.ident), Some(leaf.rename.to_string())),
            UseTree::Glob(_) => (None, Some("*".to_owned())),
        };
        path.extend(last.filter(|last| *last != "self").map(ToString::to_string));
        let name = rename.or_else(|| path.last().cloned()).unwrap_or_default();
        self.imports.push(Import { name, path, is_reexport });
    }

    /// Finds the paths in a macro's arguments, which `syn` does not parse.
    fn scan(&mut self, tokens: TokenStream) {
        let mut path = Segments::new();
        let mut before = String::new();
        for token in tokens {
            match &token {
                TokenTree::Punct(punct) => {
                    before.push(punct.as_char());
                    if punct.spacing() == Spacing::Alone && before != "::" && before != "." {
                        before.clear();
                    }
                    continue;
                }
                TokenTree::Ident(ident) if before == "::" => path.push(ident.to_string()),
                TokenTree::Ident(ident) if before != "." => {
                    self.paths.insert(std::mem::replace(&mut path, vec![ident.to_string()]));
                }
                TokenTree::Group(group) => self.scan(group.stream()),
                TokenTree::Ident(_) | TokenTree::Literal(_) => {}
            }
            before.clear();
        }
        self.paths.insert(path);
        self.paths.remove(&Segments::new());
    }
}

impl<'ast> Visit<'ast> for Module {
    fn visit_item(&mut self, item: &'ast Item) {
        let (attributes, name) = match item {
            Item::Const(item) => (&item.attrs, Some(&item.ident)),
            Item::Enum(item) => (&item.attrs, Some(&item.ident)),
            Item::Fn(item) => (&item.attrs, Some(&item.sig.ident)),
            Item::Static(item) => (&item.attrs, Some(&item.ident)),
            Item::Struct(item) => (&item.attrs, Some(&item.ident)),
            Item::Trait(item) => (&item.attrs, Some(&item.ident)),
            Item::Type(item) => (&item.attrs, Some(&item.ident)),
            Item::Impl(item) => (&item.attrs, None),
            Item::Macro(item) => (&item.attrs, None),
            Item::Use(item) => (&item.attrs, None),
            _other => return,
        };
        if is_test(attributes) {
            return;
        }
        if let Some(name) = name {
            self.current = name.to_string();
            self.defined.insert(name.to_string());
        }
        visit::visit_item(self, item);
    }

    fn visit_item_use(&mut self, item: &'ast syn::ItemUse) {
        self.import(Segments::new(), &item.tree, !matches!(item.vis, Visibility::Inherited));
    }

    fn visit_impl_item_fn(&mut self, function: &'ast syn::ImplItemFn) {
        if !is_test(&function.attrs) {
            visit::visit_impl_item_fn(self, function);
        }
    }

    fn visit_impl_item_type(&mut self, alias: &'ast syn::ImplItemType) {
        let is_error = alias.ident == "Err" || alias.ident == "Error";
        if is_error && is_string(&alias.ty) {
            self.string_results.insert(alias.ident.to_string());
        }
        visit::visit_impl_item_type(self, alias);
    }

    fn visit_signature(&mut self, signature: &'ast syn::Signature) {
        self.current = signature.ident.to_string();
        self.has_async |= signature.asyncness.is_some();
        visit::visit_signature(self, signature);
    }

    fn visit_visibility(&mut self, _: &'ast Visibility) {}

    fn visit_attribute(&mut self, _: &'ast Attribute) {}

    fn visit_macro(&mut self, call: &'ast syn::Macro) {
        let name = call.path.segments.iter().map(|segment| segment.ident.to_string());
        let mut name: Segments = name.collect();
        if let Some(last) = name.last_mut() {
            last.push('!');
        }
        self.paths.insert(name);
        self.scan(call.tokens.clone());
    }

    fn visit_path(&mut self, path: &'ast syn::Path) {
        self.paths.insert(path.segments.iter().map(|segment| segment.ident.to_string()).collect());
        for segment in path.segments.iter().filter(|segment| segment.ident == "Result") {
            if let PathArguments::AngleBracketed(arguments) = &segment.arguments
                && let Some(GenericArgument::Type(error)) = arguments.args.get(1)
                && is_string(error)
            {
                self.string_results.insert(self.current.clone());
            }
        }
        visit::visit_path(self, path);
    }
}

fn is_string(ty: &Type) -> bool {
    matches!(ty, Type::Path(ty) if ty.path.is_ident("String"))
}
