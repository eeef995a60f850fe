//! Compiles and links applications, which are components supplied by users.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use norikv_client::{BearerToken, Client, Config as ClientConfig, Security};
use norikv_edge::{
    Buckets, Storage, add_spin_sdk_to_linker, add_spin_to_linker, add_to_linker, is_for_spin,
};
use wasmtime::component::{Component, InstancePre, Linker};
use wasmtime::{Config, Engine};

use crate::cli::{ApplicationArgs, BucketArgs, LimitArgs};
use crate::guest::{Grants, Guest, Limits};
use crate::variables::Variables;
use crate::{cache, logging, variables};

/// The configuration that all engines for applications share.
pub(crate) fn config() -> Config {
    let mut config = Config::new();
    config.consume_fuel(true).wasm_component_model_async(true);
    config
}

impl ApplicationArgs {
    /// The folder for compiled code, if that is kept.
    fn cache_folder(&self) -> Option<PathBuf> {
        let named = std::env::var_os("XDG_CACHE_HOME").filter(|path| !path.is_empty());
        let parent = self.cache.clone().or_else(|| named.map(PathBuf::from));
        let parent = parent.or_else(|| Some(std::env::home_dir()?.join(".cache")));
        Some(parent.filter(|_| !self.no_cache)?.join("norikv-edge"))
    }

    /// # Errors
    /// When the file of a variable cannot be read.
    pub(crate) fn grants(&self, buckets: Buckets) -> Result<Arc<Grants>> {
        Ok(Arc::new(Grants {
            buckets,
            // The last flag for a name wins.
            environment: Vec::from_iter(BTreeMap::from_iter(self.env.clone())),
            variables: Variables::new(&self.variables)?,
            outbound: self.allow_outbound.clone(),
        }))
    }
}

/// Compiles the component in the file `path`, and links it.
///
/// # Errors
/// When the file is not a component, or imports something that norikv-edge does not offer.
pub(crate) fn load(
    path: &Path,
    engine: &Engine,
    args: &ApplicationArgs,
) -> Result<InstancePre<Guest>> {
    let file = path.display();
    let bytes = fs::read(path).with_context(|| format!("reading {file}"))?;
    match bytes.get(..8) {
        Some(b"\0asm\x01\0\0\0") => {
            bail!(
                "{file} is a core module; build it with `--target wasm32-wasip2`, or convert it to a component with `wasm-tools component new`"
            )
        }
        Some([0, b'a', b's', b'm', ..]) => {}
        _ => bail!("{file} is not a WebAssembly component"),
    }
    let component = match args.cache_folder() {
        Some(folder) => cache::compile(engine, &bytes, &folder),
        None => Component::new(engine, &bytes),
    };
    let component = component.map_err(anyhow::Error::from);
    let component = component.with_context(|| format!("compiling {file}"))?;
    let mut linker = Linker::new(engine);
    wasmtime_wasi::p2::add_to_linker_async(&mut linker)?;
    wasmtime_wasi_http::p2::add_only_http_to_linker_async(&mut linker)?;
    wasmtime_wasi::p3::add_to_linker(&mut linker)?;
    wasmtime_wasi_http::p3::add_to_linker(&mut linker)?;
    add_spin_sdk_to_linker(&mut linker, Guest::keyvalue)?;
    variables::add_to_linker(&mut linker)?;
    logging::add_to_linker(&mut linker)?;
    if is_for_spin(&component) {
        add_spin_to_linker(&mut linker, Guest::keyvalue)?;
    } else {
        add_to_linker(&mut linker, Guest::keyvalue)?;
    }
    linker.instantiate_pre(&component).map_err(|why| {
        let unsupported = unsupported_imports(&component);
        let wanted = if unsupported.is_empty() {
            format!("{why:#}")
        } else {
            format!("it imports {}", unsupported.join(", "))
        };
        anyhow!("{file} cannot run here: {wanted}. {OFFERED}")
    })
}

/// The interfaces that `component` imports from packages that norikv-edge does not offer.
fn unsupported_imports(component: &Component) -> Vec<String> {
    let ty = component.component_type();
    let imports = ty.imports(component.engine());
    let is_known = |name: &str| PACKAGES.iter().any(|package| name.starts_with(package));
    let unsupported = imports.map(|(name, _)| name).filter(|name| !is_known(name));
    unsupported.map(str::to_owned).collect()
}

impl BucketArgs {
    /// Opens the buckets selected on the command line. Also returns a description of their
    /// location.
    pub(crate) fn open(&self) -> Result<(Buckets, String)> {
        let (storage, location) = if let Some(path) = &self.data {
            let location = format!("in {}", path.display());
            (Storage::Directory(path.clone()), location)
        } else if let Some(path) = &self.device {
            let location = format!("in {}", path.display());
            (Storage::Device(path.clone()), location)
        } else if !self.cluster.is_empty() {
            let location = format!("in the cluster at {}", self.cluster.join(", "));
            (Storage::Cluster(self.client()?), location)
        } else {
            let location = "in memory and end with this process; --data DIR keeps them";
            (Storage::Memory, location.to_owned())
        };
        Ok((Buckets::open(&storage, &self.granted)?, location))
    }

    fn client(&self) -> Result<Client> {
        let config = ClientConfig::new(&self.cluster);
        config.check()?;
        let read = |path: &Path| {
            fs::read_to_string(path).with_context(|| format!("reading {}", path.display()))
        };
        let named = std::env::var_os(CA_ENV_VAR).filter(|path| !path.is_empty());
        let named = named.map(PathBuf::from);
        let security = match self.ca.as_ref().or(named.as_ref()) {
            Some(path) => Security::trusting(&read(path)?)
                .with_context(|| format!("in {}", path.display()))?,
            None => Security::default(),
        };
        let token = match &self.token_file {
            Some(path) => Some((read(path)?, path.display().to_string())),
            None => std::env::var(TOKEN_ENV_VAR)
                .ok()
                .map(|text| (text, TOKEN_ENV_VAR.to_owned())),
        };
        let security = match token.filter(|(text, _)| !text.is_empty()) {
            Some((text, from)) => {
                let token = BearerToken::parse(&text).map_err(|why| anyhow!("{from}: {why}"))?;
                security.with_token(token)
            }
            None => security,
        };
        Ok(Client::secured(config, security))
    }
}

impl LimitArgs {
    /// The limits of an instance. `fuel` and `time` are the defaults, if the command line sets
    /// none.
    pub(crate) fn or(&self, fuel: u64, time: Duration) -> Limits {
        Limits {
            fuel: self.fuel.unwrap_or(fuel),
            memory_bytes: (self.memory as usize) << 20,
            time: self.timeout.unwrap_or(time),
        }
    }
}

const CA_ENV_VAR: &str = "NORIKV_CA";
const TOKEN_ENV_VAR: &str = "NORIKV_TOKEN";
const PACKAGES: [&str; 14] = [
    "fermyon:spin/key-value@",
    "fermyon:spin/variables@",
    "spin:key-value/",
    "spin:variables/",
    "wasi:cli/",
    "wasi:clocks/",
    "wasi:config/",
    "wasi:filesystem/",
    "wasi:http/",
    "wasi:io/",
    "wasi:keyvalue/",
    "wasi:logging/",
    "wasi:random/",
    "wasi:sockets/",
];
const OFFERED: &str = "norikv-edge offers wasi:keyvalue 0.2.0-draft and 0.2.0-draft2, Spin's key-value and variables, wasi:config, wasi:logging, and of WASI 0.2 and 0.3 cli, clocks, filesystem, http, io, random and sockets";
