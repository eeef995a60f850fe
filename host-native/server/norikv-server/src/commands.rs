//! The commands, one in each file.

mod backup;
mod cert;
mod client_ca;
mod cluster;
mod compact;
mod config;
mod del;
mod dev;
mod discard_log;
mod doctor;
mod export;
mod import;
mod init;
mod inspect;
mod kv;
mod lock;
mod members;
mod namespace;
mod same_cluster;
mod scan;
mod shard;
mod signals;
mod sim;
mod start;
mod tokens;
mod trust;
mod txn;
mod verify;

use std::fs;
use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use clap::CommandFactory;
use norikv_client::{Bounds, Client, Config, Consistency, Expiry, Security};
use norikv_host::directories::AUTHORITY;
use norikv_transport_quic::Authority;

use crate::cli::{Bench, Cli, Command, Freshness, Range, Target};
use crate::{output, token};
pub(crate) use same_cluster::check_same_cluster;

/// Carries out a command line.
pub(crate) async fn run(cli: Cli) -> Result<ExitCode> {
    let Cli {
        target,
        output,
        json,
        script,
        command,
    } = cli;
    let output = output.or_json(json);
    match command {
        Command::Dev(args) => {
            let begin = backup::begin_after(args.after_backup.as_deref()).await?;
            dev::run(&args, begin, &target, output).await
        }
        Command::Init(args) => {
            let begin = backup::begin_after(args.after_backup.as_deref()).await?;
            init::run(&args, begin)
        }
        Command::Start(args) => {
            let outcome = start::run(&args, &target.data_dir).await;
            if args.until_stdin_ends
                && let Err(error) = &outcome
            {
                // `dev` reads this line and reports it. If `dev` has ended, the node stops anyway.
                let _gone = output::line(output::sentence(error));
            }
            outcome
        }
        Command::Config { config } => {
            let own = || target.data_dir.join(norikv_host::config::FILE_NAME);
            config::run(&config.unwrap_or_else(own), output)
        }
        Command::Cert(args) => cert::run(args),
        Command::Put(args) => kv::put(&client(&target)?, args, output).await,
        Command::Get(args) => kv::get(&client(&target)?, args, script.keys(), output).await,
        Command::Del(args) => del::run(&client(&target)?, args, script, output).await,
        Command::Expire { of, ttl } => {
            kv::set_expiry(&client(&target)?, of, Expiry::After(ttl), output).await
        }
        Command::Persist(of) => kv::set_expiry(&client(&target)?, of, Expiry::Never, output).await,
        Command::Ttl { key } => kv::ttl(&client(&target)?, &key, output).await,
        Command::Scan(args) => scan::run(&client(&target)?, args, script.keys(), output).await,
        Command::Cas {
            key,
            expect,
            value,
            ttl,
        } => kv::cas(&client(&target)?, &key, &expect, value, ttl, output).await,
        Command::Incr { key, by } => txn::incr(&client(&target)?, &key, by, output).await,
        Command::Lock(args) => lock::run(&lock_client(&target, args.ttl, args.wait)?, args).await,
        Command::Watchdog => lock::watchdog::run().await,
        Command::Txn(args) => txn::txn(&client(&target)?, args, script, output).await,
        Command::Watch(args) => {
            txn::watch(&long_timeout_client(&target)?, args, script.keys(), output).await
        }
        Command::Import(args) => import::run(|| long_timeout_client(&target), args, output).await,
        Command::Export(args) => export::run(&long_timeout_client(&target)?, args).await,
        Command::Backup(args) => backup::run(|| long_timeout_client(&target), args, output).await,
        Command::Cluster(
            args @ (crate::cli::Cluster::Recover(_) | crate::cli::Cluster::DiscardCorrupt(_)),
        ) => {
            let client = long_timeout_client(&target)?;
            let code = cluster::run(&client, args, &target, output).await?;
            members::remember(&client, &target.data_dir).await;
            Ok(code)
        }
        Command::Cluster(
            args @ (crate::cli::Cluster::Verify | crate::cli::Cluster::Rebuild(_)),
        ) => {
            let client = client_with(&target, |config| {
                config.timeout = target.timeout().unwrap_or(COMPARISON_TIMEOUT * 3);
                config.attempt_timeout = COMPARISON_TIMEOUT;
            })?;
            cluster::run(&client, args, &target, output).await
        }
        Command::Cluster(args) => {
            let client = client(&target)?;
            let command = cluster::run(&client, args, &target, output);
            tokio::join!(command, members::remember(&client, &target.data_dir)).0
        }
        Command::Namespace(args) => namespace::run(&client(&target)?, args, &target, output).await,
        Command::ClientCa(args) => {
            client_ca::run(&client(&target)?, args, &target.data_dir, output).await
        }
        Command::Token(args) => tokens::run(&target, args, output).await,
        Command::Shard(crate::cli::Shard::Locate { key, groups }) => {
            shard::locate(&key, groups, &target, output).await
        }
        Command::Shard(crate::cli::Shard::List) => {
            shard::moves::list(&client(&target)?, output).await
        }
        Command::Shard(crate::cli::Shard::AddReplica(args)) => {
            let client = long_timeout_client(&target)?;
            shard::moves::change(&client, args.group, &[args.node], &[], output).await
        }
        Command::Shard(crate::cli::Shard::RemoveReplica(args)) => {
            let client = long_timeout_client(&target)?;
            shard::moves::change(&client, args.group, &[], &[args.node], output).await
        }
        Command::Shard(crate::cli::Shard::MoveReplica { group, from, to }) => {
            let client = long_timeout_client(&target)?;
            shard::moves::change(&client, group, &[to], &[from], output).await
        }
        Command::Shard(crate::cli::Shard::Transfer(args)) => {
            shard::moves::transfer(&client(&target)?, args.group, args.node, output).await
        }
        Command::Inspect(what) => inspect::run(&what, output),
        Command::Verify { dir } => verify::run(&dir, output),
        Command::DiscardLog { dir, yes } => discard_log::run(&dir, yes),
        Command::Compact { node } => compact::run(&client(&target)?, node, output).await,
        Command::Doctor(args) => doctor::run(target, &args, output).await,
        Command::Bench(bench) => {
            let mut out = std::io::stdout().lock();
            match bench {
                Bench::Embedded(args) => {
                    warn_about_debug_build();
                    args.run(&["bench", "cell"], &mut out)?;
                }
                Bench::Cell { spec } => norikv_bench::embedded::run_cell(&spec, &mut out)?,
            }
            Ok(ExitCode::SUCCESS)
        }
        Command::Sim(args) => sim::run(&args, output),
        Command::Completion { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(shell, &mut Cli::command(), "norikv", &mut script);
            output::raw(&script)?;
            Ok(ExitCode::SUCCESS)
        }
    }
}

/// A debug build is many times slower than a release, and plain `cargo run` makes one.
fn warn_about_debug_build() {
    if cfg!(debug_assertions) {
        output::warn("this debug build is not for production or benchmarks; build with --release");
    }
}

/// A client of the cluster that the command line selects.
fn client(target: &Target) -> Result<Client> {
    client_with(target, |_| {})
}

/// A client for long operations. Its default timeout outlasts a leader election.
fn long_timeout_client(target: &Target) -> Result<Client> {
    client_with(target, |config| {
        config.timeout = target.timeout().unwrap_or(LONG_TIMEOUT);
    })
}

/// A client for a lock. A renewal has a third of `ttl`, and must get past a node that hangs.
fn lock_client(target: &Target, ttl: Duration, wait: Option<Duration>) -> Result<Client> {
    client_with(target, |config| {
        // With a limit the waiter repeats even its first attempt, and a long one would overrun it.
        if wait.is_none() {
            config.timeout = target.timeout().unwrap_or(LONG_TIMEOUT);
        }
        config.attempt_timeout = (ttl / 9).clamp(ATTEMPT_TIMEOUT_MIN, config.attempt_timeout);
    })
}

fn client_with(target: &Target, adjust: impl FnOnce(&mut Config)) -> Result<Client> {
    let mut config = Config::new(endpoints(target)?);
    config.timeout = target.timeout().unwrap_or(TIMEOUT);
    adjust(&mut config);
    if config.endpoints.len() > 1 {
        // A node that hangs must leave time for another one.
        config.attempt_timeout = config.attempt_timeout.min(config.timeout / 2);
    }
    config.check()?;
    let security = security(target)?;
    (security.check(&config.endpoints))
        .map_err(|error| anyhow!("{error} (--ca or NORIKV_CA), or pass --allow-plaintext-token"))?;
    Ok(Client::secured(config, security))
}

/// The trusted authorities and the token that the command line selects.
fn security(target: &Target) -> Result<Security> {
    let token = token::of(target)?;
    // The operator's directory has the authority's certificate, and so has the directory of a node.
    let own = [AUTHORITY, "tls"]
        .into_iter()
        .map(|directory| {
            target
                .data_dir
                .join(directory)
                .join(Authority::CERTIFICATE_FILE)
        })
        .find(|path| token.is_some() && path.exists());
    let mut security = match target.ca.as_ref().or(own.as_ref()) {
        Some(path) => trusting(path)?,
        None => Security::default(),
    };
    if target.allow_plaintext_token {
        security = security.allowing_plaintext_token();
    }
    Ok(match token {
        Some(token) => security.with_token(token),
        None => security,
    })
}

/// Trusts the authorities in the file at `path`.
fn trusting(path: &Path) -> Result<Security> {
    let authorities = fs::read_to_string(path);
    let authorities = authorities.with_context(|| format!("reading {}", path.display()))?;
    Security::trusting(&authorities).with_context(|| format!("in {}", path.display()))
}

fn endpoints(target: &Target) -> Result<Vec<String>> {
    let named = target.named_endpoints();
    if named.is_empty() {
        members::endpoints_in(&target.data_dir)
    } else {
        Ok(named)
    }
}

impl From<Freshness> for Consistency {
    fn from(freshness: Freshness) -> Self {
        match freshness {
            Freshness::Linearizable => Self::Linearizable,
            Freshness::PerGroup => Self::PerGroup,
            Freshness::Lease => Self::Lease,
            Freshness::Follower => Self::Follower,
            Freshness::StaleOk => Self::StaleOk,
        }
    }
}

impl From<Range> for Bounds {
    fn from(Range { from, to }: Range) -> Self {
        let [from, to] = [from, to].map(|key| key.map(|key| key.into_encoded_bytes().into()));
        Self::new(from, to)
    }
}

const TIMEOUT: Duration = Duration::from_secs(10);
const LONG_TIMEOUT: Duration = Duration::from_secs(60);
/// Longer than a leader waits for a slow replica.
const COMPARISON_TIMEOUT: Duration = Duration::from_secs(10);
const ATTEMPT_TIMEOUT_MIN: Duration = Duration::from_millis(500);
