//! A cursor over the records that a cluster already holds, in key order.

use anyhow::Result;
use norikv_client::{Client, Item};

use crate::pacing::Pages;

pub(super) struct Existing {
    /// `None` after the last page, so that a restore does not read its own writes.
    scan: Option<Pages>,
    page: std::vec::IntoIter<Item>,
}

impl Existing {
    pub(super) fn of(client: &Client, prefix: &[u8]) -> Self {
        Self {
            scan: Some(Pages::new(client, prefix)),
            page: Vec::new().into_iter(),
        }
    }

    /// The next record.
    pub(super) async fn peek(&mut self) -> Result<Option<&Item>> {
        while self.page.as_slice().is_empty()
            && let Some(scan) = &mut self.scan
        {
            let page = scan.next().await?;
            if !page.more {
                self.scan = None;
            }
            self.page = page.items.into_iter();
        }
        Ok(self.page.as_slice().first())
    }

    /// Moves past `key`, and returns its record if there is one. Keys must ascend.
    pub(super) async fn find(&mut self, key: &[u8]) -> Result<Option<Item>> {
        while self.peek().await?.is_some_and(|item| item.key <= key) {
            if let Some(item) = self.page.next().filter(|item| item.key == key) {
                return Ok(Some(item));
            }
        }
        Ok(None)
    }
}
