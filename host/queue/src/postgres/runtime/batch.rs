//! A batch: the commands from several callers that the writer runs in one transaction.

use std::any::Any;

use tokio::sync::oneshot;

use crate::engine::backend::BatchOrder;
use crate::ops::tenants::rows;
use crate::postgres::db::error::{Error, Result};
use crate::postgres::db::session::Session;
use crate::sql::LocalFuture;
use crate::{StoreError, WriteContext};

type Reply<T> = oneshot::Sender<Result<T, StoreError>>;

/// A command with its types erased, so that different commands can share a batch.
pub(crate) trait AnyCommand: Any + Send {
    fn order(&self) -> BatchOrder;
    /// Returns whether every caller has stopped waiting for the reply.
    fn is_abandoned(&self) -> bool;
    /// Runs the operation. May be called again after the transaction was rolled back.
    fn write<'a>(&'a mut self, db: &'a Session) -> LocalFuture<'a, Result<()>>;
    /// Makes the command reply with `error`, even if the batch commits.
    fn refuse(&mut self, error: Error);
    fn reply(self: Box<Self>, committed: &Result<(), StoreError>);

    /// Merges `other` into this command and returns `None`, if both are calls of the same operation and can run
    /// together. Otherwise, gives `other` back.
    fn join(&mut self, other: Box<dyn AnyCommand>) -> Option<Box<dyn AnyCommand>> {
        Some(other)
    }

    /// Separates the commands that were [joined](Self::join), so that each can fail on its own.
    fn split(self: Box<Self>) -> Batch;
}

pub(crate) type Batch = Vec<Box<dyn AnyCommand>>;

/// One call of the operation `write`. Its result is kept until the transaction has ended, and then sent to the caller.
pub(crate) struct Command<R, T, W> {
    context: WriteContext,
    order: BatchOrder,
    request: R,
    write: W,
    result: Option<Result<T>>,
    reply: Reply<T>,
}

impl<R, T, W: AsyncFn(&Session, &R) -> Result<T>> Command<R, T, W> {
    pub(crate) fn new(context: WriteContext, order: BatchOrder, request: R, write: W, reply: Reply<T>) -> Self {
        Self { context, order, request, write, result: None, reply }
    }
}

impl<R, T, W> AnyCommand for Command<R, T, W>
where
    R: Send + 'static,
    T: Send + 'static,
    W: AsyncFn(&Session, &R) -> Result<T> + Send + 'static,
{
    fn order(&self) -> BatchOrder {
        self.order
    }

    fn is_abandoned(&self) -> bool {
        self.reply.is_closed()
    }

    fn write<'a>(&'a mut self, db: &'a Session) -> LocalFuture<'a, Result<()>> {
        Box::pin(async move {
            let db = db.acting_for(self.context.author.clone());
            rows::require(&db, &self.context.required_tenants).await?;
            self.result = Some(Ok((self.write)(&db, &self.request).await?));
            Ok(())
        })
    }

    fn refuse(&mut self, error: Error) {
        self.result = Some(Err(error));
    }

    fn reply(self: Box<Self>, committed: &Result<(), StoreError>) {
        let reply = match (committed, self.result) {
            (Err(error), _) => Err(error.clone()),
            (Ok(()), Some(result)) => result.map_err(StoreError::from),
            (Ok(()), None) => Err(StoreError::Closed),
        };
        // Sending fails only if the caller has stopped waiting.
        let _ = self.reply.send(reply);
    }

    fn split(self: Box<Self>) -> Batch {
        vec![self]
    }
}

/// Several calls of the same operation, combined so that `write` handles all their requests at once.
pub(crate) struct JoinedCommand<R, T, W> {
    order: BatchOrder,
    write: W,
    requests: Vec<R>,
    replies: Vec<Reply<T>>,
    results: Result<Vec<T>>,
}

impl<R, T, W: AsyncFn(&Session, &[R]) -> Result<Vec<T>>> JoinedCommand<R, T, W> {
    /// Creates the command for a single call. `write` must return one result for each request.
    pub(crate) fn new(order: BatchOrder, request: R, write: W, reply: Reply<T>) -> Self {
        Self { order, write, requests: vec![request], replies: vec![reply], results: Ok(Vec::new()) }
    }
}

impl<R, T, W> AnyCommand for JoinedCommand<R, T, W>
where
    R: Send + 'static,
    T: Send + 'static,
    W: AsyncFn(&Session, &[R]) -> Result<Vec<T>> + Copy + Send + 'static,
{
    fn order(&self) -> BatchOrder {
        self.order
    }

    fn is_abandoned(&self) -> bool {
        self.replies.iter().all(oneshot::Sender::is_closed)
    }

    fn write<'a>(&'a mut self, db: &'a Session) -> LocalFuture<'a, Result<()>> {
        Box::pin(async move {
            self.results = Ok((self.write)(db, &self.requests).await?);
            Ok(())
        })
    }

    fn refuse(&mut self, error: Error) {
        self.results = Err(error);
    }

    fn reply(self: Box<Self>, committed: &Result<(), StoreError>) {
        let Self { replies, results, .. } = *self;
        let results = committed.clone().and_then(|()| results.map_err(StoreError::from));
        let mut results = results.map(Vec::into_iter);
        for reply in replies {
            let result = match &mut results {
                Ok(results) => results.next().ok_or(StoreError::Closed),
                Err(error) => Err(error.clone()),
            };
            // Sending fails only if the caller has stopped waiting.
            let _ = reply.send(result);
        }
    }

    fn join(&mut self, other: Box<dyn AnyCommand>) -> Option<Box<dyn AnyCommand>> {
        let is_same = (&*other as &dyn Any).is::<Self>();
        if !is_same || other.order() != self.order {
            return Some(other);
        }
        if let Ok(other) = (other as Box<dyn Any>).downcast::<Self>() {
            self.requests.extend(other.requests);
            self.replies.extend(other.replies);
        }
        None
    }

    fn split(self: Box<Self>) -> Batch {
        let Self { order, write, requests, replies, .. } = *self;
        let calls = requests.into_iter().zip(replies);
        calls.map(|(request, reply)| Box::new(Self::new(order, request, write, reply)) as Box<dyn AnyCommand>).collect()
    }
}
