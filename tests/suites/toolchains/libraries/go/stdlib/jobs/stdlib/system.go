package main

import (
	"bytes"
	"crypto/ed25519"
	cryptorand "crypto/rand"
	"embed"
	"errors"
	"html/template"
	"log"
	"log/slog"
	"math/rand/v2"
	"mime"
	"os"
	"os/exec"
	"strings"
	"time"

	"plugin.local/jobq"
)

//go:embed templates
var templates embed.FS

var (
	greetingInVariable = os.Getenv("GREETING")
	greetingInInit     string
	tokyo              = must(time.LoadLocation("Asia/Tokyo"))
	logged             bytes.Buffer
)

func init() {
	greetingInInit = os.Getenv("GREETING")
	log.SetOutput(&logged)
	log.SetFlags(log.Lshortfile)
}

var noon = time.Date(2026, 3, 29, 12, 0, 0, 0, time.UTC)

var system = map[string]check{
	"environment":  func(*jobq.Context, Payload) any { return []string{greetingInVariable, greetingInInit} },
	"program_name": func(*jobq.Context, Payload) any { return os.Args[0] != "" },
	"time_zones": func(*jobq.Context, Payload) any {
		_, unknown := time.LoadLocation("Mars/Olympus")
		berlin := must(time.LoadLocation("Europe/Berlin"))
		return []string{
			noon.In(tokyo).String(), noon.In(berlin).String(), noon.In(berlin).AddDate(0, 0, -1).String(),
			noon.Local().String(), unknown.Error(),
		}
	},
	"local_time_zone": func(*jobq.Context, Payload) any {
		// The zone is read on first use.
		must(0, os.Setenv("TZ", "America/New_York"))
		return noon.Local().String()
	},
	"random": func(*jobq.Context, Payload) any {
		public, private, err := ed25519.GenerateKey(nil)
		return []any{
			cryptorand.Text() != cryptorand.Text(),
			rand.Uint64() != rand.Uint64(),
			rand.New(rand.NewPCG(1, 2)).Perm(5),
			ed25519.Verify(must(public, err), []byte("text"), ed25519.Sign(private, []byte("text"))),
		}
	},
	"embedded_template": func(*jobq.Context, Payload) any {
		var page strings.Builder
		letter := must(template.ParseFS(templates, "templates/*.html"))
		must(0, letter.Execute(&page, map[string]any{"Name": "<Zoë>", "Amount": 12.5}))
		return page.String()
	},
	"mime_types": func(*jobq.Context, Payload) any {
		var types []string
		for _, extension := range strings.Fields(".csv .docx .html .jpg .json .mp4 .pdf .png .svg .txt .xlsx .zip") {
			types = append(types, mime.TypeByExtension(extension))
		}
		return types
	},
	"log_set_up_in_init": func(*jobq.Context, Payload) any {
		log.Print("text")
		return logged.String()
	},
	"invalid_utf8": func(ctx *jobq.Context, _ Payload) any {
		slog.Info("caf\xe9")
		ctx.Progress(1, "caf\xe9")
		return errors.New("bad name: caf\xe9")
	},
	"subprocess": func(*jobq.Context, Payload) any { return exec.Command("/bin/true").Run() },
	"exit": func(*jobq.Context, Payload) any {
		os.Exit(0)
		return nil
	},
}
