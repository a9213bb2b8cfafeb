// The client neither uses an unsafe SQLite connection, nor lets a transaction commit with part of its rows.
package client_test

import (
	"context"
	"crypto/rand"
	"database/sql"
	"fmt"
	"strings"
	"testing"

	"github.com/mattn/go-sqlite3"

	"plugin.local/jobq/client"
)

// openBuild opens the queue as a build of SQLite would that has this version and default for WAL mode.
func openBuild(t *testing.T, version string, walDefault int, synchronous string) *sql.DB {
	name := fmt.Sprint(t.Name(), version, walDefault, synchronous)
	option := fmt.Sprint("DEFAULT_WAL_SYNCHRONOUS=", walDefault)
	sql.Register(name, &sqlite3.SQLiteDriver{ConnectHook: func(conn *sqlite3.SQLiteConn) error {
		if err := conn.RegisterFunc("sqlite_version", func() string { return version }, true); err != nil {
			return err
		}
		return conn.RegisterFunc("sqlite_compileoption_used", func(name string) bool { return name == option }, true)
	}})
	db := open(t, name, queueNamed(t, "sqlite").Database+"?_busy_timeout=600000&_sync="+synchronous)
	t.Cleanup(func() { db.Close() })
	return db
}

func begin(t *testing.T, db *sql.DB) *sql.Tx {
	tx, err := db.Begin()
	must(t, err)
	t.Cleanup(func() { tx.Rollback() })
	return tx
}

func integer(t *testing.T, row *sql.Row) int {
	var value int
	must(t, row.Scan(&value))
	return value
}

func TestEveryPooledConnectionOfAnOldSQLiteLosesItsCheckpoints(t *testing.T) {
	c := queueNamed(t, "sqlite").client(t)
	expected := map[string]int{
		"3.40.1": 0, "3.44.5": 0, "3.45.9": 0, "3.50.6": 0, "3.51.2": 0,
		"3.44.6": 1000, "3.50.7": 1000, "3.51.3": 1000, "3.53.0": 1000, "4.0.0": 1000,
	}
	for version, pages := range expected {
		db := openBuild(t, version, 2, "FULL")
		for _, tx := range []*sql.Tx{begin(t, db), begin(t, db)} {
			_, err := c.EnqueueTx(t.Context(), client.SQL(tx), "parked", nil, nil)
			must(t, err)
			if found := integer(t, tx.QueryRow("PRAGMA wal_autocheckpoint")); found != pages {
				t.Errorf("%s checkpoints after %d pages", version, found)
			}
			must(t, tx.Rollback())
		}
	}
}

func TestALevelThatWALModeMayHaveLoweredIsRefused(t *testing.T) {
	c := queueNamed(t, "sqlite").client(t)
	tx := begin(t, openBuild(t, "3.53.0", 1, "NORMAL"))
	_, err := c.EnqueueTx(t.Context(), client.SQL(tx), "refused", nil, nil)
	expectError(t, err, client.ErrUnsafeConnection)
	_, err = c.SignalTx(t.Context(), client.SQL(tx), client.ByID("id"), "go", nil)
	if err == nil || !strings.Contains(err.Error(), "_sync=FULL") {
		t.Error(err)
	}
	if integer(t, tx.QueryRow("SELECT count(*) FROM jobs WHERE type = 'refused'")) != 0 {
		t.Error("the job was added")
	}
}

func TestTheApplicationsOwnLevelIsAccepted(t *testing.T) {
	c := queueNamed(t, "sqlite").client(t)
	for level, walDefault := range map[string]int{"OFF": 1, "FULL": 1, "NORMAL": 2} {
		tx := begin(t, openBuild(t, "3.53.0", walDefault, level))
		_, err := c.EnqueueTx(t.Context(), client.SQL(tx), "parked", nil, nil)
		must(t, err)
		must(t, tx.Rollback())
	}
}

// sharedTx is a transaction on which something else happens before each statement of the client.
type sharedTx struct {
	*sql.Tx
	before func(query string) error
}

func (tx sharedTx) QueryContext(ctx context.Context, query string, arguments ...any) (*sql.Rows, error) {
	if err := tx.before(query); err != nil {
		return nil, err
	}
	return tx.Tx.QueryContext(ctx, query, arguments...)
}

func (tx sharedTx) ExecContext(ctx context.Context, query string, arguments ...any) (sql.Result, error) {
	if err := tx.before(query); err != nil {
		return nil, err
	}
	return tx.Tx.ExecContext(ctx, query, arguments...)
}

// forEachSQLDriver passes a pool whose database has an empty table `orders`, and the name of the table of jobs.
func forEachSQLDriver(t *testing.T, test func(t *testing.T, db *sql.DB, c *client.Client, jobs string)) {
	for _, name := range []string{"sqlite3", "sqlite", "pgx", "postgres"} {
		t.Run(name, func(t *testing.T) {
			q := queueNamed(t, "postgres")
			jobs := "jobq.jobs"
			connect := func(url string) (*sql.DB, error) { return sql.Open(name, url) }
			if strings.HasPrefix(name, "sqlite") {
				q = queueNamed(t, "sqlite")
				jobs = "jobs"
				connect = map[string]func(string) (*sql.DB, error){"sqlite3": openMattn, "sqlite": openModernc}[name]
			}
			db, err := connect(q.Database)
			must(t, err)
			t.Cleanup(func() { db.Close() })
			_, err = db.Exec("DROP TABLE IF EXISTS orders; CREATE TABLE orders (number integer)")
			must(t, err)
			test(t, db, q.client(t), jobs)
		})
	}
}

func TestARefusalSparesTheRowsOfOtherGoroutines(t *testing.T) {
	forEachSQLDriver(t, func(t *testing.T, db *sql.DB, c *client.Client, _ string) {
		tx := begin(t, db)
		inserted := 0
		shared := client.SQL(sharedTx{tx, func(string) error {
			inserted++
			_, err := tx.Exec("INSERT INTO orders VALUES (1)")
			return err
		}})
		_, err := c.SignalTx(t.Context(), shared, client.ByID("missing"), "go", nil)
		expectError(t, err, client.ErrNotFound)
		_, err = c.EnqueueTx(t.Context(), shared, "parked", nil, &client.JobOptions{After: []string{"missing"}})
		expectError(t, err, client.ErrNotFound)
		must(t, tx.Commit())
		if committed := integer(t, db.QueryRow("SELECT count(*) FROM orders")); committed != inserted {
			t.Errorf("%d of %d rows", committed, inserted)
		}
	})
}

func TestACommitFailsIfAJobLacksItsParents(t *testing.T) {
	forEachSQLDriver(t, func(t *testing.T, db *sql.DB, c *client.Client, jobs string) {
		tx := begin(t, db)
		parent, err := c.EnqueueTx(t.Context(), client.SQL(tx), "half", nil, nil)
		must(t, err)
		shared := client.SQL(sharedTx{tx, func(query string) error {
			if strings.Contains(query, "__after") {
				return context.Canceled
			}
			_, err := tx.Exec("INSERT INTO orders VALUES (1)")
			return err
		}})
		if _, err := c.EnqueueTx(t.Context(), shared, "half", nil, &client.JobOptions{After: []string{parent.ID}}); err == nil {
			t.Error("the call has succeeded")
		}
		_, _ = tx.Exec("INSERT INTO orders VALUES (2)")
		if tx.Commit() == nil {
			t.Error("the commit has succeeded")
		}
		rows := "SELECT (SELECT count(*) FROM orders) + count(*) FROM " + jobs + " WHERE type = 'half'"
		if committed := integer(t, db.QueryRow(rows)); committed != 0 {
			t.Errorf("%d rows", committed)
		}
	})
}

func TestACommitDuringACallHasAllOfItsRowsOrNone(t *testing.T) {
	forEachSQLDriver(t, func(t *testing.T, db *sql.DB, c *client.Client, jobs string) {
		parent, err := c.Enqueue(t.Context(), "parked", nil, nil)
		must(t, err)
		// The application commits one statement later each time, until the call has had enough time.
		for statements, isAdded := 0, false; !isAdded; statements++ {
			tx := begin(t, db)
			remaining := statements
			shared := client.SQL(sharedTx{tx, func(string) error {
				if remaining--; remaining < 0 {
					_ = tx.Commit()
				}
				return nil
			}})
			jobType := rand.Text()
			_, err := c.EnqueueTx(t.Context(), shared, jobType, nil, &client.JobOptions{After: []string{parent.ID}})
			isAdded = err == nil
			if !isAdded && remaining >= 0 {
				t.Fatal(err)
			}
			_ = tx.Commit()
			rows := integer(t, db.QueryRow("SELECT count(*) + count(parent) FROM "+jobs+" LEFT JOIN "+jobs+
				"__after USING (seq) WHERE type = '"+jobType+"'"))
			if expected := map[bool]int{true: 2}[isAdded]; rows != expected {
				t.Errorf("%d rows instead of %d after %d statements", rows, expected, statements)
			}
		}
	})
}

func TestAJobWithParentsKeepsItsTextAndItsKey(t *testing.T) {
	const text = `'; \ $$ $1 ?1 ? {jobs} -- größe`
	forEachSQLDriver(t, func(t *testing.T, db *sql.DB, c *client.Client, jobs string) {
		first, err := c.Enqueue(t.Context(), "parked", nil, nil)
		must(t, err)
		second, err := c.Enqueue(t.Context(), "parked", nil, nil)
		must(t, err)
		tx := begin(t, db)
		options := &client.JobOptions{
			Key: text, Priority: client.Priority(-5), After: []string{first.ID}, AfterSettled: []string{first.ID, second.ID},
		}
		job, err := c.EnqueueTx(t.Context(), client.SQL(tx), "parked", text, options)
		must(t, err)
		again, err := c.EnqueueTx(t.Context(), client.SQL(tx), "parked", nil, options)
		if err != nil || !job.Added || again != (client.Enqueued{ID: job.ID}) {
			t.Errorf("%+v, %+v, %v", job, again, err)
		}
		var key, payload string
		var priority, parents, settled int
		must(t, tx.QueryRow(`SELECT min(unique_key), min(CAST(payload AS text)), min(priority), count(*),
			count(*) FILTER (WHERE any_end) FROM `+jobs+` JOIN `+jobs+`__after USING (seq) WHERE id = '`+job.ID+`'`,
		).Scan(&key, &payload, &priority, &parents, &settled))
		if key != text || payload != fmt.Sprintf("%q", text) || priority != -5 || parents != 2 || settled != 1 {
			t.Error(key, payload, priority, parents, settled)
		}
	})
}

func TestASignalsTextArrivesUnchanged(t *testing.T) {
	const text = `' \ $$ $1 ? {jobs} größe`
	forEachSQLDriver(t, func(t *testing.T, db *sql.DB, c *client.Client, jobs string) {
		tx := begin(t, db)
		job, err := c.EnqueueTx(t.Context(), client.SQL(tx), "parked", nil, nil)
		must(t, err)
		for _, isDuplicate := range []bool{false, true} {
			sent, err := c.SignalTx(t.Context(), client.SQL(tx), client.ByID(job.ID), text, text)
			if err != nil || sent.Duplicate != isDuplicate {
				t.Errorf("%+v, %v", sent, err)
			}
		}
		var name, value string
		must(t, tx.QueryRow("SELECT name, CAST(value AS text) FROM "+jobs+"__signals ORDER BY seq DESC").Scan(&name, &value))
		if name != text || value != fmt.Sprintf("%q", text) {
			t.Errorf("%s: %s", name, value)
		}
	})
}
