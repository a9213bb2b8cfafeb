// These tests use the client with real drivers and daemons. ./run starts the daemons.
package client_test

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	_ "github.com/jackc/pgx/v5/stdlib"
	_ "github.com/lib/pq"
	"github.com/mattn/go-sqlite3"
	_ "modernc.org/sqlite"

	"plugin.local/jobq/client"
)

// queue is a queue with a running daemon.
type queue struct {
	URL      string
	Database string
	Table    string
	Schema   string
}

func queueNamed(t *testing.T, name string) queue {
	var queues map[string]queue
	must(t, json.Unmarshal([]byte(os.Getenv("QUEUES")), &queues))
	return queues[name]
}

func (q queue) client(t *testing.T) *client.Client {
	created, err := client.New(client.Config{URL: q.URL, Table: q.Table, Schema: q.Schema})
	must(t, err)
	return created
}

// as returns the URL of the PostgreSQL database for another role.
func (q queue) as(role string) string {
	return strings.Replace(q.Database, "postgres@", role+"@", 1)
}

// call uses a part of the HTTP API that the client doesn't cover.
func (q queue) call(t *testing.T, method, path string, body, result any) {
	encoded, err := json.Marshal(body)
	must(t, err)
	request, err := http.NewRequest(method, q.URL+path, bytes.NewReader(encoded))
	must(t, err)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	must(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	must(t, err)
	if response.StatusCode >= 300 {
		t.Fatalf("%s: %s", path, text)
	}
	must(t, json.Unmarshal(text, result))
}

// transaction is an open transaction of any driver.
type transaction struct {
	client.Tx
	commit   func() error
	rollback func() error
}

// driver begins transactions on a queue.
type driver struct {
	queue
	begin func() transaction
}

func withSQL(t *testing.T, q queue, db *sql.DB) driver {
	t.Cleanup(func() { db.Close() })
	begin := func() transaction {
		tx, err := db.BeginTx(t.Context(), nil)
		must(t, err)
		return transaction{client.SQL(tx), tx.Commit, tx.Rollback}
	}
	return driver{q, begin}
}

func withPgx(t *testing.T, q queue, url string) driver {
	ctx := context.Background()
	begin := func() transaction {
		connection, err := pgx.Connect(ctx, url)
		must(t, err)
		t.Cleanup(func() { connection.Close(ctx) })
		tx, err := connection.Begin(ctx)
		must(t, err)
		commit := func() error { return tx.Commit(ctx) }
		rollback := func() error { return tx.Rollback(ctx) }
		return transaction{client.Pgx(tx), commit, rollback}
	}
	return driver{q, begin}
}

func open(t *testing.T, driver, source string) *sql.DB {
	db, err := sql.Open(driver, source)
	must(t, err)
	return db
}

// The manual quotes this function and the next two.
func openModernc(path string) (*sql.DB, error) {
	db, err := sql.Open("sqlite", path+"?_txlock=immediate&_pragma=busy_timeout(10000)&_pragma=wal_autocheckpoint(0)"+
		"&_pragma=synchronous(FULL)")
	return db, err
}

func init() {
	sql.Register("sqlite3-jobq", &sqlite3.SQLiteDriver{
		ConnectHook: func(conn *sqlite3.SQLiteConn) error {
			_, err := conn.Exec("PRAGMA wal_autocheckpoint = 0", nil)
			return err
		},
	})
}

func openMattn(path string) (*sql.DB, error) {
	db, err := sql.Open("sqlite3-jobq", path+"?_txlock=immediate&_busy_timeout=10000&_sync=FULL")
	return db, err
}

func withSQLite(t *testing.T, q queue, open func(string) (*sql.DB, error)) driver {
	db, err := open(q.Database)
	must(t, err)
	return withSQL(t, q, db)
}

// forEachDriver runs a test with each driver, and with default and custom table names on each database.
func forEachDriver(t *testing.T, test func(*testing.T, driver, *client.Client)) {
	postgres := queueNamed(t, "postgres")
	renamed := queueNamed(t, "renamed postgres")
	drivers := map[string]func(*testing.T) driver{
		"go-sqlite3": func(t *testing.T) driver { return withSQLite(t, queueNamed(t, "sqlite"), openMattn) },
		"modernc":    func(t *testing.T) driver { return withSQLite(t, queueNamed(t, "renamed sqlite"), openModernc) },
		"pgx":        func(t *testing.T) driver { return withPgx(t, postgres, postgres.as("app")) },
		"pgx-simple": func(t *testing.T) driver {
			return withPgx(t, renamed, renamed.Database+"&default_query_exec_mode=simple_protocol")
		},
		"pgx-stdlib": func(t *testing.T) driver { return withSQL(t, renamed, open(t, "pgx", renamed.Database)) },
		"pq": func(t *testing.T) driver {
			return withSQL(t, postgres, open(t, "postgres", postgres.as("app")))
		},
	}
	for name, connect := range drivers {
		t.Run(name, func(t *testing.T) {
			driver := connect(t)
			test(t, driver, driver.client(t))
		})
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expectError(t *testing.T, err error, code client.Code) {
	t.Helper()
	if !errors.Is(err, code) {
		t.Errorf("expected %s, got %v", code, err)
	}
}

func TestTheManualsSettingsReachEveryPooledConnection(t *testing.T) {
	for name, open := range map[string]func(string) (*sql.DB, error){"modernc": openModernc, "mattn": openMattn} {
		db, err := open(queueNamed(t, "sqlite").Database)
		must(t, err)
		defer db.Close()
		for range 3 {
			connection, err := db.Conn(t.Context())
			must(t, err)
			defer connection.Close()
			for pragma, expected := range map[string]int{"wal_autocheckpoint": 0, "busy_timeout": 10000, "synchronous": 2} {
				var value int
				must(t, connection.QueryRowContext(t.Context(), "PRAGMA "+pragma).Scan(&value))
				if value != expected {
					t.Errorf("%s: %s is %d", name, pragma, value)
				}
			}
		}
	}
}
