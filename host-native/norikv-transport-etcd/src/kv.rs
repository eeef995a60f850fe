//! The KV service.

mod pages;

use norikv_frontend::Service;
use norikv_protocol::namespace::{Action, Read, Reply, Revision, Step, Txn, Write, limits};

use crate::convert::{requests, responses};
use crate::error::Error;
use crate::exchange::{Exchange, Outcome};
use crate::proto::response_op::Response;
use crate::proto::{CompactionRequest, RangeRequest};

pub(crate) async fn range<S: Service>(mut exchange: Exchange<S>) -> Outcome {
    let request: RangeRequest = exchange.requests.only().await?;
    let is_serializable = request.serializable;
    let range = requests::range(request)?;
    let read = Read::Range {
        range: range.clone(),
        page_bytes: limits::PAGE_BYTES,
    };
    let (revision, Reply::Page(page)) = exchange.call(action(read, is_serializable)).await? else {
        return Err(Error::unexpected_reply());
    };
    if page.remaining > 0 {
        return pages::respond(exchange, range, revision, page);
    }
    Ok(exchange.respond(&responses::range(exchange.header(revision), page)))
}

pub(crate) async fn put<S: Service>(mut exchange: Exchange<S>) -> Outcome {
    let step = Step::Put(requests::put(exchange.requests.only().await?)?);
    let (revision, Response::ResponsePut(mut response)) = write(&mut exchange, step).await? else {
        return Err(Error::unexpected_reply());
    };
    response.header = exchange.header(revision);
    Ok(exchange.respond(&response))
}

pub(crate) async fn delete<S: Service>(mut exchange: Exchange<S>) -> Outcome {
    let step = Step::Delete(requests::delete(exchange.requests.only().await?));
    let (revision, Response::ResponseDeleteRange(mut response)) =
        write(&mut exchange, step).await?
    else {
        return Err(Error::unexpected_reply());
    };
    response.header = exchange.header(revision);
    Ok(exchange.respond(&response))
}

pub(crate) async fn txn<S: Service>(mut exchange: Exchange<S>) -> Outcome {
    let request = exchange.requests.only().await?;
    let is_serializable = requests::is_serializable(&request);
    let txn = requests::txn(request)?;
    let action = match Action::from(txn.clone()) {
        Action::Read(read) => action(read, is_serializable),
        write => write,
    };
    let (revision, Reply::Txn(results)) = exchange.call(action).await? else {
        return Err(Error::unexpected_reply());
    };
    let response = responses::txn(&txn, &mut results.into_iter());
    let mut response = response.ok_or_else(Error::unexpected_reply)?;
    response.header = exchange.header(revision);
    Ok(exchange.respond(&response))
}

pub(crate) async fn compact<S: Service>(mut exchange: Exchange<S>) -> Outcome {
    let CompactionRequest { revision } = exchange.requests.only().await?;
    let compact = Write::Compact(revision.try_into().unwrap_or(0));
    let (revision, _) = exchange.call(Action::Write(compact)).await?;
    Ok(exchange.respond_with_header(revision))
}

/// Runs a transaction of one `step`.
async fn write<S: Service>(
    exchange: &mut Exchange<S>,
    step: Step,
) -> Result<(Revision, Response), Error> {
    let action = Action::Write(Write::Txn(Txn::from(step)));
    let (revision, Reply::Txn(mut results)) = exchange.call(action).await? else {
        return Err(Error::unexpected_reply());
    };
    let response = results.pop().and_then(responses::step);
    Ok((revision, response.ok_or_else(Error::unexpected_reply)?))
}

const fn action(read: Read, is_serializable: bool) -> Action {
    if is_serializable {
        Action::SerializableRead(read)
    } else {
        Action::Read(read)
    }
}
