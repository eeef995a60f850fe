//! Reads the keys of a namespace at one revision.

use norikv_api::namespaces::{KeyValueBody, KeysQuery, Name};
use norikv_client::{Client, Error};
use norikv_protocol::namespace::key_after;

use super::Digest;

pub(crate) struct Pages<'a> {
    client: &'a Client,
    name: &'a Name,
    /// `None` after the last page.
    next: Option<KeysQuery>,
}

impl<'a> Pages<'a> {
    pub(crate) const fn new(client: &'a Client, name: &'a Name, query: KeysQuery) -> Self {
        Self {
            client,
            name,
            next: Some(query),
        }
    }

    /// The next keys, ascending; `None` after the last.
    pub(crate) async fn next(&mut self) -> Result<Option<Vec<KeyValueBody>>, Error> {
        let Some(mut query) = self.next.take() else {
            return Ok(None);
        };
        let page = self.client.namespace_keys(self.name, &query).await?;
        if let Some(last) = page.items.last().filter(|_| page.more) {
            query.from = Some(key_after(&last.key));
            self.next = Some(query);
        }
        Ok(Some(page.items))
    }

    pub(crate) async fn digest(mut self) -> Result<Digest, Error> {
        let mut digest = Digest::default();
        while let Some(items) = self.next().await? {
            items.iter().for_each(|item| digest.add(item));
        }
        Ok(digest)
    }
}
