package main

import (
	"database/sql"

	_ "github.com/lib/pq"

	"plugin.local/jobq"
)

func main() {
	jobq.Handle(func(*jobq.Context, any) ([]string, error) { return sql.Drivers(), nil })
}
