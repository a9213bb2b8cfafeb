package main

import (
	"bytes"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"strings"

	"plugin.local/jobq"
)

// fetchedEarly is requested while packages are initialised. Nothing is granted at this address, and nothing listens.
var fetchedEarly = errorOf(http.Get("http://127.0.0.1:9/"))

var requests = map[string]check{
	"get": func(_ *jobq.Context, p Payload) any {
		return []any{
			decoded(http.Get(p.Servers.Httpbin + "/get?q=caf%C3%A9&q=a+b")),
			decoded(http.Get(p.Servers.HttpbinPlain + "/anything/a b/ü")),
		}
	},
	"during_init": func(*jobq.Context, Payload) any { return fetchedEarly },
	"methods": func(_ *jobq.Context, p Payload) any {
		var echoes []any
		for _, method := range []string{"GET", "POST", "PUT", "PATCH", "DELETE"} {
			for _, body := range []io.Reader{nil, strings.NewReader("text")} {
				request := must(http.NewRequest(method, p.Servers.Httpbin+"/anything", body))
				echoes = append(echoes, decoded(http.DefaultClient.Do(request)))
			}
		}
		return echoes
	},
	"unknown_length": func(_ *jobq.Context, p Payload) any {
		var echoes []any
		for _, method := range []string{"GET", "POST"} {
			for _, text := range []string{"", "text"} {
				body := io.MultiReader(strings.NewReader(text))
				request := must(http.NewRequest(method, p.Servers.Probe+"/upload", body))
				echoes = append(echoes, decoded(http.DefaultClient.Do(request)))
			}
		}
		return echoes
	},
	"headers": func(_ *jobq.Context, p Payload) any {
		request := must(http.NewRequest("GET", p.Servers.Httpbin+"/headers", nil))
		request.SetBasicAuth("user", "secret")
		request.Header["X-Twice"] = []string{"a", " b "}
		request.Header.Set("User-Agent", "")
		request.Header.Set("Host", "ignored.example")
		response := must(http.Get(p.Servers.Httpbin + "/response-headers?x-twice=1&x-twice=2"))
		return []any{decoded(http.DefaultClient.Do(request)), response.Header["X-Twice"], response.ContentLength}
	},
	"forms": func(_ *jobq.Context, p Payload) any {
		var body bytes.Buffer
		form := multipart.NewWriter(&body)
		must(0, form.SetBoundary("boundary"))
		must(must(form.CreateFormFile("file", "a.bin")).Write([]byte{0, 255, 1}))
		must(0, form.Close())
		return []any{
			decoded(http.PostForm(p.Servers.Httpbin+"/post", url.Values{"name": {"Zoë"}})),
			decoded(http.Post(p.Servers.Httpbin+"/post", form.FormDataContentType(), &body)),
		}
	},
	"file_upload": func(_ *jobq.Context, p Payload) any {
		file := must(os.CreateTemp("", "upload"))
		defer os.Remove(file.Name())
		must(file.Write(bytes.Repeat([]byte("0123456789"), 100_000)))
		must(file.Seek(0, io.SeekStart))
		return []any{decoded(http.Post(p.Servers.Probe+"/upload", "text/plain", file))}
	},
	"statuses": func(_ *jobq.Context, p Payload) any {
		describe := func(response *http.Response, err error) []any {
			return []any{must(response, err).StatusCode, response.ContentLength, digest(response, nil)}
		}
		return []any{
			describe(http.Get(p.Servers.Httpbin + "/status/204")),
			describe(http.Get(p.Servers.Httpbin + "/status/304")),
			describe(http.Get(p.Servers.Httpbin + "/status/418")),
			describe(http.Head(p.Servers.Httpbin + "/html")),
			describe(http.Get(p.Servers.Probe + "/download/70000?chunked")),
		}
	},
	"gzip": func(_ *jobq.Context, p Payload) any {
		automatic := must(http.Get(p.Servers.Httpbin + "/gzip"))
		request := must(http.NewRequest("GET", p.Servers.Httpbin+"/gzip", nil))
		request.Header.Set("Accept-Encoding", "gzip")
		manual := must(http.DefaultClient.Do(request))
		return []any{
			automatic.Uncompressed, automatic.ContentLength, automatic.Header["Content-Encoding"],
			decoded(automatic, nil),
			manual.Uncompressed, manual.Header["Content-Encoding"], must(io.ReadAll(manual.Body))[:2],
		}
	},
	"redirects": func(_ *jobq.Context, p Payload) any {
		post := func(status string) object {
			target := p.Servers.Httpbin + "/redirect-to?url=/anything&status_code=" + status
			return decoded(http.Post(target, "text/plain", strings.NewReader("text")))
		}
		return []any{
			must(http.Get(p.Servers.Httpbin + "/redirect/8")).Request.URL.Path,
			errorOf(http.Get(p.Servers.Httpbin + "/redirect/12")).Error(),
			post("303"),
			post("307"),
		}
	},
	"cookies": func(_ *jobq.Context, p Payload) any {
		client := http.Client{Jar: must(cookiejar.New(nil))}
		return decoded(client.Get(p.Servers.Httpbin + "/cookies/set?a=1&b=2"))
	},
	"file_protocol": func(*jobq.Context, Payload) any {
		file := must(os.CreateTemp("", "served"))
		defer os.Remove(file.Name())
		must(file.WriteString("text"))
		transport := &http.Transport{}
		transport.RegisterProtocol("file", http.NewFileTransport(http.Dir("/")))
		return digest((&http.Client{Transport: transport}).Get("file://" + file.Name()))
	},
	"background_request": func(_ *jobq.Context, p Payload) any {
		// Only a request that is sent and answered after the handler has returned can fail the attempt.
		go func() { panic(decoded(http.Post(p.Servers.Probe+"/count/"+p.Run, "", nil))["count"] == 1.0) }()
		return nil
	},
}
