//! Orders the functions of a WebAssembly module so that it compresses well.
//!
//! The instances of a generic function or of a trait's method are much alike. But gzip looks back only
//! 32 KiB, and wasm-bindgen orders all functions by size. An order by name puts them side by side.

use std::collections::BTreeMap;
use std::convert::Infallible;

use anyhow::{Context, Result};
use wasm_encoder::reencode::{self, Reencode};
use wasm_encoder::{CodeSection, FunctionSection, Module};
use wasmparser::{
    CodeSectionReader, CustomSectionReader, FunctionSectionReader, KnownCustom, Name, Parser,
    Payload, TypeRef,
};

/// `module` with its functions in the order of their names, and without custom sections.
pub(super) fn by_name(module: &[u8]) -> Result<Vec<u8>> {
    let (mut imports, mut sizes, mut names) = (0, Vec::new(), BTreeMap::new());
    for payload in Parser::new(0).parse_all(module) {
        match payload? {
            Payload::ImportSection(section) => {
                for import in section.into_imports() {
                    imports += u32::from(matches!(import?.ty, TypeRef::Func(_)));
                }
            }
            Payload::CodeSectionEntry(body) => sizes.push(body.as_bytes().len()),
            Payload::CustomSection(section) => names.extend(function_names(&section)?),
            _ => {}
        }
    }
    let mut functions = Vec::from_iter((imports..).zip(sizes));
    functions.sort_by_key(|(index, size)| (names.get(index).copied(), *size));
    let old_indices = (0..imports).chain(functions.into_iter().map(|(index, _)| index));
    let mut order = Order {
        new_indices: old_indices.zip(0..).collect(),
        imports,
    };
    let mut ordered = Module::new();
    (order.parse_core_module(&mut ordered, Parser::new(0), module))
        .context("ordering the module's functions")?;
    Ok(ordered.finish())
}

/// The names in `section`, without what tells instances apart: the hash, and a trait's implementor.
fn function_names<'a>(section: &CustomSectionReader<'a>) -> Result<Vec<(u32, &'a str)>> {
    let mut found = Vec::new();
    if let KnownCustom::Name(subsections) = section.as_known() {
        for subsection in subsections {
            let Name::Function(names) = subsection? else {
                continue;
            };
            for naming in names {
                let naming = naming?;
                let name = naming.name;
                let name = name.rsplit_once("::h").map_or(name, |(path, _)| path);
                let name = name.split_once(" as ").map_or(name, |(_, method)| method);
                found.push((naming.index, name));
            }
        }
    }
    Ok(found)
}

struct Order {
    new_indices: BTreeMap<u32, u32>,
    imports: u32,
}

type Reencoded<T> = Result<T, reencode::Error>;

impl Order {
    /// The entries of a section that has one for each defined function, in the new order.
    fn arrange<T>(&self, entries: Vec<T>) -> impl Iterator<Item = T> + use<T> {
        let indices = (self.imports..).map(|old| self.new_indices[&old]);
        let entries = entries.into_iter().zip(indices);
        let by_index = BTreeMap::from_iter(entries.map(|(entry, index)| (index, entry)));
        by_index.into_values()
    }
}

impl Reencode for Order {
    type Error = Infallible;

    fn function_index(&mut self, function: u32) -> Reencoded<u32> {
        Ok(self.new_indices[&function])
    }

    fn parse_function_section(
        &mut self,
        functions: &mut FunctionSection,
        section: FunctionSectionReader<'_>,
    ) -> Reencoded<()> {
        for signature in self.arrange(Vec::from_iter(section)) {
            functions.function(signature?);
        }
        Ok(())
    }

    fn parse_code_section(
        &mut self,
        code: &mut CodeSection,
        section: CodeSectionReader<'_>,
    ) -> Reencoded<()> {
        for body in self.arrange(Vec::from_iter(section)) {
            self.parse_function_body(code, body?)?;
        }
        Ok(())
    }

    fn parse_custom_section(
        &mut self,
        _: &mut Module,
        _: CustomSectionReader<'_>,
    ) -> Reencoded<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use wasm_encoder::{
        ExportKind, ExportSection, Function, NameMap, NameSection, TypeSection, ValType,
    };

    use super::*;

    /// A module whose functions have these signatures and call these functions. It exports `main`.
    fn module(functions: [(u32, u32); 3], main: u32) -> Module {
        let (mut types, mut exports) = (TypeSection::new(), ExportSection::new());
        types.ty().function([], []);
        types.ty().function([ValType::I32], []);
        exports.export("main", ExportKind::Func, main);
        let (mut signatures, mut code) = (FunctionSection::new(), CodeSection::new());
        for (signature, callee) in functions {
            let mut body = Function::new([]);
            body.instructions().call(callee).end();
            signatures.function(signature);
            code.function(&body);
        }
        let mut module = Module::new();
        module.section(&types).section(&signatures);
        module.section(&exports).section(&code);
        module
    }

    #[test]
    fn calls_exports_and_signatures_follow_their_functions() {
        let (mut functions, mut names) = (NameMap::new(), NameSection::new());
        functions.append(0, "<A as Debug>::fmt::h01");
        functions.append(1, "<B as Clone>::clone::h02");
        functions.append(2, "<C as Debug>::fmt::h00");
        names.functions(&functions);
        let mut named = module([(0, 2), (1, 0), (0, 0)], 1);
        named.section(&names);
        let ordered = module([(1, 1), (0, 2), (0, 1)], 0);
        assert_eq!(by_name(named.as_slice()).unwrap(), ordered.finish());
    }
}
