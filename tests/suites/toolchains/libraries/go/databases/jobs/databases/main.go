// Uses database drivers as an application would, with pools that outlive the job.
package main

import (
	"context"
	"database/sql"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	_ "github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	_ "github.com/jackc/pgx/v5/stdlib"
	_ "github.com/mattn/go-sqlite3"
	"github.com/redis/go-redis/v9"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"plugin.local/jobq"
)

const password = "correct horse battery"

type Payload struct {
	Check, Dir, Run string
	Servers         struct {
		Postgres, Mysql, Redis string
		PostgresAuthority      string `json:"postgres_authority"`
	}
}

var checks = map[string]func(context.Context, Payload) any{
	"pgx":        usePgx,
	"pgx_cancel": cancelQuery,
	"pgx_sql": func(ctx context.Context, p Payload) any {
		return useSQL(ctx, "pgx", postgresURL(p, "require"), "$1")
	},
	"pgx_untrusted": func(ctx context.Context, p Payload) any {
		return must(pgx.Connect(ctx, postgresURL(p, "verify-full")))
	},
	"gorm":   useGorm,
	"mysql":  func(ctx context.Context, p Payload) any { return useSQL(ctx, "mysql", mysqlDSN(p), "?") },
	"redis":  useRedis,
	"sqlite": func(ctx context.Context, _ Payload) any { return useSQL(ctx, "sqlite3", ":memory:", "?") },
}

func main() {
	jobq.Handle(func(ctx *jobq.Context, payload Payload) (any, error) { return checks[payload.Check](ctx, payload), nil })
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func postgresURL(p Payload, mode string) string {
	address := must(url.Parse(p.Servers.Postgres))
	address.User = url.UserPassword("shop", password)
	return address.String() + "/postgres?sslmode=" + mode
}

func verifiedURL(p Payload) string {
	authority := filepath.Join(p.Dir, "authority.pem")
	must(0, os.WriteFile(authority, []byte(p.Servers.PostgresAuthority), 0o600))
	return postgresURL(p, "verify-full") + "&sslrootcert=" + authority
}

func mysqlDSN(p Payload) string {
	return "shop:" + password + "@tcp(" + must(url.Parse(p.Servers.Mysql)).Host + ")/shop?tls=true"
}

var pool *pgxpool.Pool

func usePgx(ctx context.Context, p Payload) any {
	if pool == nil {
		pool = must(pgxpool.New(ctx, verifiedURL(p)))
	}
	table := "orders_" + p.Run
	must(pool.Exec(ctx, "CREATE TABLE "+table+" (id int PRIMARY KEY, note text)"))
	row := func(id int) ([]any, error) { return []any{id, strings.Repeat("é", id)}, nil }
	copied := must(pool.CopyFrom(ctx, pgx.Identifier{table}, []string{"id", "note"}, pgx.CopyFromSlice(2_000, row)))

	var duplicate *pgconn.PgError
	_, err := pool.Exec(ctx, "INSERT INTO "+table+" VALUES ($1)", 1)
	errors.As(err, &duplicate)

	// More goroutines than the pool has connections.
	lengths := make([]int, 10)
	var group sync.WaitGroup
	for i := range lengths {
		group.Go(func() {
			rows := must(pool.Query(ctx, "SELECT note FROM "+table+" WHERE id % 10 = $1", i))
			lengths[i] = len(strings.Join(must(pgx.CollectRows(rows, pgx.RowTo[string])), ""))
		})
	}
	group.Wait()

	var isEncrypted bool
	must(0, pool.QueryRow(ctx, "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()").Scan(&isEncrypted))
	return []any{copied, duplicate.Code, lengths, isEncrypted}
}

func cancelQuery(ctx context.Context, p Payload) any {
	conn := must(pgx.Connect(ctx, postgresURL(p, "require")))
	defer conn.Close(ctx)
	short, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	_, err := conn.Exec(short, "SELECT pg_sleep(3600)")
	<-conn.PgConn().CleanupDone()
	return errors.Is(err, context.DeadlineExceeded)
}

var db *sql.DB

// useSQL runs a transaction. parameter is the driver's first placeholder.
func useSQL(ctx context.Context, driver, source, parameter string) any {
	if db == nil {
		db = must(sql.Open(driver, source))
	}
	tx := must(db.BeginTx(ctx, nil))
	must(tx.ExecContext(ctx, "CREATE TEMPORARY TABLE notes (note text)"))
	for _, note := range []string{"Zoë", strings.Repeat("long", 10_000)} {
		must(tx.ExecContext(ctx, "INSERT INTO notes VALUES ("+parameter+")", note))
	}
	var lengths []int
	for rows := must(tx.QueryContext(ctx, "SELECT note FROM notes ORDER BY length(note)")); rows.Next(); {
		var note string
		must(0, rows.Scan(&note))
		lengths = append(lengths, len(note))
	}
	must(tx.ExecContext(ctx, "DROP TABLE notes"))
	must(0, tx.Commit())
	_, err := db.ExecContext(ctx, "SELECT * FROM missing")
	return []any{lengths, err.Error()}
}

type Product struct {
	ID    uint
	Name  string
	Cents int
}

var orm *gorm.DB

func useGorm(ctx context.Context, p Payload) any {
	if orm == nil {
		orm = must(gorm.Open(postgres.Open(postgresURL(p, "require"))))
	}
	products := orm.Table("products_" + p.Run).WithContext(ctx)
	must(0, products.AutoMigrate(&Product{}))
	must(0, products.Transaction(func(tx *gorm.DB) error {
		return tx.Create([]Product{{Name: "tea", Cents: 350}, {Name: "cake", Cents: 420}}).Error
	}))
	var found []Product
	must(0, products.Where("cents > ?", 400).Find(&found).Error)
	return found
}

var cache *redis.Client

func useRedis(ctx context.Context, p Payload) any {
	if cache == nil {
		cache = redis.NewClient(must(redis.ParseURL(p.Servers.Redis)))
	}
	must(cache.TxPipelined(ctx, func(pipe redis.Pipeliner) error {
		pipe.Set(ctx, p.Run, 40, time.Hour)
		pipe.IncrBy(ctx, p.Run, 2)
		return nil
	}))

	subscription := cache.Subscribe(ctx, p.Run)
	defer subscription.Close()
	must(subscription.Receive(ctx))
	messages := subscription.Channel()
	must(cache.Publish(ctx, p.Run, "hello").Result())

	isMissing := errors.Is(cache.Get(ctx, "missing").Err(), redis.Nil)
	return []any{must(cache.Get(ctx, p.Run).Int()), (<-messages).Payload, isMissing}
}
