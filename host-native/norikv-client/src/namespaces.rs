//! Administers namespaces. Their keys are reachable only through etcd's API.

use hyper::Method;
use norikv_api::namespaces::{NamespaceChangeBody, NamespacesBody};
use serde::de::IgnoredAny;

use crate::{Client, Error};

impl Client {
    /// The namespaces of all groups that respond.
    ///
    /// # Errors
    /// See [`Error`]. It needs an admin token, and cluster version 6.
    pub async fn namespaces(&self) -> Result<NamespacesBody, Error> {
        self.admin(Method::GET, PATH, None::<&()>).await
    }

    /// Creates or drops a namespace.
    ///
    /// # Errors
    /// See [`Error`]; `precondition_failed` if a namespace to create exists, even if that is the effect of
    /// an attempt whose response was lost.
    pub async fn change_namespace(&self, change: &NamespaceChangeBody) -> Result<(), Error> {
        let changed = self.admin::<IgnoredAny>(Method::POST, PATH, Some(change));
        changed.await.map(drop)
    }
}

const PATH: &str = "/admin/namespaces";
