//! Checks a trait for those who call it and for those who implement it.

use anyhow::{Result, bail, ensure};
use rustdoc_types::{Function, Item, ItemEnum, Trait, Type};

use crate::functions;
use crate::params::Params;
use crate::program::Program;
use crate::syntax::{Syntax, angled, identifier, keyword};

pub(crate) fn check(
    program: &mut Program<'_>,
    syntax: &Syntax<'_>,
    path: &str,
    definition: &Trait,
) -> Result<()> {
    let generic = syntax.with_self(IMPLEMENTOR);
    let own = Params::of(&generic, &definition.generics)?;
    let bound = format!("{path}{}", own.arguments());
    let params = implementor(&own, &bound);
    if !definition.bounds.is_empty() {
        let supertraits = generic.bounds(&definition.bounds)?;
        program.line(params.satisfies(IMPLEMENTOR, &supertraits));
    }
    let mut bindings = Vec::new();
    for &id in &definition.items {
        let item = syntax.library.item(id);
        let name = name(item);
        program.cover("trait items", &format!("{path}::{name}"), |program| {
            use_item(program, &generic, &params, &bound, item)
        });
        if matches!(item.inner, ItemEnum::AssocType { .. }) {
            bindings.push(format!("{name} = {IMPLEMENTOR}::{name}"));
        }
    }
    if definition.is_dyn_compatible {
        let arguments = angled(&[own.names(), bindings].concat());
        program.line(params.function(&format!("(_: &dyn {path}{arguments})"), ""));
    }
    if has_blanket_impl(syntax, definition) {
        // A second impl would conflict with it. The module `impls` checks the blanket impl.
        program.count("traits with a blanket impl", 1);
        return Ok(());
    }
    program.cover("traits that are implemented", path, |program| {
        let all: Vec<&Item> = (definition.items.iter())
            .map(|&id| syntax.library.item(id))
            .collect();
        let required: Vec<&Item> = all.iter().copied().filter(|it| is_required(it)).collect();
        // One impl fails if an item loses its default, and the other if an item cannot be overridden.
        program.line(implementation(syntax, &bound, definition, &required)?);
        if required.len() < all.len() {
            program.line(implementation(syntax, &bound, definition, &all)?);
        }
        Ok(())
    });
    Ok(())
}

/// `own` and a parameter [`IMPLEMENTOR`] that satisfies `bound`.
pub(crate) fn implementor(own: &Params, bound: &str) -> Params {
    let mut params = own.clone();
    params.add_type(IMPLEMENTOR);
    params.require(IMPLEMENTOR, "?Sized");
    params.require(IMPLEMENTOR, bound);
    params
}

fn use_item(
    program: &mut Program<'_>,
    syntax: &Syntax<'_>,
    params: &Params,
    bound: &str,
    item: &Item,
) -> Result<()> {
    let path = format!("<{IMPLEMENTOR} as {bound}>::{}", name(item));
    match &item.inner {
        ItemEnum::Function(function) => {
            let mut params = params.clone();
            let inputs = function.sig.inputs.iter().map(|(_, ty)| ty);
            let mut types = inputs.chain(&function.sig.output);
            if types.any(|ty| matches!(ty, Type::Generic(name) if name == "Self")) {
                params.require(IMPLEMENTOR, "Sized");
            }
            functions::function(program, syntax, &params, &path, function)
        }
        ItemEnum::AssocConst { type_, .. } => {
            functions::constant(program, syntax, params, &path, type_)
        }
        ItemEnum::AssocType {
            generics, bounds, ..
        } => {
            ensure!(generics.params.is_empty(), "it has generic parameters");
            let mut inner = Params::default();
            inner.add_type("_A");
            inner.require_all(syntax, "_A", bounds)?;
            let inner = params.and(&inner);
            let mut arguments = params.names().split_off(params.lifetimes.len());
            arguments.push(path);
            let has = format!("fn has{}(){} {{}}", inner.declaration(), inner.clause());
            let body = format!("{has} has::{}()", angled(&arguments));
            program.line(params.function("()", &body));
            Ok(())
        }
        _ => bail!("the generator does not know this kind of item"),
    }
}

/// An impl with `items` for a new type. The type is generic, so that the impl can assume the
/// supertraits and the bounds of associated types instead of implementing them.
fn implementation(
    syntax: &Syntax<'_>,
    bound: &str,
    definition: &Trait,
    items: &[&Item],
) -> Result<String> {
    let mut params = Params::of(syntax, &definition.generics)?;
    params.add_type(IMPLEMENTOR);
    params.require_all(syntax, "Self", &definition.bounds)?;
    let mut contents = vec![IMPLEMENTOR.to_owned()];
    let mut body = String::new();
    for item in items {
        let name = name(item);
        body += &match &item.inner {
            ItemEnum::Function(function) => method(syntax, &name, function)?,
            ItemEnum::AssocConst { type_, .. } => {
                format!("const {name}: {} = panic!(); ", syntax.ty(type_)?)
            }
            ItemEnum::AssocType { bounds, .. } => {
                let parameter = format!("_{name}");
                params.add_type(&parameter);
                params.require_all(syntax, &parameter, bounds)?;
                contents.push(parameter);
                format!("type {name} = _{name}; ")
            }
            _ => bail!("the generator does not know the kind of {name}"),
        };
    }
    Ok(format!(
        "struct I$<T>(T); {}impl{} {bound} for I$<({},)>{} {{ {body}}}",
        keyword(definition.is_unsafe, "unsafe "),
        params.declaration(),
        contents.join(", "),
        params.clause(),
    ))
}

fn method(syntax: &Syntax<'_>, name: &str, function: &Function) -> Result<String> {
    let params = Params::of(syntax, &function.generics)?;
    let mut inputs = Vec::new();
    for (name, ty) in &function.sig.inputs {
        let pattern = if name == "self" { "self" } else { "_" };
        inputs.push(format!("{pattern}: {}", syntax.ty(ty)?));
    }
    let output = syntax.output(function.sig.output.as_ref())?;
    // Behind `impl Trait` an endless loop has the type `()`, which is no future.
    let is_future = matches!(function.sig.output, Some(Type::ImplTrait(_)))
        && output.contains("std::future::Future<");
    let body = if is_future {
        "async { loop {} }"
    } else {
        "loop {}"
    };
    Ok(format!(
        "{}{}fn {name}{}({}){output}{} {{ {body} }} ",
        keyword(function.header.is_async, "async "),
        keyword(function.header.is_unsafe, "unsafe "),
        params.declaration(),
        inputs.join(", "),
        params.clause(),
    ))
}

fn has_blanket_impl(syntax: &Syntax<'_>, definition: &Trait) -> bool {
    let index = &syntax.library.docs.index;
    let mut impls = definition
        .implementations
        .iter()
        .filter_map(|id| index.get(id));
    impls.any(
        |item| matches!(&item.inner, ItemEnum::Impl(it) if matches!(it.for_, Type::Generic(_))),
    )
}

fn is_required(item: &Item) -> bool {
    match &item.inner {
        ItemEnum::Function(function) => !function.has_body,
        ItemEnum::AssocConst { value, .. } => value.is_none(),
        _ => true,
    }
}

fn name(item: &Item) -> String {
    identifier(item.name.as_deref().unwrap_or_default())
}

/// The type parameter that stands for any implementor.
pub(crate) const IMPLEMENTOR: &str = "_S";
