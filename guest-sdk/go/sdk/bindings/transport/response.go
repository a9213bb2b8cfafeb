//go:build wasip1

package transport

import (
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"runtime"
	"strconv"
	"strings"

	"plugin.local/jobq/bindings/hostcall"
	wasi "plugin.local/jobq/bindings/wasi_http_types"
)

// newResponse takes ownership of incoming. It calls release once the response no longer needs its connection.
func newResponse(request *outgoingRequest, incoming *wasi.IncomingResponse, release func()) *http.Response {
	defer incoming.Drop()
	status := int(incoming.Status())
	response := &http.Response{
		Status:     strings.TrimSpace(fmt.Sprintf("%d %s", status, http.StatusText(status))),
		StatusCode: status,
		Proto:      "HTTP/1.1",
		ProtoMajor: 1,
		ProtoMinor: 1,
		Header:     toHeader(incoming.Headers()),
		Body:       http.NoBody,
	}
	response.ContentLength = contentLength(response)
	if request.method == http.MethodHead || response.ContentLength == 0 {
		release()
		return response
	}
	announceTrailers(response)
	body := &responseBody{response: response, download: startDownload(request, incoming.Consume().Ok(), release)}
	runtime.AddCleanup(body, (*download).close, body.download)
	if request.decompress && strings.EqualFold(response.Header.Get("Content-Encoding"), "gzip") {
		response.Header.Del("Content-Encoding")
		response.Header.Del("Content-Length")
		response.ContentLength, response.Uncompressed = -1, true
		response.Body = &gzipBody{ReadCloser: body}
	} else {
		response.Body = body
	}
	return response
}

// toHeader takes ownership of fields.
func toHeader(fields *wasi.Fields) http.Header {
	defer fields.Drop()
	header := http.Header{}
	for _, entry := range hostcall.Receive(fields.Entries) {
		header.Add(entry.F0, string(entry.F1))
	}
	return header
}

// contentLength returns -1 if the length is unknown.
func contentLength(response *http.Response) int64 {
	if response.StatusCode == http.StatusNoContent || response.StatusCode == http.StatusNotModified {
		return 0
	}
	length, err := strconv.ParseInt(response.Header.Get("Content-Length"), 10, 64)
	if err != nil {
		return -1
	}
	return length
}

// announceTrailers moves the names in the header Trailer to the keys of response.Trailer.
func announceTrailers(response *http.Response) {
	names := strings.Fields(strings.ReplaceAll(strings.Join(response.Header["Trailer"], ","), ",", " "))
	if len(names) == 0 {
		return
	}
	response.Header.Del("Trailer")
	response.Trailer = http.Header{}
	for _, name := range names {
		response.Trailer[http.CanonicalHeaderKey(name)] = nil
	}
}

// A responseBody is the caller's only reference to a download, which is closed when the body becomes unreachable.
type responseBody struct {
	response *http.Response
	download *download
}

func (body *responseBody) Read(buffer []byte) (int, error) {
	defer runtime.KeepAlive(body)
	n, err := body.download.read(buffer)
	if trailers := body.download.trailers; errors.Is(err, io.EOF) && len(trailers) > 0 {
		if body.response.Trailer == nil {
			body.response.Trailer = http.Header{}
		}
		maps.Copy(body.response.Trailer, trailers)
	}
	return n, err
}

func (body *responseBody) Close() error {
	body.download.close()
	return nil
}

// A gzipBody decompresses a body. It reads nothing until it is read itself.
type gzipBody struct {
	io.ReadCloser
	reader *gzip.Reader
	err    error
}

func (body *gzipBody) Read(buffer []byte) (int, error) {
	if body.reader == nil && body.err == nil {
		body.reader, body.err = gzip.NewReader(body.ReadCloser)
	}
	if body.err != nil {
		return 0, body.err
	}
	return body.reader.Read(buffer)
}
