//! Prints rustdoc's types and bounds as Rust with public paths.

use anyhow::{Result, bail};
use rustdoc_types::{
    Abi, AssocItemConstraint, AssocItemConstraintKind, DynTrait, FunctionPointer, GenericArg,
    GenericArgs, GenericBound, GenericParamDef, Generics, Id, Path, PreciseCapturingArg, Term,
    TraitBoundModifier, Type, WherePredicate,
};

use crate::api::{Api, Library};

/// Prints the types of one library. A method fails if a user cannot write the type.
#[derive(Clone, Copy)]
pub(crate) struct Syntax<'a> {
    pub(crate) api: &'a Api,
    pub(crate) library: &'a Library,
    /// Replaces `Self`.
    pub(crate) self_type: &'a str,
    /// Replaces elided lifetimes.
    pub(crate) elided: Option<&'a str>,
    /// Follows the bounds of each `impl Trait`.
    pub(crate) extra_bounds: &'a str,
    /// Says which trait `T::Name` comes from.
    pub(crate) scope: Option<&'a Generics>,
}

impl<'a> Syntax<'a> {
    pub(crate) fn new(api: &'a Api, library: &'a Library) -> Self {
        Self {
            api,
            library,
            self_type: "Self",
            elided: None,
            extra_bounds: "",
            scope: None,
        }
    }

    pub(crate) fn with_self(self, self_type: &'a str) -> Self {
        Self { self_type, ..self }
    }

    pub(crate) fn with_elided(self, elided: Option<&'a str>) -> Self {
        Self { elided, ..self }
    }

    pub(crate) fn ty(&self, ty: &Type) -> Result<String> {
        Ok(match ty {
            Type::ResolvedPath(path) => self.path(path)?,
            Type::Generic(name) if name == "Self" => self.self_type.to_owned(),
            Type::Primitive(name) if name == "never" => "!".to_owned(),
            Type::Generic(name) | Type::Primitive(name) => name.clone(),
            Type::Tuple(types) => tuple(&self.types(types)?),
            Type::Slice(element) => format!("[{}]", self.ty(element)?),
            Type::Array { type_, len } => format!("[{}; {len}]", self.ty(type_)?),
            Type::DynTrait(object) => self.trait_object(object)?,
            Type::ImplTrait(bounds) => {
                format!("impl {}{}", self.bounds(bounds)?, self.extra_bounds)
            }
            Type::FunctionPointer(pointer) => self.function_pointer(pointer)?,
            Type::RawPointer { is_mutable, type_ } => {
                let access = if *is_mutable { "mut" } else { "const" };
                format!("*{access} {}", self.pointee(type_)?)
            }
            Type::BorrowedRef {
                lifetime,
                is_mutable,
                type_,
            } => {
                let lifetime = match self.lifetime(lifetime.as_deref().unwrap_or("'_")) {
                    name if name == "'_" => String::new(),
                    name => name + " ",
                };
                let access = if *is_mutable { "mut " } else { "" };
                format!("&{lifetime}{access}{}", self.pointee(type_)?)
            }
            Type::QualifiedPath {
                name,
                args,
                self_type,
                trait_,
            } => {
                let owner = self.qualifier(self_type, trait_.as_ref())?;
                format!("{owner}::{name}{}", self.args(args.as_deref(), &[])?)
            }
            Type::Infer | Type::Pat { .. } => bail!("its type has no stable syntax"),
        })
    }

    pub(crate) fn types<'t>(
        &self,
        types: impl IntoIterator<Item = &'t Type>,
    ) -> Result<Vec<String>> {
        types.into_iter().map(|ty| self.ty(ty)).collect()
    }

    /// A type after `&` or `*`, where `+` needs parentheses.
    pub(crate) fn pointee(&self, ty: &Type) -> Result<String> {
        let text = self.ty(ty)?;
        if matches!(ty, Type::DynTrait(_) | Type::ImplTrait(_)) && text.contains('+') {
            return Ok(format!("({text})"));
        }
        Ok(text)
    }

    /// ` -> Type`, or nothing.
    pub(crate) fn output(&self, output: Option<&Type>) -> Result<String> {
        output.map_or(Ok(String::new()), |ty| {
            Ok(format!(" -> {}", self.pointee(ty)?))
        })
    }

    pub(crate) fn path(&self, path: &Path) -> Result<String> {
        self.path_with(path, &[])
    }

    /// A trait with more `bindings`, such as `Item = u8`.
    pub(crate) fn path_with(&self, path: &Path, bindings: &[String]) -> Result<String> {
        let args = self.args(path.args.as_deref(), bindings)?;
        Ok(self.api.path(self.library, path.id)? + &args)
    }

    /// `A + B`.
    pub(crate) fn bounds(&self, bounds: &[GenericBound]) -> Result<String> {
        let bounds = bounds.iter().map(|bound| self.bound(bound));
        Ok(bounds.collect::<Result<Vec<_>>>()?.join(" + "))
    }

    pub(crate) fn bound(&self, bound: &GenericBound) -> Result<String> {
        Ok(match bound {
            GenericBound::TraitBound {
                trait_,
                generic_params,
                modifier,
            } => {
                let is_relaxed = *modifier == TraitBoundModifier::Maybe;
                let mark = if is_relaxed { "?" } else { "" };
                format!("{}{mark}{}", binder(generic_params), self.path(trait_)?)
            }
            GenericBound::Outlives(lifetime) => self.lifetime(lifetime),
            GenericBound::Use(captures) => {
                let captures = captures.iter().map(|capture| match capture {
                    PreciseCapturingArg::Lifetime(name) => self.lifetime(name),
                    PreciseCapturingArg::Param(name) => name.clone(),
                });
                format!("use<{}>", captures.collect::<Vec<_>>().join(", "))
            }
        })
    }

    /// `<T as Trait<A>>`, or `T` if the trait's arguments are unknown.
    fn qualifier(&self, owner: &Type, trait_: Option<&Path>) -> Result<String> {
        let text = self.ty(owner)?;
        let Some(mut path) = trait_.cloned() else {
            return Ok(text);
        };
        // For the short form `T::Name`, rustdoc gives neither the trait's name nor its arguments.
        if path.path.is_empty() {
            let bound = self.scope.and_then(|it| find_bound(it, owner, path.id));
            match bound {
                Some(bound) => path.args.clone_from(&bound.args),
                None if !text.contains([':', '<']) => return Ok(text),
                None => {}
            }
        }
        if let Some(GenericArgs::AngleBracketed { constraints, .. }) = path.args.as_deref_mut() {
            constraints.clear();
        }
        Ok(format!("<{text} as {}>", self.path(&path)?))
    }

    fn lifetime(&self, name: &str) -> String {
        let replacement = self.elided.filter(|_| name == "'_");
        replacement.unwrap_or(name).to_owned()
    }

    fn args(&self, args: Option<&GenericArgs>, bindings: &[String]) -> Result<String> {
        let mut list = Vec::new();
        match args {
            None => {}
            Some(GenericArgs::AngleBracketed { args, constraints }) => {
                for arg in args {
                    list.push(match arg {
                        GenericArg::Lifetime(name) => self.lifetime(name),
                        GenericArg::Type(ty) => self.ty(ty)?,
                        GenericArg::Const(it) => it.value.as_ref().unwrap_or(&it.expr).clone(),
                        GenericArg::Infer => "_".to_owned(),
                    });
                }
                for constraint in constraints {
                    list.push(self.constraint(constraint)?);
                }
            }
            Some(GenericArgs::Parenthesized { inputs, output }) => {
                return self.own_scope(inputs, output.as_ref());
            }
            Some(GenericArgs::ReturnTypeNotation) => bail!("return type notation is unstable"),
        }
        list.extend_from_slice(bindings);
        Ok(angled(&list))
    }

    fn constraint(&self, constraint: &AssocItemConstraint) -> Result<String> {
        let name = constraint.name.clone() + &self.args(constraint.args.as_deref(), &[])?;
        Ok(match &constraint.binding {
            AssocItemConstraintKind::Equality(Term::Type(ty)) => {
                format!("{name} = {}", self.ty(ty)?)
            }
            AssocItemConstraintKind::Equality(Term::Constant(value)) => {
                format!("{name} = {}", value.expr)
            }
            AssocItemConstraintKind::Constraint(bounds) => {
                format!("{name}: {}", self.bounds(bounds)?)
            }
        })
    }

    fn trait_object(&self, object: &DynTrait) -> Result<String> {
        let mut bounds = Vec::new();
        for bound in &object.traits {
            bounds.push(binder(&bound.generic_params) + &self.path(&bound.trait_)?);
        }
        bounds.extend(object.lifetime.iter().map(|name| self.lifetime(name)));
        Ok(format!("dyn {}", bounds.join(" + ")))
    }

    fn function_pointer(&self, pointer: &FunctionPointer) -> Result<String> {
        if pointer.header.abi != Abi::Rust {
            bail!("the generator writes only Rust's calling convention");
        }
        let inputs = pointer.sig.inputs.iter().map(|(_, ty)| ty);
        Ok(format!(
            "{}{}fn{}",
            binder(&pointer.generic_params),
            keyword(pointer.header.is_unsafe, "unsafe "),
            self.own_scope(inputs, pointer.sig.output.as_ref())?
        ))
    }

    /// `(A, B) -> C` after `fn` or `Fn`. Its elided lifetimes are not those of the outer signature.
    fn own_scope<'t>(
        &self,
        inputs: impl IntoIterator<Item = &'t Type>,
        output: Option<&Type>,
    ) -> Result<String> {
        let inner = self.with_elided(None);
        let inputs = inner.types(inputs)?.join(", ");
        Ok(format!("({inputs}){}", inner.output(output)?))
    }
}

/// The bound of `owner` on the trait `id` in a `where` clause.
fn find_bound<'g>(generics: &'g Generics, owner: &Type, id: Id) -> Option<&'g Path> {
    let lists = generics.where_predicates.iter().filter_map(|it| match it {
        WherePredicate::BoundPredicate { type_, bounds, .. } if type_ == owner => Some(bounds),
        _ => None,
    });
    lists.flatten().find_map(|bound| match bound {
        GenericBound::TraitBound { trait_, .. } if trait_.id == id => Some(trait_),
        _ => None,
    })
}

/// `<A, B>`, or nothing.
pub(crate) fn angled(list: &[String]) -> String {
    if list.is_empty() {
        return String::new();
    }
    format!("<{}>", list.join(", "))
}

pub(crate) fn tuple(list: &[String]) -> String {
    format!("({}{})", list.join(", "), keyword(list.len() == 1, ","))
}

/// `text` if `is_present`, or nothing.
pub(crate) fn keyword(is_present: bool, text: &str) -> &str {
    if is_present { text } else { "" }
}

/// `for<'a> `, or nothing.
pub(crate) fn binder(params: &[GenericParamDef]) -> String {
    let names: Vec<String> = params.iter().map(|param| param.name.clone()).collect();
    if names.is_empty() {
        return String::new();
    }
    format!("for{} ", angled(&names))
}

/// Rustdoc drops the `r#` of a raw identifier.
pub(crate) fn identifier(name: &str) -> String {
    let is_keyword = KEYWORDS.split(' ').any(|keyword| keyword == name);
    format!("{}{name}", keyword(is_keyword, "r#"))
}

const KEYWORDS: &str = "abstract as async await become box break const continue do dyn else enum \
    extern false final fn for gen if impl in let loop macro match mod move mut override priv pub ref \
    return static struct trait true try type typeof unsafe unsized use virtual where while yield";
