// Package shop has what the application and its handlers share.
package shop

import (
	"context"
	"os"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// Email is the payload of a send_email job.
type Email struct {
	To      string `json:"to"`
	Subject string `json:"subject"`
	Body    string `json:"body"`
}

// Upload is the payload of a process_csv job.
type Upload struct {
	// File is the name of a file in the data directory.
	File string `json:"file"`
}

// Report is the payload of a generate_report job.
type Report struct {
	// The report covers the seven days before this one.
	Day time.Time `json:"day"`
}

// Schema creates the application's tables.
const Schema = `
	CREATE TABLE IF NOT EXISTS users (id bigserial PRIMARY KEY, email text NOT NULL UNIQUE);
	CREATE TABLE IF NOT EXISTS sales (
		file text, line int, day date, product text, cents bigint, PRIMARY KEY (file, line)
	)`

// Database returns the pool of this program. In a handler, `reuse = true` keeps it from one job to the next.
var Database = sync.OnceValues(func() (*pgxpool.Pool, error) {
	return pgxpool.New(context.Background(), os.Getenv("DATABASE_URL"))
})
