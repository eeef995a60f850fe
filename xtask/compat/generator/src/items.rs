//! Checks every public path of a library and the item behind it.

use std::collections::BTreeMap;

use anyhow::{Result, bail};
use rustdoc_types::{GenericParamDefKind, Generics, Item, ItemEnum, ItemKind};

use crate::api::{Api, Export, Library};
use crate::params::Params;
use crate::program::Program;
use crate::syntax::{Syntax, angled};
use crate::{data, functions, traits};

pub(crate) fn write(program: &mut Program<'_>, api: &Api, library: &Library) {
    import_all(program, library);
    for path in &library.unresolved {
        program.leave_out(path, "the generator cannot follow this re-export");
    }
    for Export { path, id } in &library.exports {
        let Some((home, export)) = api.home(library, *id) else {
            program.cover("re-exports of third parties", path, |program| {
                let kind = library.docs.paths.get(id).map(|summary| summary.kind);
                if !matches!(kind, Some(ItemKind::Struct | ItemKind::Enum)) {
                    bail!("only its path is checked");
                }
                let original = api.path(library, *id)?;
                program.line(same_type(&Params::default(), path, &original));
                Ok(())
            });
            continue;
        };
        let (syntax, item) = (Syntax::new(api, home), home.item(export.id));
        if export.path == *path {
            program.cover(kind(item), path, |program| {
                definition(program, &syntax, path, item)
            });
        } else {
            program.cover("re-exports under a second path", path, |program| {
                second_path(program, &syntax, path, export)
            });
        }
    }
}

/// The generics of a struct, an enum or a type alias.
pub(crate) fn generics_of_type(item: &Item) -> Option<&Generics> {
    match &item.inner {
        ItemEnum::Struct(it) => Some(&it.generics),
        ItemEnum::Enum(it) => Some(&it.generics),
        ItemEnum::TypeAlias(it) => Some(&it.generics),
        _ => None,
    }
}

fn import_all(program: &mut Program<'_>, library: &Library) {
    let mut modules: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for export in &library.exports {
        let (module, name) = export.path.rsplit_once("::").unwrap_or_default();
        let names = modules.entry(module).or_default();
        names.push(format!("{name} as _"));
    }
    program.line(format!("use {} as _;", library.name()));
    for (module, names) in modules {
        // The block keeps traits out of scope, so that they cannot stand in for inherent methods.
        let names = names.join(", ");
        program.line(format!("const _: () = {{ use {module}::{{{names}}}; }};"));
    }
    program.count("paths", library.exports.len());
}

fn definition(
    program: &mut Program<'_>,
    syntax: &Syntax<'_>,
    path: &str,
    item: &Item,
) -> Result<()> {
    if let Some(generics) = generics_of_type(item) {
        defaults(program, syntax, path, generics)?;
    }
    let none = Params::default();
    match &item.inner {
        ItemEnum::Module(_) => Ok(()),
        ItemEnum::Struct(it) => data::structure(program, syntax, path, item, it),
        ItemEnum::Enum(it) => data::enumeration(program, syntax, path, item, it),
        ItemEnum::Trait(it) => traits::check(program, syntax, path, it),
        ItemEnum::Function(it) => functions::function(program, syntax, &none, path, it),
        ItemEnum::Constant { type_, .. } => {
            functions::constant(program, syntax, &none, path, type_)
        }
        ItemEnum::Static(it) => {
            let ty = syntax.with_elided(Some("'static")).pointee(&it.type_)?;
            let access = if it.is_mutable { "mut" } else { "const" };
            let body = format!("let r = (&raw {access} {path},); r");
            program.line(none.function(&format!("() -> (*{access} {ty},)"), &body));
            Ok(())
        }
        ItemEnum::TypeAlias(it) => {
            let params = Params::of(syntax, &it.generics)?;
            let alias = format!("{path}{}", params.arguments());
            program.line(same_type(&params, &alias, &syntax.pointee(&it.type_)?));
            Ok(())
        }
        _ => bail!("only its path is checked"),
    }
}

/// Checks that a user may still omit the type parameters that have a default.
fn defaults(
    program: &mut Program<'_>,
    syntax: &Syntax<'_>,
    path: &str,
    generics: &Generics,
) -> Result<()> {
    let mut required = generics.clone();
    required.params.clear();
    required.where_predicates.clear();
    let mut defaults = Vec::new();
    for param in &generics.params {
        match &param.kind {
            GenericParamDefKind::Type {
                default: Some(ty), ..
            } => defaults.push(syntax.ty(ty)?),
            GenericParamDefKind::Const {
                default: Some(value),
                ..
            } => defaults.push(value.clone()),
            _ => required.params.push(param.clone()),
        }
    }
    if !defaults.is_empty() {
        let params = Params::of(syntax, &required)?;
        let short = format!("{path}{}", params.arguments());
        let long = format!("{path}{}", angled(&[params.names(), defaults].concat()));
        program.line(same_type(&params, &short, &long));
    }
    Ok(())
}

/// Checks that `path` still names the same item as `original`.
fn second_path(
    program: &mut Program<'_>,
    syntax: &Syntax<'_>,
    path: &str,
    original: &Export,
) -> Result<()> {
    let item = syntax.library.item(original.id);
    let both =
        |params: &Params| [path, &original.path].map(|it| format!("{it}{}", params.arguments()));
    if let Some(generics) = generics_of_type(item) {
        let params = Params::of(syntax, generics)?;
        let [second, first] = both(&params);
        program.line(same_type(&params, &second, &first));
    } else if let ItemEnum::Trait(it) = &item.inner {
        let own = Params::of(&syntax.with_self(traits::IMPLEMENTOR), &it.generics)?;
        let [second, first] = both(&own);
        for (given, implied) in [(&first, &second), (&second, &first)] {
            let params = traits::implementor(&own, given);
            program.line(params.satisfies(traits::IMPLEMENTOR, implied));
        }
    } else if matches!(item.inner, ItemEnum::Module(_)) {
        let prefix = format!("{path}::");
        let mut exports = syntax.library.exports.iter();
        if !exports.any(|export| export.path.starts_with(&prefix)) {
            bail!("the items of another crate's module are checked only at their own paths");
        }
    } else {
        definition(program, syntax, path, item)?;
    }
    Ok(())
}

/// `*mut` is invariant, so neither type may be a subtype of the other.
fn same_type(params: &Params, a: &str, b: &str) -> String {
    params.function(&format!("(r: (*mut {a},)) -> (*mut {b},)"), "r")
}

fn kind(item: &Item) -> &'static str {
    match item.inner {
        ItemEnum::Module(_) => "modules",
        ItemEnum::Struct(_) => "structs",
        ItemEnum::Enum(_) => "enums",
        ItemEnum::Trait(_) => "traits",
        ItemEnum::Function(_) => "functions",
        ItemEnum::Constant { .. } => "constants",
        ItemEnum::Static(_) => "statics",
        ItemEnum::TypeAlias(_) => "type aliases",
        _ => "other items",
    }
}
