//go:build wasip1

package transport

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"plugin.local/jobq"
	"plugin.local/jobq/bindings/hostcall"
	"plugin.local/jobq/bindings/poller"
	"plugin.local/jobq/bindings/wasi_http_outgoing_handler"
	wasi "plugin.local/jobq/bindings/wasi_http_types"
	. "plugin.local/jobq/bindings/wit/types"
)

// An outgoingRequest is a request with everything that net/http would add while writing it.
type outgoingRequest struct {
	*http.Request
	method string
	// origin names the server in errors.
	origin  string
	address string
	header  http.Header
	// content is nil if there is no body. Its length is -1 if it is unknown.
	content io.Reader
	length  int64
	// decompress is set if the transport, not the caller, asked for gzip.
	decompress     bool
	connectTimeout time.Duration
}

func (r route) prepare(request *http.Request, connectTimeout time.Duration) (*outgoingRequest, error) {
	outgoing := &outgoingRequest{
		Request:        request,
		method:         cmp.Or(request.Method, http.MethodGet),
		origin:         request.URL.Scheme + "://" + request.URL.Host,
		address:        r.address,
		header:         request.Header.Clone(),
		connectTimeout: connectTimeout,
	}
	outgoing.decompress = !r.transport.DisableCompression && outgoing.method != http.MethodHead &&
		request.Header.Get("Accept-Encoding") == "" && request.Header.Get("Range") == ""
	if err := outgoing.setContent(); err != nil {
		return nil, err
	}
	outgoing.completeHeader()
	return outgoing, nil
}

func (request *outgoingRequest) setContent() error {
	switch {
	case request.Body == nil && request.ContentLength != 0:
		return fmt.Errorf("http: Request.ContentLength=%d with nil Body", request.ContentLength)
	case request.Body == nil || request.Body == http.NoBody:
	case request.ContentLength > 0:
		request.content, request.length = request.Body, request.ContentLength
	case request.method == http.MethodGet || request.method == http.MethodHead:
		// For these methods, the host sends a body only if its length is known.
		content, err := io.ReadAll(request.Body)
		request.content, request.length = bytes.NewReader(content), int64(len(content))
		return err
	default:
		request.content, request.length = request.Body, -1
	}
	return nil
}

func (request *outgoingRequest) completeHeader() {
	header := request.header
	maps.DeleteFunc(header, func(name string, _ []string) bool {
		switch strings.ToLower(name) {
		case "host", "content-length", "transfer-encoding", "trailer", "connection", "keep-alive", "proxy-connection":
			return true
		}
		return false
	})
	if _, isSet := header["User-Agent"]; !isSet {
		header.Set("User-Agent", "Go-http-client/1.1")
	} else if header.Get("User-Agent") == "" {
		header.Del("User-Agent")
	}
	if request.decompress {
		header.Set("Accept-Encoding", "gzip")
	}
	expectsBody := slices.Contains([]string{http.MethodPost, http.MethodPut, http.MethodPatch}, request.method)
	if request.length > 0 || request.length == 0 && expectsBody {
		header.Set("Content-Length", strconv.FormatInt(request.length, 10))
	}
	if request.length < 0 && len(request.Trailer) > 0 {
		header.Set("Trailer", strings.Join(slices.Sorted(maps.Keys(request.Trailer)), ","))
	}
}

// start hands the request to the host. The body is nil if the request has none.
func (request *outgoingRequest) start(ctx context.Context) (*wasi.FutureIncomingResponse, *wasi.OutgoingBody, error) {
	// The host closes abandoned connections in the background, so it may briefly count more than there are slots in
	// use.
	for delay := 10 * time.Millisecond; ; delay *= 2 {
		outgoing, err := request.toWASI()
		if err != nil {
			return nil, nil, err
		}
		var body *wasi.OutgoingBody
		if request.length != 0 {
			body = outgoing.Body().Ok()
		}
		started := hostcall.Receive(func() Result[*wasi.FutureIncomingResponse, wasi.ErrorCode] {
			return wasi_http_outgoing_handler.Handle(outgoing, request.options())
		})
		if started.IsOk() {
			return started.Ok(), body, nil
		}
		if body != nil {
			body.Drop()
		}
		if started.Err().Tag() != wasi.ErrorCode_ConnectionLimitReached || delay > time.Second {
			return nil, nil, hostError(started.Err(), request.origin)
		}
		<-poller.After(delay, ctx.Done())
		if ctx.Err() != nil {
			return nil, nil, context.Cause(ctx)
		}
	}
}

func (request *outgoingRequest) toWASI() (*wasi.OutgoingRequest, error) {
	fields, err := toFields(request.header)
	if err != nil {
		return nil, err
	}
	scheme := wasi.MakeSchemeHttp()
	if request.URL.Scheme == "https" {
		scheme = wasi.MakeSchemeHttps()
	}
	// The request URI is absolute if URL.Opaque starts with the host.
	target := strings.TrimPrefix(request.URL.RequestURI(), request.origin)
	outgoing := wasi.MakeOutgoingRequest(fields)
	if target != hostcall.Text(target) ||
		outgoing.SetMethod(wasi.MakeMethodOther(request.method)).IsErr() ||
		outgoing.SetScheme(Some(scheme)).IsErr() ||
		outgoing.SetAuthority(Some(hostcall.Text(request.address))).IsErr() ||
		outgoing.SetPathWithQuery(Some(target)).IsErr() {
		outgoing.Drop()
		return nil, hostError(wasi.MakeErrorCodeHttpRequestUriInvalid(), request.origin)
	}
	return outgoing, nil
}

func (request *outgoingRequest) options() Option[*wasi.RequestOptions] {
	if request.connectTimeout == 0 {
		return None[*wasi.RequestOptions]()
	}
	options := wasi.MakeRequestOptions()
	options.SetConnectTimeout(Some(uint64(request.connectTimeout)))
	return Some(options)
}

func toFields(header http.Header) (*wasi.Fields, error) {
	fields := wasi.MakeFields()
	for _, name := range slices.Sorted(maps.Keys(header)) {
		for _, value := range header[name] {
			if fields.Append(name, []byte(strings.Trim(value, " \t"))).IsErr() {
				fields.Drop()
				return nil, &jobq.HTTPError{Kind: jobq.HTTPInvalid, Message: "jobq doesn't allow the header " + name}
			}
		}
	}
	return fields, nil
}
