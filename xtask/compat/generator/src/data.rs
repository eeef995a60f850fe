//! Checks structs and enums: reads each public field, builds each closed struct and variant, and
//! matches each closed enum.
//!
//! A type is closed if it is not `#[non_exhaustive]` and has no private fields.

use anyhow::{Result, bail};
use rustdoc_types::{Attribute, Enum, Id, Item, ItemEnum, Struct, StructKind, VariantKind};

use crate::params::Params;
use crate::program::Program;
use crate::syntax::{Syntax, identifier, tuple};

pub(crate) fn structure(
    program: &mut Program<'_>,
    syntax: &Syntax<'_>,
    path: &str,
    item: &Item,
    structure: &Struct,
) -> Result<()> {
    let params = Params::of(syntax, &structure.generics)?;
    let ty = format!("{path}{}", params.arguments());
    let shape = match &structure.kind {
        StructKind::Unit => Shape::new(item, Form::Unit, Vec::new()),
        StructKind::Tuple(fields) => Shape::new(item, Form::Tuple, fields.clone()),
        StructKind::Plain {
            fields,
            has_stripped_fields,
        } => Shape::named(item, fields, *has_stripped_fields),
    };
    if shape.is_closed {
        program.count("structs that are closed and built", 1);
    }
    shape.check(program, &syntax.with_self(&ty), &params, path)
}

pub(crate) fn enumeration(
    program: &mut Program<'_>,
    syntax: &Syntax<'_>,
    path: &str,
    item: &Item,
    enumeration: &Enum,
) -> Result<()> {
    let params = Params::of(syntax, &enumeration.generics)?;
    let ty = format!("{path}{}", params.arguments());
    let mut arms = String::new();
    for &id in &enumeration.variants {
        let item = syntax.library.item(id);
        let ItemEnum::Variant(variant) = &item.inner else {
            bail!("rustdoc lists a variant that is none");
        };
        let path = format!("{path}::{}", item.name.as_deref().unwrap_or_default());
        let shape = match &variant.kind {
            VariantKind::Plain => Shape::new(item, Form::Unit, Vec::new()),
            VariantKind::Tuple(fields) => Shape::new(item, Form::Tuple, fields.clone()),
            VariantKind::Struct {
                fields,
                has_stripped_fields,
            } => Shape::named(item, fields, *has_stripped_fields),
        };
        arms += &format!("{path} {{ .. }} => {{}} ");
        program.cover("variants", &path, |program| {
            shape.check(program, &syntax.with_self(&ty), &params, &path)
        });
    }
    if is_open(item) || enumeration.has_stripped_variants {
        arms += "_ => {} ";
    } else {
        program.count("enums that are closed and matched", 1);
    }
    program.line(params.function(&format!("(v: {ty})"), &format!("match v {{ {arms}}}")));
    Ok(())
}

/// The fields of a struct or a variant.
struct Shape {
    form: Form,
    /// `None` is private.
    fields: Vec<Option<Id>>,
    is_closed: bool,
}

enum Form {
    Unit,
    Tuple,
    Named,
}

/// A public field.
struct Field {
    name: String,
    variable: String,
    ty: String,
}

impl Shape {
    fn new(item: &Item, form: Form, fields: Vec<Option<Id>>) -> Self {
        let is_closed = !is_open(item) && !fields.contains(&None);
        Self {
            form,
            fields,
            is_closed,
        }
    }

    fn named(item: &Item, public: &[Id], has_private: bool) -> Self {
        let private = has_private.then_some(None);
        let fields = public.iter().copied().map(Some).chain(private);
        Self::new(item, Form::Named, fields.collect())
    }

    /// `path` names the struct or the variant. The `Self` of `syntax` is its type.
    fn check(
        &self,
        program: &mut Program<'_>,
        syntax: &Syntax<'_>,
        params: &Params,
        path: &str,
    ) -> Result<()> {
        let ty = syntax.self_type;
        let fields = self.public_fields(syntax)?;
        let list = |print: fn(&Field) -> String| fields.iter().map(print).collect::<Vec<_>>();
        let variables = list(|field| field.variable.clone());
        let bindings = list(|field| format!("{}: {}", field.name, field.variable)).join(", ");
        if !fields.is_empty() {
            let types = tuple(&list(|field| format!("&'_v {}", field.ty)));
            let mut params = params.clone();
            params.lifetimes.push("'_v".to_owned());
            let body = format!(
                "let {path} {{ {bindings}, .. }} = v else {{ loop {{}} }}; let r = {}; r",
                tuple(&variables)
            );
            program.line(params.function(&format!("(v: &'_v {ty}) -> {types}"), &body));
            program.count("fields", fields.len());
        }
        if self.is_closed {
            let inputs = list(|field| format!("{}: {}", field.variable, field.ty)).join(", ");
            let body = match self.form {
                Form::Unit => path.to_owned(),
                Form::Tuple => format!("{path}({})", variables.join(", ")),
                Form::Named => format!("{path} {{ {bindings} }}"),
            };
            program.line(params.function(&format!("({inputs}) -> {ty}"), &body));
        }
        Ok(())
    }

    fn public_fields(&self, syntax: &Syntax<'_>) -> Result<Vec<Field>> {
        let mut fields = Vec::new();
        // Rustdoc names the fields of a tuple by their index.
        for (index, id) in self.fields.iter().flatten().enumerate() {
            let item = syntax.library.item(*id);
            let ItemEnum::StructField(ty) = &item.inner else {
                bail!("rustdoc lists a field that is none");
            };
            fields.push(Field {
                name: identifier(item.name.as_deref().unwrap_or_default()),
                variable: format!("a{index}"),
                ty: syntax.pointee(ty)?,
            });
        }
        Ok(fields)
    }
}

fn is_open(item: &Item) -> bool {
    item.attrs.contains(&Attribute::NonExhaustive)
}
