//! The state of one connection. Runs its commands in order.

mod order;

use core::iter::Peekable;
use core::time::Duration;
use std::sync::Arc;

use bytes::Bytes;
use norikv_api::BearerToken;
use norikv_frontend::{
    Budget, Caller, ClientConnection, ClientProtocol, Guarded, RequestKind, ServiceHandle,
    accepts_plaintext,
};
use norikv_protocol::{Admin, Call, Failure};
use norikv_types::{ErrorKind, GroupId};
use tokio::time::Instant;

pub(crate) use self::order::Order;
use crate::command::{Command, Constant, Eval};
use crate::data::Data;
use crate::info::{self, Counters};
use crate::pipeline::Run;
use crate::reply::{Protocol, Reply};
use crate::script::Scripts;
use crate::transaction::{self, Queue, Queued, Watched};
use crate::{about, database, scan};

/// What the connections of one port share.
#[derive(Debug, Default)]
pub(crate) struct Shared {
    pub(crate) counters: Counters,
    /// `None` while scripts are turned off.
    scripts: Option<Scripts>,
}

impl Shared {
    pub(crate) fn new(offers_scripts: bool) -> Arc<Self> {
        Arc::new(Self {
            counters: Counters::default(),
            scripts: offers_scripts.then(Scripts::default),
        })
    }

    fn scripts(&self) -> Result<&Scripts, Reply> {
        let message = "scripts are turned off; set `redis_scripts = true` in norikv.toml, and restart the node";
        self.scripts.as_ref().ok_or_else(|| Reply::error(message))
    }
}

/// One client's connection.
pub(crate) struct Session {
    service: ServiceHandle,
    /// The node, restricted to what this client is authorised to do.
    node: Guarded,
    groups: u32,
    shared: Arc<Shared>,
    /// Whether `FLUSHDB` and `FLUSHALL` are turned on.
    offers_flush: bool,
    /// Limits the connections of clients that are not authorised.
    connection: Option<Arc<ClientConnection>>,
    /// Whether the client connected without TLS although the node offers TLS.
    is_plaintext: bool,
    id: i64,
    name: Bytes,
    protocol: Protocol,
    watched: Watched,
    /// The open transaction: the commands since `MULTI`.
    queue: Option<Queue>,
    /// The commands on keys that are in progress.
    run: Run,
    pub(crate) order: Order,
}

impl Session {
    pub(crate) fn new(service: ServiceHandle, groups: u32, is_plaintext: bool, id: i64) -> Self {
        Self {
            node: Guarded::new(service.clone(), Caller::Anybody).retrying_overload(),
            service,
            groups,
            shared: Arc::default(),
            offers_flush: false,
            connection: None,
            is_plaintext,
            id,
            name: Bytes::new(),
            protocol: Protocol::default(),
            watched: Watched::new(),
            queue: None,
            run: Run::default(),
            order: Order::default(),
        }
    }

    /// Attaches `connection`, which enforces the limit on unauthorised clients.
    pub(crate) fn visited_by(self, connection: Arc<ClientConnection>) -> Self {
        Self {
            node: self.node.visited_by(Some(&connection)),
            connection: Some(connection),
            ..self
        }
    }

    pub(crate) fn sharing(self, shared: &Arc<Shared>) -> Self {
        Self {
            shared: Arc::clone(shared),
            ..self
        }
    }

    pub(crate) fn with_flush(self, offers_flush: bool) -> Self {
        Self {
            offers_flush,
            ..self
        }
    }

    /// Whether the client may send commands now.
    pub(crate) fn is_admitted(&self) -> bool {
        !self.lacks_tls() && self.node.check().is_ok()
    }

    /// Whether [`serve`](Self::serve) has taken commands that it has not replied to yet.
    pub(crate) fn has_unfinished_commands(&self) -> bool {
        !self.run.is_empty()
    }

    /// The memory of the requests that the session keeps.
    pub(crate) fn size(&self) -> usize {
        let queued = self.queue.as_ref().map_or(0, Queue::size);
        let watched: usize = self.watched.keys().map(Bytes::len).sum();
        queued + watched + self.name.len()
    }

    pub(crate) fn encoded(&self, reply: &Reply) -> Vec<u8> {
        let mut out = Vec::new();
        self.encode(reply, &mut out);
        out
    }

    fn encode(&self, reply: &Reply, out: &mut Vec<u8>) {
        out.reserve(reply.size());
        reply.encode(self.protocol, out);
    }

    fn respond(&mut self, kind: RequestKind, reply: &Reply, out: &mut Vec<u8>) {
        self.order.note_reply(reply);
        self.node
            .count_response(ClientProtocol::Redis, kind, reply.error_kind());
        self.shared.counters.count_command();
        self.encode(reply, out);
    }

    /// A transaction counts once, at `EXEC`.
    fn kind_of(&self, command: Option<&Command>) -> RequestKind {
        match command {
            Some(Command::Exec | Command::Flush) => RequestKind::Write,
            Some(Command::Data(data)) if self.queue.is_none() => kind_of_data(data),
            Some(Command::Eval(eval)) if self.queue.is_none() && eval.is_read_only => {
                RequestKind::Read
            }
            Some(Command::Eval(_)) if self.queue.is_none() => RequestKind::Write,
            Some(Command::Scan(_) | Command::Keys(_) | Command::CountKeys) => RequestKind::Read,
            _ => RequestKind::Other,
        }
    }

    /// Runs `commands` in order and appends their responses to `out`, until `out` is worth sending.
    /// Returns whether the connection ends: the client has sent `QUIT`, needs one with TLS, or is above the limit.
    pub(crate) async fn serve(
        &mut self,
        commands: &mut Peekable<impl Iterator<Item = Result<Command, Reply>>>,
        out: &mut Vec<u8>,
    ) -> bool {
        let send_at = Instant::now() + SEND_DELAY;
        while out.is_empty() || out.len() < SEND_BYTES && Instant::now() < send_at {
            if self.has_unfinished_commands() {
                self.advance_run(out).await;
                continue;
            }
            let Some(command) = commands.next() else {
                break;
            };
            let is_last = matches!(command, Ok(Command::Quit)) || self.lacks_tls();
            let kind = self.kind_of(command.as_ref().ok());
            let admitted = match command {
                Ok(command) => self.admit(command).await,
                Err(rejection) => Err(rejection),
            };
            let reply = match admitted {
                Err(rejection) => self.reject(rejection),
                Ok(command) if self.queue.is_some() => self.enqueue(command).await,
                Ok(Command::Data(first)) => {
                    self.run = Run::gather(&self.node, first, commands);
                    continue;
                }
                Ok(command) => self.dispatch(command).await.unwrap_or_else(|error| error),
            };
            if (self.connection.as_deref()).is_some_and(ClientConnection::reject_if_excess) {
                let full = "ERR max number of clients reached".to_owned();
                self.respond(kind, &Reply::Error(ErrorKind::Overloaded, full), out);
                return true;
            }
            self.respond(kind, &reply, out);
            if is_last {
                return true;
            }
        }
        false
    }

    async fn advance_run(&mut self, out: &mut Vec<u8>) {
        match self.order.admit() {
            Ok(()) => self.run.advance(&self.node, self.groups).await,
            Err(rejection) => self.run.reject(&rejection),
        }
        while let Some((data, reply)) = self.run.pop_replied() {
            self.respond(kind_of_data(&data), &reply, out);
        }
    }

    fn lacks_tls(&self) -> bool {
        self.is_plaintext && !accepts_plaintext(&self.service.access())
    }

    /// Returns `command`, unless the client must first use TLS, authenticate or reconnect.
    async fn admit(&mut self, command: Command) -> Result<Command, Reply> {
        if self.lacks_tls() {
            let reason = "DENIED this cluster accepts requests only over TLS; connect with rediss:// or \
                       `redis-cli --tls --cacert FILE`, and trust the cluster's CA";
            self.node
                .log_rejection(&Failure::rejected(ErrorKind::Forbidden, reason));
            return Err(Reply::Error(ErrorKind::Forbidden, reason.to_owned()));
        }
        match command {
            Command::Auth(_) | Command::Hello(_) | Command::Reset | Command::Quit => {}
            // The access rules may arrive at any moment. If a node without them rejected `MULTI`,
            // the commands pipelined after it could run outside a transaction.
            Command::Multi | Command::Exec | Command::Discard => {
                match self.node.check_throttled().await {
                    Err(failure) if failure.kind == ErrorKind::NoLeader => {}
                    checked => checked?,
                }
            }
            _ => self.node.check_throttled().await?,
        }
        if let Command::Data(_)
        | Command::Eval(_)
        | Command::Flush
        | Command::Scan(_)
        | Command::Keys(_)
        | Command::CountKeys = command
        {
            self.order.admit()?;
        }
        Ok(command)
    }

    /// Marks the open transaction, if any, as failed and returns `rejection`.
    fn reject(&mut self, rejection: Reply) -> Reply {
        if let Some(queue) = &mut self.queue {
            queue.is_rejected = true;
        }
        rejection
    }

    /// Handles a command between `MULTI` and `EXEC`.
    async fn enqueue(&mut self, command: Command) -> Reply {
        match command {
            Command::Data(data) => self.push(Queued::Data(data)),
            Command::Time => self.push(Queued::Time),
            Command::Eval(eval) => match self.resolve(eval).await {
                Ok(script) => self.push(script),
                Err(rejection) => self.reject(rejection),
            },
            Command::Constant(_) | Command::Script(_) => match self.dispatch(command).await {
                Ok(reply) => self.push(Queued::Constant(reply)),
                // Otherwise the other commands would commit without a script that was not loaded.
                Err(rejection) => self.reject(rejection),
            },
            // It would run after `EXEC` has checked the watched keys, so it has no effect.
            Command::Unwatch => self.push(Queued::Constant(Reply::OK)),
            Command::Exec => {
                let queue = self.queue.take().unwrap_or_default();
                let watched = core::mem::take(&mut self.watched);
                if queue.is_rejected {
                    let reason = "EXECABORT Transaction discarded because of previous errors.";
                    return Reply::Error(ErrorKind::Invalid, reason.to_owned());
                }
                // A transaction counts against the rate limit once, at `EXEC`. If `MULTI` were
                // rejected instead, the commands pipelined after it would run outside a
                // transaction.
                match self.node.count_request() {
                    Ok(()) => {
                        queue
                            .execute(&self.node, self.shared.scripts.as_ref(), watched)
                            .await
                    }
                    Err(failure) => failure.into(),
                }
            }
            Command::Discard => {
                self.queue = None;
                self.watched.clear();
                Reply::OK
            }
            Command::Multi => Reply::error("MULTI calls can not be nested"),
            Command::Watch(_) => Reply::error("WATCH inside MULTI is not allowed"),
            Command::Reset | Command::Quit => {
                let done = self.dispatch(command).await;
                done.unwrap_or_else(|error| error)
            }
            _ => {
                let reason = "this command is not allowed in a transaction; send it before MULTI";
                self.reject(Reply::error(reason))
            }
        }
    }

    fn push(&mut self, command: Queued) -> Reply {
        self.queue.get_or_insert_default().push(command)
    }

    async fn resolve(&self, eval: Eval) -> Result<Queued, Reply> {
        self.shared.scripts()?.resolve(&self.node, eval).await
    }

    async fn eval(&self, eval: Eval) -> Result<Reply, Reply> {
        let script = match self.resolve(eval).await? {
            Queued::Constant(error) => return Err(error),
            script => script,
        };
        let replies = self
            .shared
            .scripts()?
            .execute(&self.node, vec![script], &Watched::new())
            .await?;
        Ok(replies
            .and_then(|mut replies| replies.pop())
            .expect("no key is watched"))
    }

    /// Runs a command that is not queued for a transaction.
    async fn dispatch(&mut self, command: Command) -> Result<Reply, Reply> {
        if let Command::Scan(_)
        | Command::Keys(_)
        | Command::CountKeys
        | Command::Flush
        | Command::Eval(_)
        | Command::Script(_)
        | Command::Watch(_) = command
        {
            self.node.count_request()?;
        }
        Ok(match command {
            Command::Data(_) => unreachable!("a command on keys is queued, or joins a run"),
            Command::Scan(page) => {
                scan::page(&self.node, self.groups, &page, self.budget()).await?
            }
            Command::Keys(pattern) => scan::keys(&self.node, &pattern, self.budget()).await?,
            Command::CountKeys => database::count(&self.node).await?,
            Command::Flush => self.flush().await?,
            Command::Time => about::time(self.node.cluster_time()),
            Command::Eval(eval) => self.eval(eval).await?,
            Command::Script(command) => self.shared.scripts()?.manage(&self.node, command).await?,
            Command::Constant(Constant::Info(sections)) => {
                info::reply(&sections, &self.shared.counters, self.node.statistics())
            }
            Command::Constant(command) => about::respond(command),
            Command::Auth(token) => {
                self.authenticate(&token).await?;
                Reply::OK
            }
            Command::Hello(words) => self.hello(&words).await?,
            Command::Multi => {
                self.queue = Some(Queue::default());
                Reply::OK
            }
            Command::Exec => Reply::error("EXEC without MULTI"),
            Command::Discard => Reply::error("DISCARD without MULTI"),
            Command::Watch(keys) => {
                transaction::watch(&self.node, self.groups, &mut self.watched, keys).await?
            }
            Command::Unwatch => {
                self.watched.clear();
                Reply::OK
            }
            Command::Client(words) => self.client(&words)?,
            Command::Reset => {
                let service = self.service.clone();
                let mut fresh = Self::new(service, self.groups, self.is_plaintext, self.id)
                    .sharing(&self.shared)
                    .with_flush(self.offers_flush);
                fresh.order = self.order;
                *self = match self.connection.take() {
                    Some(connection) => fresh.visited_by(connection),
                    None => fresh,
                };
                Reply::Simple("RESET")
            }
            Command::Quit => Reply::OK,
        })
    }

    fn budget(&self) -> Option<&Budget> {
        self.connection.as_deref().map(ClientConnection::budget)
    }

    async fn flush(&self) -> Result<Reply, Reply> {
        if !self.offers_flush {
            return Err(Reply::error(
                "FLUSHDB and FLUSHALL would erase the keys of every application, and are turned off; \
                 set `redis_flush = true` in norikv.toml, or run `norikv dev --redis-flush`",
            ));
        }
        // It takes the rights of an administrator's call.
        self.node
            .authorize(&Call::Admin(Admin::Flush { group: GroupId(0) }))?;
        database::flush(&self.node).await
    }

    /// Authenticates the client by `token` for all later commands.
    async fn authenticate(&mut self, token: &[u8]) -> Result<(), Reply> {
        let token = core::str::from_utf8(token).ok();
        let token = token.and_then(|token| BearerToken::parse(token).ok());
        let caller = token.map_or(Caller::Unreadable, Caller::Bearer);
        let node = Guarded::new(self.service.clone(), caller).retrying_overload();
        let node = node.visited_by(self.connection.as_ref());
        match node.check_throttled().await.map_err(Reply::from) {
            Ok(()) => {
                self.node = node;
                Ok(())
            }
            Err(Reply::Error(ErrorKind::Unauthenticated, _)) => {
                let error = "WRONGPASS invalid, expired or revoked token; \
                           create one with `norikv token create`";
                Err(Reply::Error(ErrorKind::Unauthenticated, error.to_owned()))
            }
            Err(error) => Err(error),
        }
    }

    /// `HELLO [version [AUTH name token] [SETNAME name]]`.
    async fn hello(&mut self, words: &[Bytes]) -> Result<Reply, Reply> {
        let (version, mut options) = words.split_first().unzip();
        let protocol = match version.map(|version| &version[..]) {
            None => self.protocol,
            Some(b"2") => Protocol::Resp2,
            Some(b"3") => Protocol::Resp3,
            Some(_) => {
                return Err(Reply::Error(
                    ErrorKind::Invalid,
                    "NOPROTO unsupported protocol version".to_owned(),
                ));
            }
        };
        let mut own_name = None;
        while let Some([option, value, rest @ ..]) = options {
            options = match (&option.to_ascii_lowercase()[..], rest) {
                (b"auth", [token, rest @ ..]) => {
                    self.authenticate(token).await?;
                    Some(rest)
                }
                (b"setname", rest) => {
                    own_name = Some(value);
                    Some(rest)
                }
                _ => break,
            };
        }
        if options.is_some_and(|rest| !rest.is_empty()) {
            return Err(Reply::error("syntax error in HELLO"));
        }
        self.node.check_throttled().await?;
        if let Some(name) = own_name {
            self.name = name.clone();
        }
        self.protocol = protocol;
        Ok(about::hello(self.id, protocol))
    }

    fn client(&mut self, words: &[Bytes]) -> Result<Reply, Reply> {
        let (what, rest) = words.split_first().ok_or(Reply::Null)?;
        Ok(match (&what.to_ascii_lowercase()[..], rest) {
            (b"id", []) => Reply::Integer(self.id),
            (b"getname", []) if self.name.is_empty() => Reply::Null,
            (b"getname", []) => Reply::Bulk(self.name.clone()),
            (b"setname", [name]) => {
                self.name = name.clone();
                Reply::OK
            }
            // Accepted without effect.
            (b"setinfo", [_, _]) | (b"no-evict" | b"no-touch", [_]) => Reply::OK,
            _ => {
                let what = what.escape_ascii();
                return Err(Reply::error(format_args!(
                    "unknown subcommand '{what}' of CLIENT"
                )));
            }
        })
    }
}

fn kind_of_data(data: &Data) -> RequestKind {
    if data.txn.writes() {
        RequestKind::Write
    } else {
        RequestKind::Read
    }
}

/// The size from which answers are sent before the next command runs.
const SEND_BYTES: usize = 64 << 10;
/// The same for their age, so that a client does not time out on a pipeline of slow commands.
const SEND_DELAY: Duration = Duration::from_millis(50);

#[cfg(test)]
mod tests;
