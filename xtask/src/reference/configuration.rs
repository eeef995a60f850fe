//! The reference of `norikv.toml`, from the structs that the server reads it into.
//!
//! A field gives a key, its type and its serde default; its doc comment gives the meaning.

use std::collections::BTreeMap;

use anyhow::{Context, Result, bail};
use syn::{
    Attribute, Expr, Field, GenericArgument, Item, ItemStruct, Lit, PathArguments, Stmt, Type,
};
use xshell::Shell;

use super::{escape, row};

/// The items of the source files that define the configuration.
#[derive(Default)]
pub(super) struct Source {
    structs: BTreeMap<String, ItemStruct>,
    /// The results of functions that only return a number, for `#[serde(default = "function")]`.
    numbers: BTreeMap<String, String>,
}

pub(super) fn generate(shell: &Shell) -> Result<String> {
    let mut files = shell.read_dir("host-native/server/norikv-host/src/config")?;
    files.push("host-native/server/norikv-host/src/config.rs".into());
    files.push("host-native/server/norikv-api/src/access.rs".into());
    let mut source = Source::default();
    for file in files.iter().filter(|file| !file.is_dir()) {
        source.add(&shell.read_file(file)?)?;
    }
    Ok(format!("{HEAD}{}", source.describe("NodeFile", "")?))
}

impl Source {
    pub(super) fn add(&mut self, text: &str) -> Result<()> {
        for item in syn::parse_file(text)?.items {
            match item {
                Item::Struct(item) => _ = self.structs.insert(item.ident.to_string(), item),
                Item::Fn(item) => {
                    let number = match &item.block.stmts[..] {
                        [Stmt::Expr(Expr::Lit(only), None)] => match &only.lit {
                            Lit::Int(number) => number.base10_digits(),
                            Lit::Float(number) => number.base10_digits(),
                            _ => continue,
                        },
                        _ => continue,
                    };
                    self.numbers
                        .insert(item.sig.ident.to_string(), number.to_owned());
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// The keys of the struct `name`, then a section for each table in it. `prefix` is the path of its
    /// keys, such as `access.`.
    pub(super) fn describe(&self, name: &str, prefix: &str) -> Result<String> {
        let item = self.structs.get(name);
        let item = item.with_context(|| format!("the configuration has no struct {name}"))?;
        let mut keys = "\n| key | type | default | meaning |\n|---|---|---|---|\n".to_owned();
        let mut tables = String::new();
        for field in &item.fields {
            let key = field.ident.as_ref().context("a key has a name")?;
            let path = format!("{prefix}{key}");
            let options = serde_options(&field.attrs) + &serde_options(&item.attrs);
            if options.contains("rename") || options.contains("flatten") {
                bail!("{path}: the reference cannot follow serde's `rename` and `flatten`");
            }
            let meaning = doc_comment(&field.attrs).or_else(|| doc_comment(&item.attrs));
            let meaning = meaning.with_context(|| format!("{path} has no doc comment"))?;
            let (outer, inner) = type_names(&field.ty);
            if self.structs.contains_key(&inner) {
                let header = match outer.as_str() {
                    "Vec" => format!("[[{path}]]"),
                    _ => format!("[{path}]"),
                };
                tables += &format!("\n## `{header}`\n\n{}\n", escape(&meaning));
                tables += &self.describe(&inner, &format!("{path}."))?;
            } else {
                let kind = describe_type(&outer, &inner).with_context(|| path.clone())?;
                let default = self.default_of(&path, field, &options)?;
                keys += &row(&[&format!("`{key}`"), kind, &default, &meaning]);
            }
        }
        Ok(keys + &tables)
    }

    fn default_of(&self, path: &str, field: &Field, options: &str) -> Result<String> {
        if let Some((_, default)) = LATE_DEFAULTS.iter().find(|(key, _)| *key == path) {
            return Ok((*default).to_owned());
        }
        if path.starts_with("tuning.") {
            bail!("add the default of {path} to LATE_DEFAULTS in {}", file!());
        }
        if let Some((_, rest)) = options.split_once("default = \"") {
            let number = rest
                .split('"')
                .next()
                .and_then(|name| self.numbers.get(name));
            let number = number.with_context(|| format!("the default of {path} is no literal"))?;
            return Ok(format!("`{number}`"));
        }
        let default = match (
            type_names(&field.ty).0.as_str(),
            options.contains("default"),
        ) {
            ("Option", _) => "none",
            ("Vec", true) => "`[]`",
            (_, true) => bail!("add the default of {path} to LATE_DEFAULTS in {}", file!()),
            (_, false) => "required",
        };
        Ok(default.to_owned())
    }
}

/// The name of a type and of its argument: `Option` and `u64`. Without an argument, the name twice.
fn type_names(of: &Type) -> (String, String) {
    let last = match of {
        Type::Path(path) => path.path.segments.last(),
        Type::Array(array) => {
            let name = format!("[{}]", type_names(&array.elem).0);
            return (name.clone(), name);
        }
        _ => None,
    };
    let name = last.map(|last| last.ident.to_string()).unwrap_or_default();
    if let Some(PathArguments::AngleBracketed(list)) = last.map(|last| &last.arguments)
        && let Some(GenericArgument::Type(argument)) = list.args.first()
    {
        return (name, type_names(argument).0);
    }
    (name.clone(), name)
}

/// A Rust type in the terms of the file.
fn describe_type(outer: &str, inner: &str) -> Result<&'static str> {
    Ok(match (outer, inner) {
        ("Vec", "u64") | (_, "[u64]") => "list of integers",
        ("Vec", "String" | "Vec") => "list of strings",
        (_, "u8" | "u32" | "u64") => "integer",
        (_, "f64") => "number",
        (_, "bool") => "boolean",
        (_, "String" | "AccessMode" | "Scope" | "TokenId" | "[u8]") => "string",
        (_, "SocketAddr") => "`\"IP:PORT\"`",
        (_, "HostPort") => "`\"HOST:PORT\"`",
        _ => bail!("add {inner} to `describe_type` in {}", file!()),
    })
}

fn doc_comment(attributes: &[Attribute]) -> Option<String> {
    let mut lines = Vec::new();
    for attribute in attributes.iter().filter(|each| each.path().is_ident("doc")) {
        if let Expr::Lit(value) = &attribute.meta.require_name_value().ok()?.value
            && let Lit::Str(line) = &value.lit
        {
            lines.push(line.value().trim().to_owned());
        }
    }
    (!lines.is_empty()).then(|| lines.join(" "))
}

/// The contents of all `#[serde(…)]`.
fn serde_options(attributes: &[Attribute]) -> String {
    let lists = attributes
        .iter()
        .filter_map(|each| each.meta.require_list().ok());
    let lists = lists.filter(|list| list.path.is_ident("serde"));
    // `skip_serializing_if = "…::is_default"` is not the option `default`.
    lists
        .map(|list| list.tokens.to_string().replace("is_default", "") + ", ")
        .collect()
}

/// Defaults that the server fills in after it has read the file. The test
/// `the_reference_has_the_real_defaults` in `norikv-server` compares those of `[tuning]` with the server's.
const LATE_DEFAULTS: [(&str, &str); 19] = [
    ("redis_flush", "`false`"),
    ("redis_scripts", "required with `redis`"),
    ("weight", "`100`"),
    (
        "tuning.memory",
        "three quarters of a cgroup's limit, or else a quarter of the machine's",
    ),
    ("tuning.memtable_bytes", "`33554432` (32 MiB)"),
    ("tuning.wal_segment_bytes", "`67108864` (64 MiB)"),
    (
        "tuning.keep_log_bytes",
        "`8388608` with 8 groups: 64 MiB divided by `groups`",
    ),
    ("tuning.snapshot_streams", "`4`"),
    ("tuning.snapshot_bytes_per_second", "`33554432` (32 MiB)"),
    ("tuning.heartbeat_ms", "`150`"),
    ("tuning.quiesce_after_ms", "`1000`"),
    ("tuning.lease_reads", "`true`"),
    ("tuning.election_timeout_ms", "`[300, 600]`"),
    ("tuning.replace_after_ms", "`300000` (5 minutes)"),
    ("tuning.client_requests_per_second", "no limit"),
    ("tuning.offload", "depends on the processors"),
    ("tuning.client_threads", "depends on the processors"),
    ("tuning.client_memory_bytes", "`1073741824` (1 GiB)"),
    ("tuning.etcd_version", "`\"3.5.30\"`"),
];

const HEAD: &str = "\
# Configuration

All keys of a node's `norikv.toml`. `norikv init` and `norikv dev` write this file, and a node reads it when it starts. An unknown key or an
invalid value is an error that names the key. [operations.md](../operate/operations.md) has an example.

A variable such as `NORIKV_TUNING_HEARTBEAT_MS` [overrides its key](../operate/deploy.md#settings), and `norikv config` prints the result.

A size also accepts a string such as `\"512MiB\"`, and a duration one such as `\"1h30m\"`.

Every table is optional. A required key of a table is required only if the table is present.

## Top level
";
