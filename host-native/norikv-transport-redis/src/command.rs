//! Parses the words of a request into a command.

mod arguments;
mod table;

use bytes::Bytes;
use norikv_placement::shard_of;
use norikv_types::ShardId;

use crate::operation::{Expiry, Operation, Remaining, Set, SetAnswer};
use crate::reply::Reply;
use arguments::{expire_condition, integer, page, parse_expiry, positive_expiry, set, syntax};
pub(crate) use table::{COMMANDS, Spec};

/// A parsed client command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Command {
    Data(Data),
    Scan(Page),
    /// The keys that match a pattern.
    Keys(Bytes),
    CountKeys,
    Ping(Option<Bytes>),
    Echo(Bytes),
    Select(Bytes),
    Auth(Bytes),
    Hello(Vec<Bytes>),
    Multi,
    Exec,
    Discard,
    Watch(Vec<Bytes>),
    Unwatch,
    Info,
    Config(Vec<Bytes>),
    Commands(Vec<Bytes>),
    Client(Vec<Bytes>),
    Reset,
    Quit,
}

/// The operations of one command, each on one key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Data {
    pub(crate) parts: Vec<(Bytes, Operation)>,
    pub(crate) answer: Aggregate,
}

/// How the replies of a command's operations are combined into one reply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Aggregate {
    /// There is only one reply.
    One,
    /// An array of all replies.
    Each,
    /// The sum of the replies.
    Sum,
    /// `OK`.
    Done,
}

/// The arguments of `SCAN`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Page {
    pub(crate) cursor: u64,
    pub(crate) pattern: Bytes,
    pub(crate) count: u32,
    /// False if the `TYPE` option names a type other than `string`. All values are strings, so no
    /// key matches in that case.
    pub(crate) strings: bool,
}

impl Command {
    /// Parses the words of a request.
    ///
    /// # Errors
    /// Returns the error reply for an invalid request.
    pub(crate) fn parse(words: &[Bytes]) -> Result<Self, Reply> {
        let (name, rest) = words.split_first().ok_or_else(syntax)?;
        let Some(spec) = COMMANDS.iter().find(|spec| spec.is_named(name)) else {
            return Err(unknown(name, rest));
        };
        if !spec.takes(words.len()) {
            let name = spec.name;
            let why = format!("wrong number of arguments for '{name}' command");
            return Err(Reply::error(why));
        }
        let all = || rest.to_vec();
        let [first, second, third] = [0, 1, 2].map(|at| rest.get(at).cloned().unwrap_or_default());
        let more = rest.get(1..).unwrap_or_default();
        let one = |operation| Ok(Self::Data(Data::one(first.clone(), operation)));
        let each =
            |operation: Operation, answer| Ok(Self::Data(Data::each(rest, &operation, answer)));
        let remaining = |seconds, absolute| Operation::Remaining(Remaining { seconds, absolute });
        let stored = |value, expiry, exists, answer| {
            Operation::Set(Set {
                value,
                expiry: Some(expiry),
                exists,
                answer,
            })
        };
        let (word, number) = (SetAnswer::Word, SetAnswer::Number);
        let expire = |unit: &[u8]| -> Result<Operation, Reply> {
            let expiry = parse_expiry(spec.name, unit, &second)?;
            let condition = expire_condition(rest.get(2..).unwrap_or_default())?;
            Ok(Operation::Expire { expiry, condition })
        };
        match spec.name {
            "get" => one(Operation::Get),
            "set" => one(Operation::Set(set(
                second,
                rest.get(2..).unwrap_or_default(),
            )?)),
            "setnx" => one(stored(second, Expiry::Never, Some(false), number)),
            "setex" => one(stored(
                third,
                positive_expiry(spec.name, b"ex", &second)?,
                None,
                word,
            )),
            "psetex" => one(stored(
                third,
                positive_expiry(spec.name, b"px", &second)?,
                None,
                word,
            )),
            "getset" => one(stored(second, Expiry::Never, None, SetAnswer::Before)),
            "getdel" => one(Operation::GetAndDelete),
            "getex" => one(match more {
                [] => Operation::Get,
                [option] if option.eq_ignore_ascii_case(b"persist") => {
                    Operation::GetAndExpire(Expiry::Never)
                }
                [unit, time] => Operation::GetAndExpire(positive_expiry(spec.name, unit, time)?),
                _ => return Err(syntax()),
            }),
            "mget" => each(Operation::Get, Aggregate::Each),
            "mset" => Data::pairs(rest).map(Self::Data),
            "del" | "unlink" => each(Operation::Delete, Aggregate::Sum),
            "exists" | "touch" => each(Operation::Exists, Aggregate::Sum),
            "strlen" => one(Operation::Length),
            "type" => one(Operation::Type),
            "append" => one(Operation::Append(second)),
            "incr" => one(Operation::Add(1)),
            "decr" => one(Operation::Add(-1)),
            "incrby" => one(Operation::Add(integer(&second)?)),
            "decrby" => match integer(&second)?.checked_neg() {
                Some(by) => one(Operation::Add(by)),
                None => Err(Reply::error("decrement would overflow")),
            },
            "expire" => one(expire(b"ex")?),
            "pexpire" => one(expire(b"px")?),
            "expireat" => one(expire(b"exat")?),
            "pexpireat" => one(expire(b"pxat")?),
            "ttl" => one(remaining(true, false)),
            "pttl" => one(remaining(false, false)),
            "expiretime" => one(remaining(true, true)),
            "pexpiretime" => one(remaining(false, true)),
            "persist" => one(Operation::Persist),
            "scan" => page(&first, more).map(Self::Scan),
            "keys" => Ok(Self::Keys(first)),
            "dbsize" => Ok(Self::CountKeys),
            "ping" => Ok(Self::Ping(rest.first().cloned())),
            "echo" => Ok(Self::Echo(first)),
            "select" => Ok(Self::Select(first)),
            // The user name is ignored: the token identifies the client.
            "auth" if rest.len() < 3 => Ok(Self::Auth(rest.last().cloned().unwrap_or_default())),
            "auth" => Err(syntax()),
            "hello" => Ok(Self::Hello(all())),
            "multi" => Ok(Self::Multi),
            "exec" => Ok(Self::Exec),
            "discard" => Ok(Self::Discard),
            "watch" => Ok(Self::Watch(all())),
            "unwatch" => Ok(Self::Unwatch),
            "info" => Ok(Self::Info),
            "config" => Ok(Self::Config(all())),
            "command" => Ok(Self::Commands(all())),
            "client" => Ok(Self::Client(all())),
            "reset" => Ok(Self::Reset),
            "quit" => Ok(Self::Quit),
            _ => Err(unknown(name, rest)),
        }
    }
}

impl Data {
    const fn new(parts: Vec<(Bytes, Operation)>, answer: Aggregate) -> Self {
        Self { parts, answer }
    }

    fn one(key: Bytes, operation: Operation) -> Self {
        Self::new(vec![(key, operation)], Aggregate::One)
    }

    fn each(keys: &[Bytes], operation: &Operation, answer: Aggregate) -> Self {
        let parts = keys.iter().map(|key| (key.clone(), operation.clone()));
        Self::new(parts.collect(), answer)
    }

    /// Parses the key-value pairs of `MSET`. If a key occurs more than once, its last value wins.
    fn pairs(words: &[Bytes]) -> Result<Self, Reply> {
        let (pairs, []) = words.as_chunks::<2>() else {
            return Err(Reply::error("wrong number of arguments for 'mset' command"));
        };
        let values: std::collections::BTreeMap<_, _> =
            pairs.iter().map(|[key, value]| (key, value)).collect();
        let parts = values.into_iter().map(|(key, value)| {
            let set = Set {
                value: value.clone(),
                expiry: Some(Expiry::Never),
                exists: None,
                answer: SetAnswer::Word,
            };
            (key.clone(), Operation::Set(set))
        });
        Ok(Self::new(parts.collect(), Aggregate::Done))
    }

    /// The total size of the command's keys and values, in bytes.
    pub(crate) fn size(&self) -> usize {
        let sizes = self.parts.iter().map(|(key, operation)| {
            let value = match operation {
                Operation::Set(set) => set.value.len(),
                Operation::Append(more) => more.len(),
                _ => 0,
            };
            key.len() + value
        });
        sizes.sum()
    }

    /// The shard of the key, if there is only one key.
    pub(crate) fn shard(&self) -> Option<ShardId> {
        match &self.parts[..] {
            [(key, _)] => Some(shard_of(key)),
            _ => None,
        }
    }

    /// Combines `replies`, one for each part, into one answer.
    pub(crate) fn answer(&self, mut replies: Vec<Reply>) -> Reply {
        // If a part fails, its error is the whole answer.
        let failed = replies
            .iter()
            .position(|reply| matches!(reply, Reply::Error(_)));
        match (self.answer, failed) {
            (Aggregate::Each, None) => Reply::Array(replies),
            (Aggregate::One, _) => replies.pop().unwrap_or(Reply::Null),
            (_, Some(failed)) => replies.swap_remove(failed),
            (Aggregate::Done, None) => Reply::OK,
            (Aggregate::Sum, None) => {
                let numbers = replies.iter().map(|reply| match reply {
                    Reply::Integer(number) => *number,
                    _ => 0,
                });
                Reply::Integer(numbers.sum())
            }
        }
    }
}

/// Builds the error for an unknown command. It starts with Redis's own wording, which clients
/// recognise, and adds a hint on how to list the commands.
fn unknown(name: &[u8], rest: &[Bytes]) -> Reply {
    let shown = |text: &[u8]| {
        text.get(..text.len().min(QUOTED_BYTES_MAX))
            .unwrap_or_default()
            .escape_ascii()
            .to_string()
    };
    let arguments: Vec<_> = rest
        .iter()
        .take(3)
        .map(|word| format!("'{}'", shown(word)))
        .collect();
    Reply::error(format_args!(
        "unknown command '{}', with args beginning with: {}; COMMAND LIST lists the supported commands",
        shown(name),
        arguments.join(" ")
    ))
}

/// The maximum number of bytes of a word that an error message quotes.
const QUOTED_BYTES_MAX: usize = 64;
