package main

import (
	"context"
	"log"
	"os"

	"github.com/jackc/pgx/v5/pgxpool"

	"example.com/bench/jobq"
)

type event struct {
	N int32 `json:"n"`
}

func main() {
	pool, err := pgxpool.New(context.Background(), os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	jobq.Handle(func(ctx *jobq.Context, event event) (any, error) {
		_, err := pool.Exec(ctx, "INSERT INTO events (n) VALUES ($1)", event.N)
		return nil, err
	})
}
