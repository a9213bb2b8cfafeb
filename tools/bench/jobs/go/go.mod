module example.com/bench

go 1.27

require github.com/jackc/pgx/v5 v5.9.2
