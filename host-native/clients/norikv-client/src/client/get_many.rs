//! Gets of many keys in one request.

use bytes::Bytes;
use hyper::Method;
use norikv_api::{GetManyBody, ValuesBody};
use norikv_protocol::{Consistency, Item, StepAnswer};

use super::range_read::{RangeRead, consistency_word};
use super::{Call, Client, foreign};
use crate::Error;

impl Client {
    /// Reads up to 1,024 keys in one request, and returns one result for each. A linearizable read
    /// shows one point in time. At other levels, and below cluster version 7, each key is read by
    /// itself, so the results may show half of a transaction.
    ///
    /// # Errors
    /// See [`Error`]; `too_large` if the values have more than 1 MiB.
    pub async fn get_many(
        &self,
        keys: &[impl AsRef<[u8]>],
        consistency: Consistency,
    ) -> Result<Vec<Option<Item>>, Error> {
        let query = format!("consistency={}", consistency_word(consistency));
        self.send_get_many(copy(keys), &query, consistency).await
    }

    /// Like a linearizable [`get_many`](Self::get_many), but shows one point in time below cluster
    /// version 7 too.
    ///
    /// # Errors
    /// See [`get_many`](Self::get_many).
    pub async fn get_atomic(&self, keys: &[impl AsRef<[u8]>]) -> Result<Vec<Option<Item>>, Error> {
        self.send_get_many(copy(keys), "atomic=true", Consistency::Linearizable)
            .await
    }

    async fn send_get_many(
        &self,
        keys: Vec<Bytes>,
        query: &str,
        consistency: Consistency,
    ) -> Result<Vec<Option<Item>>, Error> {
        if keys.is_empty() {
            return Ok(Vec::new());
        }
        let body = serde_json::to_vec(&GetManyBody::of(&keys)).unwrap_or_default();
        let call = Call {
            method: Method::POST,
            body: body.into(),
            ..Call::get(format!("/get?{query}"))
        };
        let takes_snapshot = consistency == Consistency::Linearizable;
        let (endpoint, answer) = self
            .call(&RangeRead {
                call,
                takes_snapshot,
            })
            .await?;
        let answers = parse_values(&answer.body).map_err(|error| foreign(&endpoint, error))?;
        if answers.len() != keys.len() {
            let why = format!("{} results for {} keys", answers.len(), keys.len());
            return Err(foreign("a node", why));
        }
        let items = keys
            .into_iter()
            .zip(answers)
            .map(|(key, answer)| match answer {
                StepAnswer::Value {
                    value,
                    version,
                    expires_at,
                } => Some(Item {
                    key,
                    value,
                    version,
                    expires_at,
                }),
                StepAnswer::Absent | StepAnswer::Done => None,
            });
        Ok(items.collect())
    }
}

fn parse_values(body: &[u8]) -> Result<Vec<StepAnswer>, String> {
    let body: Result<ValuesBody, _> = serde_json::from_slice(body);
    body.map_err(|error| error.to_string())?.into_responses()
}

fn copy(keys: &[impl AsRef<[u8]>]) -> Vec<Bytes> {
    let keys = keys.iter().map(|key| Bytes::copy_from_slice(key.as_ref()));
    keys.collect()
}
