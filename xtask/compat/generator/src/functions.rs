//! Checks the signature of a function, a method or a constant.
//!
//! A function must coerce to a pointer of its released type. A pointer cannot express `async`,
//! `const` or `impl Trait`, so a function with the released signature calls those.

use anyhow::{Result, ensure};
use rustdoc_types::{Abi, Function, Type};

use crate::params::Params;
use crate::program::Program;
use crate::syntax::{Syntax, keyword};

/// Checks the function at `path`. `outer` has the parameters of its `impl` or trait.
pub(crate) fn function(
    program: &mut Program<'_>,
    syntax: &Syntax<'_>,
    outer: &Params,
    path: &str,
    function: &Function,
) -> Result<()> {
    let header = &function.header;
    ensure!(
        header.abi == Abi::Rust,
        "the generator writes only Rust's calling convention"
    );
    let own = Params::of(syntax, &function.generics)?;
    let callee = format!("{path}{}", own.turbofish());
    let mut params = outer.and(&own);
    let signature = Signature::of(syntax, function)?;
    let is_opaque = header.is_async || signature.output.contains("impl ");
    let needs_call = is_opaque || signature.inputs.iter().any(|ty| ty.contains("impl "));
    if !needs_call {
        program.line(coercion(&params, &signature, header.is_unsafe, &callee));
    }
    if !needs_call && !header.is_const {
        return Ok(());
    }

    if signature.names_borrow {
        params.lifetimes.push(BORROW.to_owned());
    }
    let names: Vec<String> = (0..signature.inputs.len()).map(argument).collect();
    let mut call = format!("{callee}({})", names.join(", "));
    if header.is_unsafe {
        call = format!("unsafe {{ {call} }}");
    }
    let output = &signature.output;
    let caller = if header.is_async {
        let future = format!("impl Future<Output = {output}>");
        params.function(&signature.returning(&future), &call)
    } else {
        let exact = signature.returning(&format!("({output},)"));
        params.function(&exact, &format!("let r = ({call},); r"))
    };
    program.line(format!("{}{caller}", keyword(header.is_const, "const ")));
    if is_opaque {
        auto_traits(program, syntax, params, function, &call)?;
    }
    Ok(())
}

/// Checks the type of the constant at `path`.
pub(crate) fn constant(
    program: &mut Program<'_>,
    syntax: &Syntax<'_>,
    params: &Params,
    path: &str,
    ty: &Type,
) -> Result<()> {
    let ty = syntax.with_elided(Some("'static")).ty(ty)?;
    let body = format!("let r = ({path},); r");
    let function = params.function(&format!("() -> ({ty},)"), &body);
    program.line(format!("const {function}"));
    Ok(())
}

/// A signature that means the same without `self`.
struct Signature {
    inputs: Vec<String>,
    output: String,
    /// Whether it uses [`BORROW`].
    names_borrow: bool,
}

impl Signature {
    /// Names the lifetime that the output elides, because only a method can elide that of `self`.
    fn of(syntax: &Syntax<'_>, function: &Function) -> Result<Self> {
        let sig = &function.sig;
        let unit = Type::Tuple(Vec::new());
        let output = sig.output.as_ref().unwrap_or(&unit);
        let mut signature = Self {
            inputs: syntax.types(sig.inputs.iter().map(|(_, ty)| ty))?,
            output: syntax.pointee(output)?,
            names_borrow: false,
        };
        let named = syntax.with_elided(Some(BORROW));
        if named.pointee(output)? == signature.output {
            return Ok(signature);
        }
        // The output borrows from `&self`, or else from the only input with a lifetime.
        for (index, (name, ty)) in sig.inputs.iter().enumerate() {
            if let Type::BorrowedRef { lifetime, .. } = ty
                && let Some(lifetime) = lifetime.as_deref().filter(|it| *it != "'_")
                && name == "self"
            {
                signature.output = syntax.with_elided(Some(lifetime)).pointee(output)?;
                break;
            }
            let input = named.ty(ty)?;
            if input != signature.inputs[index] {
                signature.inputs[index] = input;
                signature.output = named.pointee(output)?;
                signature.names_borrow = true;
                break;
            }
        }
        Ok(signature)
    }

    /// `(a0: A, a1: B) -> output`.
    fn returning(&self, output: &str) -> String {
        let inputs = self.inputs.iter().enumerate();
        let inputs = inputs.map(|(index, ty)| format!("{}: {ty}", argument(index)));
        format!("({}) -> {output}", inputs.collect::<Vec<_>>().join(", "))
    }
}

fn coercion(params: &Params, signature: &Signature, is_unsafe: bool, callee: &str) -> String {
    let binder = format!("for<{BORROW}> ");
    let arrow = format!(" -> {}", signature.output);
    let pointer = format!(
        "{}{}fn({}){}",
        keyword(signature.names_borrow, &binder),
        keyword(is_unsafe, "unsafe "),
        signature.inputs.join(", "),
        keyword(signature.output != "()", &arrow),
    );
    if params.names().is_empty() {
        return format!("const _: {pointer} = {callee};");
    }
    params.function(&format!("() -> {pointer}"), callee)
}

/// Guesses that an opaque result has the auto traits, if the arguments are `Send` and `Sync`.
fn auto_traits(
    program: &mut Program<'_>,
    syntax: &Syntax<'_>,
    mut params: Params,
    function: &Function,
    call: &str,
) -> Result<()> {
    let syntax = Syntax {
        extra_bounds: " + Send + Sync",
        ..*syntax
    };
    let signature = Signature::of(&syntax, function)?;
    for (name, const_type) in params.others.clone() {
        if const_type.is_none() {
            params.require(&name, "Send + Sync");
        }
    }
    // A future is never `Unpin`, and nobody can use a shared reference to one.
    let traits: &[&str] = if function.header.is_async {
        &["Send"]
    } else {
        &["Send", "Sync", "Unpin"]
    };
    for name in traits {
        program.guess(params.function(&signature.returning(&format!("impl {name}")), call));
    }
    Ok(())
}

fn argument(index: usize) -> String {
    format!("a{index}")
}

/// The lifetime that a signature elides in its output.
const BORROW: &str = "'_r";
