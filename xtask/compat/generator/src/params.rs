//! The generic parameters of a check, with all their bounds in the `where` clause.

use anyhow::{Result, bail};
use rustdoc_types::{GenericBound, GenericParamDefKind, Generics, WherePredicate};

use crate::syntax::{Syntax, angled, binder};

/// Generic parameters and their bounds.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Params {
    pub(crate) lifetimes: Vec<String>,
    /// Type and const parameters. A const parameter has its type.
    pub(crate) others: Vec<(String, Option<String>)>,
    predicates: Vec<String>,
}

impl Params {
    pub(crate) fn of(syntax: &Syntax<'_>, generics: &Generics) -> Result<Self> {
        // A check joins the bounds of an `impl` and of its method, which can make `T::Name` ambiguous.
        let syntax = &Syntax {
            scope: Some(generics),
            ..*syntax
        };
        let mut params = Self::default();
        for param in &generics.params {
            let name = param.name.clone();
            match &param.kind {
                // These stand for `'_` and for an `impl Trait` argument, which the signature has.
                GenericParamDefKind::Lifetime { .. } if name == "'_" => {}
                GenericParamDefKind::Type { is_synthetic, .. } if *is_synthetic => {}
                GenericParamDefKind::Lifetime { outlives } => {
                    outlives.iter().for_each(|it| params.require(&name, it));
                    params.lifetimes.push(name);
                }
                GenericParamDefKind::Type { bounds, .. } => {
                    params.require_all(syntax, &name, bounds)?;
                    params.add_type(&name);
                }
                GenericParamDefKind::Const { type_, .. } => {
                    params.others.push((name, Some(syntax.ty(type_)?)));
                }
            }
        }
        for predicate in &generics.where_predicates {
            match predicate {
                WherePredicate::BoundPredicate {
                    type_,
                    bounds,
                    generic_params,
                } => {
                    let subject = binder(generic_params) + &syntax.ty(type_)?;
                    params.require_all(syntax, &subject, bounds)?;
                }
                WherePredicate::LifetimePredicate { lifetime, outlives } => {
                    outlives.iter().for_each(|it| params.require(lifetime, it));
                }
                WherePredicate::EqPredicate { .. } => bail!("equality predicates are unstable"),
            }
        }
        Ok(params)
    }

    pub(crate) fn add_type(&mut self, name: &str) {
        self.others.push((name.to_owned(), None));
    }

    pub(crate) fn require(&mut self, subject: &str, bound: &str) {
        self.add_predicate(format!("{subject}: {bound}"));
    }

    pub(crate) fn require_all(
        &mut self,
        syntax: &Syntax<'_>,
        subject: &str,
        bounds: &[GenericBound],
    ) -> Result<()> {
        for bound in bounds {
            self.require(subject, &syntax.bound(bound)?);
        }
        Ok(())
    }

    /// Takes over the bounds of `other`, but not its parameters.
    pub(crate) fn require_like(&mut self, other: &Self) {
        for predicate in &other.predicates {
            self.add_predicate(predicate.clone());
        }
    }

    /// These parameters, followed by those of `inner`.
    pub(crate) fn and(&self, inner: &Self) -> Self {
        let mut both = self.clone();
        both.lifetimes.extend_from_slice(&inner.lifetimes);
        both.others.extend_from_slice(&inner.others);
        both.require_like(inner);
        both
    }

    /// `<'a, T, const N: usize>`, or nothing.
    pub(crate) fn declaration(&self) -> String {
        let others = self.others.iter().map(|(name, ty)| match ty {
            Some(ty) => format!("const {name}: {ty}"),
            None => name.clone(),
        });
        angled(&[self.lifetimes.clone(), others.collect()].concat())
    }

    /// `'a`, `T` and `N`.
    pub(crate) fn names(&self) -> Vec<String> {
        let others = self.others.iter().map(|(name, _)| name);
        self.lifetimes.iter().chain(others).cloned().collect()
    }

    /// `<'a, T, N>`, or nothing.
    pub(crate) fn arguments(&self) -> String {
        angled(&self.names())
    }

    /// `::<T, N>`, or nothing. A call may not name late-bound lifetimes.
    pub(crate) fn turbofish(&self) -> String {
        let names = self.names().split_off(self.lifetimes.len());
        if names.is_empty() {
            return String::new();
        }
        format!("::{}", angled(&names))
    }

    /// ` where T: Bound`, or nothing.
    pub(crate) fn clause(&self) -> String {
        if self.predicates.is_empty() {
            return String::new();
        }
        format!(" where {}", self.predicates.join(", "))
    }

    /// A function with these parameters. `signature` is `(inputs) -> output`.
    pub(crate) fn function(&self, signature: &str, body: &str) -> String {
        let (declaration, clause) = (self.declaration(), self.clause());
        format!("fn f${declaration}{signature}{clause} {{ {body} }}")
    }

    /// A check that `ty` satisfies `bounds`. The compiler checks supertraits at each `impl`.
    pub(crate) fn satisfies(&self, ty: &str, bounds: &str) -> String {
        let (declaration, arguments, clause) =
            (self.declaration(), self.arguments(), self.clause());
        format!(
            "trait T${declaration}: {bounds}{clause} {{}} \
             impl{declaration} T${arguments} for {ty}{clause} {{}}"
        )
    }

    fn add_predicate(&mut self, predicate: String) {
        // A second `?Sized` is an error.
        if !self.predicates.contains(&predicate) {
            self.predicates.push(predicate);
        }
    }
}
