//! Transactions in JSON.
//!
//! `{"compare":[{"key":"a","value":"1"}],"then":[{"op":"put","key":"a","value":"2"}],"else":[{"op":
//! "get","key":"a"}]}`

use norikv_protocol::{Check, Compare, Step, StepAnswer, Transaction};
use norikv_types::{Version, WallMs};
use serde::ser::SerializeStruct;
use serde::{Deserialize, Serialize, Serializer};

use crate::{Text, VersionBody};

/// A transaction. If all comparisons hold, it executes the steps in `then`. Otherwise it executes
/// the steps in `else`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TransactionBody {
    /// The comparisons.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub compare: Vec<CompareBody>,
    /// The steps to execute if all comparisons hold.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub then: Vec<StepBody>,
    /// The steps to execute if any comparison fails.
    #[serde(default, rename = "else", skip_serializing_if = "Vec::is_empty")]
    pub otherwise: Vec<StepBody>,
}

/// A comparison: exactly one of `exists`, `version` and `value` is present.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CompareBody {
    /// The key, if it is valid UTF-8.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The key in base64, if it is not valid UTF-8.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_b64: Option<String>,
    /// Whether the key must exist.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exists: Option<bool>,
    /// The version that the key must have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<VersionBody>,
    /// The value that the key must have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// The value that the key must have, in base64.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value_b64: Option<String>,
}

/// A step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StepBody {
    /// The operation.
    pub op: StepOp,
    /// The key, if it is valid UTF-8.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
    /// The key in base64, if it is not valid UTF-8.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key_b64: Option<String>,
    /// The value of a put, if it is valid UTF-8.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// The value of a put in base64, if it is not valid UTF-8.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value_b64: Option<String>,
    /// The time to live of a put, in milliseconds.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "crate::whole::some_number"
    )]
    pub ttl_ms: Option<u64>,
}

/// The operation of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StepOp {
    /// Stores a value.
    Put,
    /// Removes a key.
    Delete,
    /// Reads a key.
    Get,
}

/// The answer to a transaction.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TransactedBody {
    /// Whether every comparison held.
    pub succeeded: bool,
    /// The version shared by all writes of the transaction.
    pub version: VersionBody,
    /// One result for each step of the executed branch.
    pub results: Vec<ResultBody>,
}

/// The result of a step. All fields are absent for a put or a delete.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResultBody {
    /// Whether the key that was read exists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exists: Option<bool>,
    /// The value that was read, if it is valid UTF-8.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// The value that was read, in base64, if it is not valid UTF-8.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value_b64: Option<String>,
    /// The version of the value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<VersionBody>,
    /// The expiry time of the value, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at_ms: Option<u64>,
}

/// The answer to an increment: `{"value":8,"value_text":"8","version":{"term":3,"index":41}}`.
/// `value_text` is for JSON parsers that keep only 53 bits of a number, such as JavaScript and jq
/// 1.6.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
pub struct CountedBody {
    /// The number after the increment.
    pub value: i64,
    /// The version of the write.
    pub version: VersionBody,
}

impl Serialize for CountedBody {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut body = serializer.serialize_struct("CountedBody", 3)?;
        body.serialize_field("value", &self.value)?;
        body.serialize_field("value_text", &self.value.to_string())?;
        body.serialize_field("version", &self.version)?;
        body.end()
    }
}

impl TransactionBody {
    /// The body of a transaction.
    #[must_use]
    pub fn of(transaction: &Transaction) -> Self {
        let steps = |steps: &[Step]| steps.iter().map(StepBody::of).collect();
        Self {
            compare: transaction.compares.iter().map(CompareBody::of).collect(),
            then: steps(&transaction.then),
            otherwise: steps(&transaction.otherwise),
        }
    }

    /// Converts the body into a transaction.
    ///
    /// # Errors
    /// Returns an error message that identifies the invalid comparison or step.
    pub fn into_transaction(self) -> Result<Transaction, String> {
        let steps = |name: &str, steps: Vec<StepBody>| {
            let step = |(nth, step): (usize, StepBody)| {
                step.into_step()
                    .map_err(|why| format!("{name}[{nth}]: {why}"))
            };
            let steps = steps.into_iter().enumerate().map(step);
            steps.collect::<Result<Vec<_>, String>>()
        };
        let compare = |(nth, compare): (usize, CompareBody)| {
            compare
                .into_compare()
                .map_err(|why| format!("compare[{nth}]: {why}"))
        };
        Ok(Transaction {
            compares: (self.compare.into_iter().enumerate())
                .map(compare)
                .collect::<Result<_, _>>()?,
            then: steps("then", self.then)?,
            otherwise: steps("else", self.otherwise)?,
        })
    }
}

impl CompareBody {
    fn of(compare: &Compare) -> Self {
        let (key, key_b64) = Text::of(&compare.key).into_fields();
        let mut body = Self {
            key,
            key_b64,
            ..Self::default()
        };
        match &compare.check {
            Check::Exists => body.exists = Some(true),
            Check::Absent => body.exists = Some(false),
            Check::Version(version) => body.version = Some((*version).into()),
            Check::Value(value) => {
                (body.value, body.value_b64) = Text::of(value).into_fields();
            }
        }
        body
    }

    fn into_compare(self) -> Result<Compare, String> {
        let key = Text::required("key", self.key, self.key_b64)?;
        let value = Text::optional("value", self.value, self.value_b64)?;
        let check = match (self.exists, self.version, value) {
            (Some(true), None, None) => Check::Exists,
            (Some(false), None, None) => Check::Absent,
            (None, Some(version), None) => Check::Version(version.into()),
            (None, None, Some(value)) => Check::Value(value),
            _ => return Err("exactly one of exists, version and value is needed".to_owned()),
        };
        Ok(Compare { key, check })
    }
}

impl StepBody {
    fn of(step: &Step) -> Self {
        let (key, key_b64) = Text::of(step.key()).into_fields();
        let (value, value_b64) = Text::fields(step.value().map(AsRef::as_ref));
        let (op, ttl_ms) = match step {
            Step::Put { ttl_ms, .. } => (StepOp::Put, *ttl_ms),
            Step::Delete { .. } => (StepOp::Delete, None),
            Step::Get { .. } => (StepOp::Get, None),
        };
        Self {
            op,
            key,
            key_b64,
            value,
            value_b64,
            ttl_ms,
        }
    }

    pub(crate) fn into_step(self) -> Result<Step, String> {
        let key = Text::required("key", self.key, self.key_b64)?;
        if self.op == StepOp::Put {
            let value = Text::required("value", self.value, self.value_b64)?;
            let ttl_ms = self.ttl_ms;
            return Ok(Step::Put { key, value, ttl_ms });
        }
        if self.value.is_some() || self.value_b64.is_some() || self.ttl_ms.is_some() {
            return Err("only a put can have a value or a time to live".to_owned());
        }
        Ok(match self.op {
            StepOp::Delete => Step::Delete { key },
            StepOp::Get | StepOp::Put => Step::Get { key },
        })
    }
}

impl ResultBody {
    /// The body of a step's answer.
    #[must_use]
    pub fn of(answer: &StepAnswer) -> Self {
        match answer {
            StepAnswer::Done => Self::default(),
            StepAnswer::Absent => Self {
                exists: Some(false),
                ..Self::default()
            },
            StepAnswer::Value {
                value,
                version,
                expires_at,
            } => {
                let (value, value_b64) = Text::of(value).into_fields();
                Self {
                    exists: Some(true),
                    value,
                    value_b64,
                    version: Some((*version).into()),
                    expires_at_ms: expires_at.map(|at| at.0),
                }
            }
        }
    }

    /// Converts the body into an answer.
    ///
    /// # Errors
    /// Returns an error message if a field is missing or malformed.
    pub fn into_answer(self) -> Result<StepAnswer, String> {
        Ok(match self.exists {
            None => StepAnswer::Done,
            Some(false) => StepAnswer::Absent,
            Some(true) => StepAnswer::Value {
                value: Text::required("value", self.value, self.value_b64)?,
                version: self
                    .version
                    .map(Version::from)
                    .ok_or("a value without a version")?,
                expires_at: self.expires_at_ms.map(WallMs),
            },
        })
    }
}

#[cfg(test)]
mod tests;
