package client

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
)

// Tx is your open transaction on the queue's database. Get one from [SQL] or [Pgx], and let each call return before
// you commit.
//
// The transaction stays usable if a job or a signal is refused. Roll it back after [ErrQueueNotFound], [ErrForbidden],
// or an error that isn't an [*Error]. If such an error could leave the transaction with part of its rows, its commit
// fails.
type Tx struct {
	query func(ctx context.Context, sql string, arguments []any) (string, error)
	// Only SQLite needs these. exec returns how many rows its last statement has changed.
	exec     func(ctx context.Context, sql string) (int64, error)
	rollback func() error
	// If false, the database may be SQLite or PostgreSQL.
	isPostgres bool
}

// SQLTx is the part of *sql.Tx that identifies it. Wrappers such as *sqlx.Tx fit too, but a connection or a pool doesn't.
type SQLTx interface {
	QueryContext(ctx context.Context, query string, arguments ...any) (*sql.Rows, error)
	ExecContext(ctx context.Context, query string, arguments ...any) (sql.Result, error)
	Commit() error
	Rollback() error
}

// SQL wraps a transaction of [database/sql], with any driver for SQLite or PostgreSQL.
func SQL(tx SQLTx) Tx {
	query := func(ctx context.Context, sql string, arguments []any) (string, error) {
		rows, err := tx.QueryContext(ctx, sql, arguments...)
		if err != nil {
			return "", err
		}
		defer rows.Close()
		return firstValue(rows)
	}
	exec := func(ctx context.Context, sql string) (int64, error) {
		result, err := tx.ExecContext(ctx, sql)
		if err != nil {
			return 0, err
		}
		return result.RowsAffected()
	}
	return Tx{query: query, exec: exec, rollback: tx.Rollback}
}

// PgxTx is the part of pgx.Tx that identifies it. A connection or a pool doesn't fit, because it has no Commit.
type PgxTx[Rows PgxRows] interface {
	Query(ctx context.Context, sql string, arguments ...any) (Rows, error)
	Commit(ctx context.Context) error
}

// PgxRows is the part of pgx.Rows that the client uses.
type PgxRows interface {
	rows
	Close()
}

// Pgx wraps a pgx.Tx.
func Pgx[Rows PgxRows](tx PgxTx[Rows]) Tx {
	query := func(ctx context.Context, sql string, arguments []any) (string, error) {
		rows, err := tx.Query(ctx, sql, arguments...)
		if err != nil {
			return "", err
		}
		defer rows.Close()
		return firstValue(rows)
	}
	return Tx{query: query, isPostgres: true}
}

type rows interface {
	Next() bool
	Scan(destinations ...any) error
	Err() error
}

// firstValue returns the text in the first row, or an empty string. It reads all rows, so as not to miss an error.
func firstValue(rows rows) (string, error) {
	var value string
	if rows.Next() {
		if err := rows.Scan(&value); err != nil {
			return "", err
		}
	}
	for rows.Next() {
	}
	return value, rows.Err()
}

const (
	unfinished = `status IN ('pending', 'running', 'failed')`
	fullIDs    = "in a transaction, ids must be given in full"

	// The range of the time columns, in milliseconds since 1970.
	earliestTime int64 = 1e12
	latestTime   int64 = 1e14 - 1
)

// queue is the queue's tables, as a transaction sees them.
type queue struct {
	Tx
	// The quoted name of the table of jobs, without the closing quote.
	prefix string
}

func (c *Client) queueIn(ctx context.Context, tx Tx) (queue, error) {
	if tx.query == nil {
		return queue{}, invalid("the Tx is empty: get one from client.SQL or client.Pgx")
	}
	if !tx.isPostgres {
		// An error would abort a PostgreSQL transaction, so this is valid in both. SQLite casts to a number instead.
		day, err := tx.query(ctx, `SELECT CAST(CAST('2000-01-02' AS date) AS text)`, nil)
		if err != nil {
			return queue{}, err
		}
		tx.isPostgres = day != "2000"
	}
	if tx.isPostgres {
		return queue{Tx: tx, prefix: `"` + c.schema + `"."` + c.table}, nil
	}
	return queue{Tx: tx, prefix: `"` + c.table}, nil
}

// statement builds one statement for either database. Its methods return SQL expressions.
type statement struct {
	queue
	arguments []any
}

func (q queue) statement() *statement {
	return &statement{queue: q}
}

// run returns the text in the first row, or an empty string. In sql, {jobs}, {after}, {signals} and {steps} are tables.
func (s *statement) run(ctx context.Context, sql string) (string, error) {
	value, err := s.query(ctx, strings.NewReplacer(s.tables()...).Replace(sql), s.arguments)
	if err != nil {
		return "", s.explain(err)
	}
	return value, nil
}

// runTogether runs several statements on SQLite, and returns how many rows the last one has changed. They are one call
// to the driver, so database/sql makes a commit wait for all of them.
func (s *statement) runTogether(ctx context.Context, statements ...string) (int64, error) {
	replacements := s.tables()
	// Drivers disagree on how several statements share arguments.
	for i, argument := range s.arguments {
		quoted := "'" + strings.ReplaceAll(fmt.Sprint(argument), "'", "''") + "'"
		replacements = append(replacements, fmt.Sprintf("?%d ", i+1), quoted+" ")
	}
	sql := strings.NewReplacer(replacements...).Replace(strings.Join(statements, "; "))
	// A driver would stop between two statements if the context ended.
	return s.exec(context.WithoutCancel(ctx), sql)
}

// tables returns the placeholder of each table, followed by its name.
func (q queue) tables() []string {
	return []string{
		"{jobs}", q.prefix + `"`,
		"{after}", q.prefix + `__after"`,
		"{signals}", q.prefix + `__signals"`,
		"{steps}", q.prefix + `__steps"`,
	}
}

// explain adds the remedy to an error about a missing table or privilege, and returns any other error unchanged.
func (q queue) explain(err error) error {
	const (
		undefinedTable        = "42P01"
		undefinedSchema       = "3F000"
		insufficientPrivilege = "42501"
	)
	var state string
	var postgresError interface{ SQLState() string }
	if errors.As(err, &postgresError) {
		state = postgresError.SQLState()
	}
	if state == undefinedTable || state == undefinedSchema || strings.Contains(err.Error(), "no such table: ") {
		detail := "this database has no queue " + q.prefix + `"`
		hint := "if the daemon uses another database, enqueue over HTTP; otherwise run `jobq migrate`, " +
			"or set the client's Table and Schema"
		return &Error{Code: ErrQueueNotFound, Detail: detail, Hint: hint, Err: err}
	}
	if state == insufficientPrivilege {
		hint := `it needs the application's grants, including the optional ones; see "Roles" in the PostgreSQL guide`
		return &Error{Code: ErrForbidden, Detail: "the role may not use the queue", Hint: hint, Err: err}
	}
	return err
}

// parameter always casts, so that no driver has to guess a type.
func (s *statement) parameter(value any, sqlType string) string {
	s.arguments = append(s.arguments, value)
	if s.isPostgres {
		return fmt.Sprintf("CAST($%d AS %s)", len(s.arguments), sqlType)
	}
	return fmt.Sprintf("CAST(?%d AS %s)", len(s.arguments), sqlType)
}

func (s *statement) text(value string) string {
	return s.parameter(value, "text")
}

// texts returns a query with a row for each value. It has one argument, however many values there are.
func (s *statement) texts(values []string) string {
	// Strings always have an encoding.
	array, _ := json.Marshal(append([]string{}, values...))
	if s.isPostgres {
		return "SELECT json_array_elements_text(" + s.json(array, "json") + ")"
	}
	return "SELECT value FROM json_each(" + s.json(array, "json") + ")"
}

func (s *statement) integer(value int64) string {
	return s.parameter(value, "bigint")
}

func (s *statement) json(value []byte, postgresType string) string {
	if s.isPostgres {
		return fmt.Sprintf("CAST(%s AS %s)", s.text(string(value)), postgresType)
	}
	return s.text(string(value))
}

// now is the time of the database, in milliseconds since 1970.
func (s *statement) now() string {
	if s.isPostgres {
		return "floor(extract(epoch FROM statement_timestamp()) * 1000)"
	}
	return "CAST(round((julianday('now') - 2440587.5) * 86400000) AS integer)"
}

func (s *statement) later(first, second string) string {
	if s.isPostgres {
		return fmt.Sprintf("greatest(%s, %s)", first, second)
	}
	return fmt.Sprintf("max(%s, %s)", first, second)
}

// time converts milliseconds since 1970 to the type of the time columns.
func (s *statement) time(milliseconds string) string {
	if s.isPostgres {
		return fmt.Sprintf("to_timestamp(least(%s, %d) / 1000.0)", milliseconds, latestTime)
	}
	return fmt.Sprintf("min(%s, %d)", milliseconds, latestTime)
}
