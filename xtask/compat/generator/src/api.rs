//! The public paths of all libraries.
//!
//! **Invariant: a user can write every path that this module returns.** Rustdoc identifies an item by
//! the module that defines it. That module is often private and may change.

use std::cell::RefCell;
use std::collections::{BTreeSet, HashMap};
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use rustdoc_types::{Crate, FORMAT_VERSION, Id, Item, ItemEnum, ItemSummary};

use crate::foreign;

/// All libraries of a release.
pub(crate) struct Api {
    pub(crate) libraries: Vec<Library>,
    /// The third-party crates in the paths that [`Api::path`] has returned.
    pub(crate) third_parties: RefCell<BTreeSet<String>>,
    /// For each definition, the index of its library and of its shortest export there.
    homes: HashMap<ItemSummary, (usize, usize)>,
}

/// One crate.
pub(crate) struct Library {
    pub(crate) package: String,
    pub(crate) docs: Crate,
    /// Ordered by path.
    pub(crate) exports: Vec<Export>,
    /// Re-exports that cannot be followed, such as a glob of another crate's module.
    pub(crate) unresolved: Vec<String>,
}

/// One public path.
pub(crate) struct Export {
    pub(crate) path: String,
    pub(crate) id: Id,
}

impl Api {
    /// Reads the JSON of `packages` from `folder`.
    pub(crate) fn read(folder: &Path, packages: &[String]) -> Result<Self> {
        let libraries = packages.iter().map(|name| Library::read(folder, name));
        let libraries = libraries.collect::<Result<Vec<_>>>()?;
        let mut homes = HashMap::new();
        for (library_index, library) in libraries.iter().enumerate() {
            let mut exports: Vec<_> = library.exports.iter().enumerate().collect();
            exports.sort_by_key(|(_, export)| export.path.matches("::").count());
            for (export_index, export) in exports {
                let summary = library.docs.paths.get(&export.id);
                if let Some(summary) = summary.filter(|summary| summary.crate_id == LOCAL) {
                    let home = (library_index, export_index);
                    homes.entry(summary.clone()).or_insert(home);
                }
            }
        }
        Ok(Self {
            libraries,
            third_parties: RefCell::default(),
            homes,
        })
    }

    /// The library that defines the item which `library` calls `id`, and its shortest export there.
    pub(crate) fn home(&self, library: &Library, id: Id) -> Option<(&Library, &Export)> {
        let mut summary = library.docs.paths.get(&id)?.clone();
        summary.crate_id = LOCAL;
        let &(library_index, export_index) = self.homes.get(&summary)?;
        let home = &self.libraries[library_index];
        Some((home, &home.exports[export_index]))
    }

    /// A public path of the item which `library` calls `id`.
    pub(crate) fn path(&self, library: &Library, id: Id) -> Result<String> {
        if let Some((_, export)) = self.home(library, id) {
            return Ok(export.path.clone());
        }
        let summary = library.docs.paths.get(&id);
        let definition = &summary.context("it names a private item")?.path;
        let is_ours = |library: &Library| library.name() == definition[0];
        ensure!(
            !self.libraries.iter().any(is_ours),
            "{} has no public path",
            definition.join("::")
        );
        ensure!(
            !foreign::is_internal(definition),
            "it is internal to {}",
            definition[0]
        );
        let path = foreign::public_path(definition);
        if let Some((name, _)) = path.split_once("::").filter(|(name, _)| *name != "std") {
            self.third_parties.borrow_mut().insert(name.to_owned());
        }
        Ok(path)
    }
}

impl Library {
    fn read(folder: &Path, package: &str) -> Result<Self> {
        let file = folder.join(format!("{}.json", package.replace('-', "_")));
        let context = || format!("reading {} as format {FORMAT_VERSION}", file.display());
        let json = fs::read_to_string(&file).with_context(context)?;
        let docs: Crate = serde_json::from_str(&json).with_context(context)?;
        ensure!(
            docs.format_version == FORMAT_VERSION,
            "rustdoc writes format {}; update rustdoc-types",
            docs.format_version
        );
        let mut library = Self {
            package: package.to_owned(),
            docs,
            exports: Vec::new(),
            unresolved: Vec::new(),
        };
        library.export_children(&library.name(), library.docs.root);
        library.exports.sort_by(|a, b| a.path.cmp(&b.path));
        Ok(library)
    }

    /// Exports the items of a module, or the variants of an enum, under `prefix`.
    fn export_children(&mut self, prefix: &str, parent: Id) {
        let children = match self.docs.index.get(&parent).map(|item| &item.inner) {
            Some(ItemEnum::Module(module)) => module.items.clone(),
            Some(ItemEnum::Enum(enumeration)) => enumeration.variants.clone(),
            _ => return self.unresolved.push(format!("{prefix}::*")),
        };
        for child in children {
            let item = self.item(child).clone();
            match item.inner {
                ItemEnum::Use(import) => match import.id {
                    Some(id) if import.is_glob => self.export_children(prefix, id),
                    Some(id) => self.export(prefix, &import.name, id),
                    None => self.unresolved.push(format!("{prefix}::{}", import.name)),
                },
                ItemEnum::Impl(_) => {}
                _ => self.export(prefix, &item.name.unwrap_or_default(), child),
            }
        }
    }

    fn export(&mut self, prefix: &str, name: &str, id: Id) {
        let path = format!("{prefix}::{}", crate::syntax::identifier(name));
        if let Some(ItemEnum::Module(_)) = self.docs.index.get(&id).map(|item| &item.inner) {
            self.export_children(&path, id);
        }
        self.exports.push(Export { path, id });
    }

    /// The crate's name in Rust code.
    pub(crate) fn name(&self) -> String {
        self.package.replace('-', "_")
    }

    /// An item that this crate defines.
    pub(crate) fn item(&self, id: Id) -> &Item {
        &self.docs.index[&id]
    }
}

/// Rustdoc's number for the crate that it documents.
pub(crate) const LOCAL: u32 = 0;
