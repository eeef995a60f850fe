//! The JSON format of `norikv export`, which holds any bytes and expiry times.

use norikv_api::Text;
use serde::{Deserialize, Serialize};

use super::{Change, Record};

#[derive(Serialize, Deserialize)]
struct Line {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    key: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    key_b64: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    value: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    value_b64: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    expires_at_ms: Option<u64>,
}

pub(super) fn read(text: &[u8]) -> Result<Record, String> {
    let Change {
        key,
        value,
        expires_at_ms,
    } = Change::read(text)?;
    Ok(Record {
        key,
        value: value.ok_or("value: the field is missing")?,
        expires_at_ms,
    })
}

pub(super) fn write(record: &Record, out: &mut Vec<u8>) -> Result<(), String> {
    write_line(&record.key, Some(&record.value), record.expires_at_ms, out)
}

impl Change {
    /// Parses a line. A line without a value represents a removed key.
    ///
    /// # Errors
    /// A message that explains why the line is invalid.
    pub(crate) fn read(text: &[u8]) -> Result<Self, String> {
        let line: Line = serde_json::from_slice(text).map_err(|why| format!("not JSON: {why}"))?;
        let key = Text::bytes(line.key, line.key_b64).map_err(|why| {
            format!("key: {why} (is the key in another field? then name it with --key)")
        })?;
        let value = Text::optional("value", line.value, line.value_b64)?;
        Ok(Self {
            key,
            value,
            expires_at_ms: line.expires_at_ms,
        })
    }

    /// Appends its line and a line feed to `out`.
    ///
    /// # Errors
    /// When the change cannot be serialised. `out` is unchanged in that case.
    pub(crate) fn write(&self, out: &mut Vec<u8>) -> Result<(), String> {
        write_line(&self.key, self.value.as_deref(), self.expires_at_ms, out)
    }
}

fn write_line(
    key: &[u8],
    value: Option<&[u8]>,
    expires_at_ms: Option<u64>,
    out: &mut Vec<u8>,
) -> Result<(), String> {
    let (key, key_b64) = Text::of(key).into_fields();
    let (value, value_b64) = Text::fields(value);
    let line = Line {
        key,
        key_b64,
        value,
        value_b64,
        expires_at_ms,
    };
    serde_json::to_writer(&mut *out, &line).map_err(|why| why.to_string())?;
    out.push(b'\n');
    Ok(())
}
