// One component with the handlers of process_csv and generate_report.
package main

import (
	"encoding/csv"
	"fmt"
	"io"
	"os"
	"path"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"example.com/shop/jobq"
	"example.com/shop/shop"
)

func main() {
	jobq.HandleType("process_csv", processCSV)
	jobq.HandleType("generate_report", generateReport)
}

type sale struct {
	day     time.Time
	product string
	cents   int64
}

// processCSV returns the number of sales in the file. Running it again adds no rows.
func processCSV(ctx *jobq.Context, upload shop.Upload) (int, error) {
	file, err := os.Open(path.Join("/data", upload.File))
	if err != nil {
		return 0, err
	}
	defer file.Close()
	sales, err := parseSales(file)
	if err != nil {
		return 0, jobq.Fatal("%v", err)
	}

	db, err := shop.Database()
	if err != nil {
		return 0, err
	}
	const insert = "INSERT INTO sales VALUES ($1, $2, $3, $4, $5) ON CONFLICT DO NOTHING"
	var batch pgx.Batch
	for index, sale := range sales {
		batch.Queue(insert, upload.File, index+1, sale.day, sale.product, sale.cents)
	}
	return len(sales), db.SendBatch(ctx, &batch).Close()
}

// parseSales reads lines such as `2030-01-31,tea,450`.
func parseSales(file io.Reader) ([]sale, error) {
	reader := csv.NewReader(file)
	reader.FieldsPerRecord = 3
	records, err := reader.ReadAll()
	if err != nil {
		return nil, err
	}
	var sales []sale
	for index, record := range records {
		day, err := time.Parse(time.DateOnly, record[0])
		if err != nil {
			return nil, fmt.Errorf("line %d: %q is not a date", index+1, record[0])
		}
		cents, err := strconv.ParseInt(record[2], 10, 64)
		if err != nil {
			return nil, fmt.Errorf("line %d: %q is not a number of cents", index+1, record[2])
		}
		sales = append(sales, sale{day: day, product: record[1], cents: cents})
	}
	return sales, nil
}

// generateReport writes each product's sales of a week, and returns the name of the file.
func generateReport(ctx *jobq.Context, report shop.Report) (string, error) {
	db, err := shop.Database()
	if err != nil {
		return "", err
	}
	day := report.Day.Format(time.DateOnly)
	rows, err := db.Query(ctx, `SELECT product, sum(cents) FROM sales
		WHERE day >= $1::date - 7 AND day < $1::date GROUP BY product ORDER BY product`, day)
	if err != nil {
		return "", err
	}

	var text []byte
	var product string
	var cents int64
	_, err = pgx.ForEachRow(rows, []any{&product, &cents}, func() error {
		text = fmt.Appendf(text, "%s: %.2f\n", product, float64(cents)/100)
		return nil
	})
	if err != nil {
		return "", err
	}
	name := "weekly-" + day + ".txt"
	return name, os.WriteFile(path.Join("/reports", name), text, 0o644)
}
