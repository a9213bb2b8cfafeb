package client

// A call either writes all of its rows, or keeps the transaction from committing. It never rolls back to a savepoint,
// because that would also undo what other goroutines have run.

import (
	"context"
	"crypto/rand"
	"errors"
)

// write runs the statements of a call. If body refuses the call with an [*Error], it must have written nothing.
func write[T any](ctx context.Context, c *Client, tx Tx, body func(queue) (T, error)) (T, error) {
	var result T
	q, err := c.queueIn(ctx, tx)
	if err != nil {
		return result, err
	}
	if q.isPostgres {
		return body(q)
	}
	if err = q.checkSQLite(ctx); err == nil {
		result, err = body(q)
	}
	// SQLite has undone either the failed statement alone, or the whole transaction, after which each statement would
	// commit on its own. Once database/sql has rolled back, it refuses later statements and the commit.
	var refusal *Error
	if err != nil && !errors.As(err, &refusal) {
		// This fails only if the transaction has already ended.
		_ = tx.rollback()
	}
	return result, err
}

// blockingCommit makes a PostgreSQL transaction's commit fail until body has succeeded. A failed statement aborts the
// transaction anyway, but a context that ends between two statements doesn't.
//
// PostgreSQL runs the query of a held cursor when its transaction commits, and this query fails.
func blockingCommit[T any](ctx context.Context, q queue, body func() (T, error)) (T, error) {
	var none T
	cursor := "jobq_" + rand.Text()
	declare := `DECLARE ` + cursor + ` CURSOR WITH HOLD FOR
		SELECT CAST(concat('jobq: a call has failed or is still running, so roll back') AS integer)`
	if _, err := q.query(ctx, declare, nil); err != nil {
		return none, err
	}
	result, err := body()
	if err != nil {
		return none, err
	}
	if _, err := q.query(ctx, `CLOSE `+cursor, nil); err != nil {
		return none, err
	}
	return result, nil
}

// lock takes SQLite's write lock, because SQLite doesn't wait for it once a transaction has read.
func (q queue) lock(ctx context.Context) error {
	if q.isPostgres {
		return nil
	}
	// Unlike the other tables, this one has no trigger to compile.
	_, err := q.statement().run(ctx, `DELETE FROM {signals} WHERE false`)
	return err
}
