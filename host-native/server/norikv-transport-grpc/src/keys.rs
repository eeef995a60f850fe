//! The service `Keys`.

use futures::stream::BoxStream;
use norikv_frontend::{Deletion, RangeWalk, keys};
use tonic::metadata::MetadataMap;
use tonic::{Request, Response, Status};

use crate::errors::{invalid, status};
use crate::routes::GrpcService;
use crate::v1::keys_server::Keys;
use crate::v1::{
    CountRequest, CountResponse, DeleteRangeRequest, DeleteRangeResponse, DeleteRequest, KeyRange,
    ListRequest, RemoveResponse, ScanResponse, SetExpiryRequest, SetExpiryResponse,
    WatchKeysRequest, WatchKeysResponse,
};
use crate::{deadline, requests};

#[tonic::async_trait]
impl Keys for GrpcService {
    type WatchStream = BoxStream<'static, Result<WatchKeysResponse, Status>>;

    async fn list(&self, request: Request<ListRequest>) -> Result<Response<ScanResponse>, Status> {
        self.unary(request).await
    }

    async fn count(
        &self,
        request: Request<CountRequest>,
    ) -> Result<Response<CountResponse>, Status> {
        let (metadata, extensions, request) = request.into_parts();
        let consistency = requests::consistency(&request.consistency).map_err(invalid)?;
        let walk = walk(
            request.range,
            request.in_steps,
            request.continuation,
            &metadata,
        )?
        .strict(request.one_snapshot);
        let progress = walk.count(&self.node(&extensions), consistency).await;
        let progress = progress.map_err(|failure| status(&failure))?;
        let mut response = CountResponse::default();
        response.count = progress.keys;
        response.snapshot = progress.continuity.word().to_owned();
        response.continuation = progress.continuation.unwrap_or_default();
        Ok(Response::new(response))
    }

    async fn delete_range(
        &self,
        request: Request<DeleteRangeRequest>,
    ) -> Result<Response<DeleteRangeResponse>, Status> {
        let (metadata, extensions, request) = request.into_parts();
        let deletion = Deletion {
            all: request.all,
            dry_run: request.dry_run,
            prepare: request.prepare,
            idempotency: requests::idempotency(
                &request.idempotency_key,
                request.idempotency_key_age_ms,
            ),
        };
        let range = request.range.unwrap_or_default();
        if !deletion.all && !deletion.dry_run {
            requests::check_deletion(&range).map_err(invalid)?;
        }
        let walk = walk(
            Some(range),
            request.prepare,
            request.continuation,
            &metadata,
        )?
        .strict(request.one_snapshot);
        let progress = walk.delete(&self.node(&extensions), deletion).await;
        let progress = progress.map_err(|failure| status(&failure))?;
        let mut response = DeleteRangeResponse::default();
        response.deleted = progress.keys;
        response.exact = progress.exact;
        if request.dry_run {
            response.snapshot = progress.continuity.word().to_owned();
        }
        response.continuation = progress.continuation.unwrap_or_default();
        Ok(Response::new(response))
    }

    async fn remove(
        &self,
        request: Request<DeleteRequest>,
    ) -> Result<Response<RemoveResponse>, Status> {
        let (metadata, extensions, request) = request.into_parts();
        let (node, timeout) = (self.node(&extensions), deadline::of(&metadata));
        let delete = requests::delete(request).map_err(invalid)?;
        let removed = keys::remove(&node, delete, timeout).await;
        let (version, existed) = removed.map_err(|failure| status(&failure))?;
        let mut response = RemoveResponse::default();
        response.existed = existed;
        response.version = Some(version.into());
        Ok(Response::new(response))
    }

    async fn set_expiry(
        &self,
        request: Request<SetExpiryRequest>,
    ) -> Result<Response<SetExpiryResponse>, Status> {
        let (metadata, extensions, request) = request.into_parts();
        let (node, timeout) = (self.node(&extensions), deadline::of(&metadata));
        let expiry = requests::new_expiry(&request).map_err(invalid)?;
        let if_match = request.if_match.map(requests::version).transpose();
        let if_match = if_match.map_err(invalid)?;
        let idempotency =
            requests::idempotency(&request.idempotency_key, request.idempotency_key_age_ms);
        let set = keys::set_expiry(&node, request.key, expiry, if_match, idempotency, timeout);
        let version = set.await.map_err(|failure| status(&failure))?;
        let mut response = SetExpiryResponse::default();
        response.found = version.is_some();
        response.version = version.map(Into::into);
        Ok(Response::new(response))
    }

    async fn watch(
        &self,
        request: Request<WatchKeysRequest>,
    ) -> Result<Response<Self::WatchStream>, Status> {
        let (_metadata, extensions, request) = request.into_parts();
        self.begin_watch(
            &extensions,
            &request.prefix,
            &request.cursor,
            request.expiries.unwrap_or(true),
        )
        .await
    }
}

/// A deadline does not ask for steps, since most clients set one for every call. They cancel the
/// call when it passes, which ends the walk.
fn walk(
    range: Option<KeyRange>,
    asks_for_steps: bool,
    continuation: String,
    metadata: &MetadataMap,
) -> Result<RangeWalk, Status> {
    let range = requests::range(range).map_err(invalid)?;
    let walk = RangeWalk::new(range, deadline::of(metadata));
    Ok(if asks_for_steps || !continuation.is_empty() {
        walk.in_steps(Some(continuation))
    } else {
        walk
    })
}
