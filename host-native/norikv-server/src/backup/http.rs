//! An HTTP client for object stores, built on the HTTP stack that the binary already includes.

use std::time::Duration;

use http_body_util::BodyExt;
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::connect::HttpConnector as Tcp;
use hyper_util::client::legacy::{Client, Error};
use hyper_util::rt::{TokioExecutor, TokioTimer};
use object_store::ClientOptions;
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpRequestBody,
    HttpResponse, HttpResponseBody, HttpService,
};

/// Creates clients that trust the machine's certificate authorities.
#[derive(Debug)]
pub(super) struct Connector;

#[derive(Debug)]
struct Service(Client<HttpsConnector<Tcp>, HttpRequestBody>);

/// Timeout for the start of the store's response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

impl HttpConnector for Connector {
    fn connect(&self, _options: &ClientOptions) -> object_store::Result<HttpClient> {
        let provider = rustls::crypto::ring::default_provider();
        let builder = HttpsConnectorBuilder::new().with_provider_and_native_roots(provider);
        let builder = builder.map_err(|why| object_store::Error::Generic {
            store: "S3",
            source: why.into(),
        })?;
        // Plain HTTP is used only if `AWS_ENDPOINT_URL` is an `http://` URL.
        let https = builder.https_or_http().enable_http1().build();
        let client = Client::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .build(https);
        Ok(HttpClient::new(Service(client)))
    }
}

#[async_trait::async_trait]
impl HttpService for Service {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let answer = tokio::time::timeout(RESPONSE_TIMEOUT, self.0.request(request)).await;
        let answer = answer
            .map_err(|late| HttpError::new(HttpErrorKind::Timeout, late))?
            .map_err(|why| HttpError::new(kind(&why), why))?;
        let broken = |why| HttpError::new(HttpErrorKind::Interrupted, why);
        Ok(answer.map(|body| HttpResponseBody::new(body.map_err(broken))))
    }
}

fn kind(why: &Error) -> HttpErrorKind {
    if why.is_connect() {
        HttpErrorKind::Connect
    } else {
        HttpErrorKind::Request
    }
}
