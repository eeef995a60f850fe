//! Checks the `impl` blocks of a library: inherent items, trait impls and auto traits.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail, ensure};
use rustdoc_types::{Impl, Item, ItemEnum, Path, Type};

use crate::api::LOCAL;
use crate::params::Params;
use crate::program::Program;
use crate::syntax::{Syntax, identifier};
use crate::{functions, items};

pub(crate) fn write(program: &mut Program<'_>, syntax: &Syntax<'_>) {
    let mut blocks: Vec<&Item> = syntax.library.docs.index.values().collect();
    blocks.retain(|item| item.crate_id == LOCAL);
    blocks.sort_by_key(|item| item.id);
    // One line has all traits of a type that need the same parameters.
    let mut implemented: BTreeMap<(String, Params), BTreeSet<String>> = BTreeMap::new();
    for item in blocks {
        let ItemEnum::Impl(block) = &item.inner else {
            continue;
        };
        let Some(path) = &block.trait_ else {
            inherent(program, syntax, block);
            continue;
        };
        // A blanket impl follows from the other impls.
        if block.blanket_impl.is_some() || block.is_negative || is_ignored(syntax, path) {
            continue;
        }
        let kind = if block.is_synthetic {
            "auto trait impls"
        } else {
            "trait impls"
        };
        let subject = format!("{} for {}", path.path, describe(syntax, &block.for_));
        program.cover(kind, &subject, |_| {
            let (ty, params) = header(syntax, block)?;
            let bound = bound(&syntax.with_self(&ty), block, path)?;
            let params = with_elided(params, &format!("{ty}{bound}"));
            implemented.entry((ty, params)).or_default().insert(bound);
            Ok(())
        });
    }
    for ((ty, params), bounds) in implemented {
        program.line(params.satisfies(&ty, &Vec::from_iter(bounds).join(" + ")));
    }
}

fn inherent(program: &mut Program<'_>, syntax: &Syntax<'_>, block: &Impl) {
    for &id in &block.items {
        let item = syntax.library.item(id);
        let name = identifier(item.name.as_deref().unwrap_or_default());
        let kind = match item.inner {
            ItemEnum::Function(_) => "methods",
            _ => "associated constants",
        };
        let subject = format!("{}::{name}", describe(syntax, &block.for_));
        program.cover(kind, &subject, |program| {
            let (ty, params) = header(syntax, block)?;
            let params = with_elided(params, &ty);
            let (syntax, path) = (syntax.with_self(&ty), format!("<{ty}>::{name}"));
            match &item.inner {
                ItemEnum::Function(function) => {
                    functions::function(program, &syntax, &params, &path, function)
                }
                ItemEnum::AssocConst { type_, .. } => {
                    functions::constant(program, &syntax, &params, &path, type_)
                }
                _ => bail!("the generator does not know this kind of item"),
            }
        });
    }
}

/// The type and the parameters of a block.
fn header(syntax: &Syntax<'_>, block: &Impl) -> Result<(String, Params)> {
    let ty = syntax.with_elided(Some(ELIDED)).ty(&block.for_)?;
    let syntax = syntax.with_self(&ty);
    let mut params = Params::of(&syntax, &block.generics)?;
    // For an auto trait, rustdoc omits the bounds that the type itself declares.
    if block.is_synthetic
        && let Type::ResolvedPath(path) = &block.for_
        && let Some(generics) = items::generics_of_type(syntax.library.item(path.id))
    {
        params.require_like(&Params::of(&syntax, generics)?);
    }
    Ok((ty, params))
}

/// The trait of a block with its associated types, such as `Iterator<Item = u8>`.
fn bound(syntax: &Syntax<'_>, block: &Impl, path: &Path) -> Result<String> {
    let syntax = syntax.with_elided(Some(ELIDED));
    let mut bindings = Vec::new();
    for &id in &block.items {
        let item = syntax.library.item(id);
        if let ItemEnum::AssocType {
            generics,
            type_: Some(ty),
            ..
        } = &item.inner
        {
            let name = item.name.as_deref().unwrap_or_default();
            ensure!(generics.params.is_empty(), "{name} has generic parameters");
            bindings.push(format!("{name} = {}", syntax.ty(ty)?));
        }
    }
    syntax.path_with(path, &bindings)
}

/// Declares [`ELIDED`] if `text` uses it.
fn with_elided(mut params: Params, text: &str) -> Params {
    if text.contains(ELIDED) {
        params.lifetimes.push(ELIDED.to_owned());
    }
    params
}

fn is_ignored(syntax: &Syntax<'_>, path: &Path) -> bool {
    let summary = syntax.library.docs.paths.get(&path.id);
    summary.is_some_and(|it| IGNORED.contains(&&*it.path.join("::")))
}

/// Names `ty` in the list of omitted items.
fn describe(syntax: &Syntax<'_>, ty: &Type) -> String {
    let fallback = |_| format!("a type of {}", syntax.library.package);
    syntax.ty(ty).unwrap_or_else(fallback)
}

/// The lifetime that the header of a block elides.
const ELIDED: &str = "'_e";

/// No program relies on these: `Drop` is useless as a bound, and the others are unstable.
const IGNORED: [&str; 5] = [
    "core::clone::TrivialClone",
    "core::marker::Freeze",
    "core::marker::StructuralPartialEq",
    "core::marker::UnsafeUnpin",
    "core::ops::drop::Drop",
];
