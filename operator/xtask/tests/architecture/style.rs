//! Finds forms of code that the style rules refuse.

use syn::visit::{self, Visit};
use syn::{Expr, ExprIndex, Local, Member, Pat};

/// The number of times that a file has each form.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Forms {
    /// `let (a, b) = (x, y);`
    pub tuple_lets: usize,
    /// `spec["nodes"]`, `stored_spec[key]` or `object["spec"]["nodes"]`, outside of tests.
    pub indexed_specs: usize,
    is_in_test: bool,
}

impl Forms {
    pub fn of(source: &str) -> Self {
        let mut forms = Self::default();
        forms.visit_file(&syn::parse_file(source).unwrap());
        forms
    }
}

fn is_spec(expression: &Expr) -> bool {
    match expression {
        Expr::Path(path) => {
            path.path.segments.last().is_some_and(|it| it.ident.to_string().ends_with("spec"))
        }
        Expr::Field(field) => matches!(&field.member, Member::Named(name) if name == "spec"),
        Expr::Index(ExprIndex { index, .. }) => {
            matches!(&**index, Expr::Lit(syn::ExprLit { lit: syn::Lit::Str(key), .. }) if key.value() == "spec")
        }
        _other => false,
    }
}

impl<'ast> Visit<'ast> for Forms {
    fn visit_local(&mut self, local: &'ast Local) {
        let pattern = if let Pat::Type(typed) = &local.pat { &typed.pat } else { &local.pat };
        if let (Pat::Tuple(_), Some(init)) = (pattern, &local.init)
            && init.diverge.is_none()
            && matches!(&*init.expr, Expr::Tuple(_))
        {
            self.tuple_lets += 1;
        }
        visit::visit_local(self, local);
    }

    fn visit_expr_index(&mut self, index: &'ast ExprIndex) {
        self.indexed_specs += usize::from(!self.is_in_test && is_spec(&index.expr));
        visit::visit_expr_index(self, index);
    }

    fn visit_item_mod(&mut self, module: &'ast syn::ItemMod) {
        let outside = self.is_in_test;
        self.is_in_test |= crate::module::is_test(&module.attrs);
        visit::visit_item_mod(self, module);
        self.is_in_test = outside;
    }
}

#[test]
fn both_forms_are_found() {
    let source = r#"fn f() {
        let (a, b) = (x, y);
        let (c, d): (u8, u8) = (1, 2);
        let (e, f) = pair();
        let (Some(g), Some(h)) = (x, y) else { return };
        spec["nodes"] = object["spec"][key].clone();
        all = object["spec"].clone();
    }"#;
    assert_eq!(Forms::of(source), Forms { tuple_lets: 2, indexed_specs: 2, is_in_test: false });
}
