// A shop's web application. It leaves mail, imports and reports to background jobs.
package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/mail"
	"os"
	"path/filepath"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"example.com/shop/jobq/client"
	"example.com/shop/shop"
)

type app struct {
	db    *pgxpool.Pool
	queue *client.Client
}

func main() {
	db, err := shop.Database()
	if err != nil {
		log.Fatal(err)
	}
	if _, err := db.Exec(context.Background(), shop.Schema); err != nil {
		log.Fatal(err)
	}
	queue, err := client.New(client.Config{})
	if err != nil {
		log.Fatal(err)
	}

	app := &app{db: db, queue: queue}
	http.HandleFunc("POST /signup", app.handleSignup)
	http.HandleFunc("POST /sales", app.handleSales)
	log.Fatal(http.ListenAndServe("127.0.0.1:"+cmp.Or(os.Getenv("PORT"), "3000"), nil))
}

func (app *app) handleSignup(w http.ResponseWriter, r *http.Request) {
	address, err := mail.ParseAddress(r.FormValue("email"))
	if err != nil {
		http.Error(w, "`email` is not an address", http.StatusBadRequest)
		return
	}
	err = app.signUp(r.Context(), address.Address)
	switch {
	case errors.Is(err, errTaken):
		http.Error(w, err.Error(), http.StatusConflict)
	case err != nil:
		fail(w, err)
	default:
		w.WriteHeader(http.StatusCreated)
	}
}

var errTaken = errors.New("this address already has an account")

// signUp saves the user and the job for the welcome mail, or neither.
func (app *app) signUp(ctx context.Context, email string) error {
	return pgx.BeginFunc(ctx, app.db, func(tx pgx.Tx) error {
		inserted, err := tx.Exec(ctx, "INSERT INTO users (email) VALUES ($1) ON CONFLICT DO NOTHING", email)
		if err != nil {
			return err
		}
		if inserted.RowsAffected() == 0 {
			return errTaken
		}
		welcome := shop.Email{To: email, Subject: "Welcome", Body: "Thank you for signing up."}
		options := &client.JobOptions{Priority: client.Priority(1), MaxAttempts: 5}
		_, err = app.queue.EnqueueTx(ctx, client.Pgx(tx), "send_email", welcome, options)
		return err
	})
}

// handleSales takes a CSV file, and responds with the id of the job that imports it.
func (app *app) handleSales(w http.ResponseWriter, r *http.Request) {
	content, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 10<<20))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	id, err := app.importSales(r.Context(), content)
	if err != nil {
		fail(w, err)
		return
	}
	w.WriteHeader(http.StatusAccepted)
	fmt.Fprintln(w, id)
}

func (app *app) importSales(ctx context.Context, content []byte) (string, error) {
	// Naming the file after its content keeps a repeated upload from counting twice.
	upload := shop.Upload{File: fmt.Sprintf("%x.csv", sha256.Sum256(content))}
	if err := save(filepath.Join("data", upload.File), content); err != nil {
		return "", err
	}
	job, err := app.queue.Enqueue(ctx, "process_csv", upload, &client.JobOptions{Priority: client.Priority(10)})
	if err != nil {
		return "", err
	}

	// The key lets all of a day's uploads share one report.
	night := nextAt3AM(time.Now())
	options := &client.JobOptions{At: night, Key: night.Format(time.DateOnly)}
	_, err = app.queue.Enqueue(ctx, "generate_report", shop.Report{Day: night}, options)
	return job.ID, err
}

// save replaces a file in one step, because a job may be reading it.
func save(path string, content []byte) error {
	partial := path + "." + rand.Text()
	if err := os.WriteFile(partial, content, 0o644); err != nil {
		return err
	}
	return os.Rename(partial, path)
}

func nextAt3AM(now time.Time) time.Time {
	today := time.Date(now.Year(), now.Month(), now.Day(), 3, 0, 0, 0, now.Location())
	if today.After(now) {
		return today
	}
	return today.AddDate(0, 0, 1)
}

func fail(w http.ResponseWriter, err error) {
	log.Print(err)
	http.Error(w, "please try again", http.StatusInternalServerError)
}
