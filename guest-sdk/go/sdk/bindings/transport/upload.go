//go:build wasip1

package transport

import (
	"errors"
	"fmt"
	"io"

	"plugin.local/jobq/bindings/hostcall"
	"plugin.local/jobq/bindings/poller"
	wasi "plugin.local/jobq/bindings/wasi_http_types"
	streams "plugin.local/jobq/bindings/wasi_io_streams"
	. "plugin.local/jobq/bindings/wit/types"
)

// errUploadEnded means that the host takes no more of a body. The response, or its error, says why.
var errUploadEnded = errors.New("the host has ended the upload")

// upload writes the request's content to body, which is nil if there is none, and closes the request's Body.
func upload(request *outgoingRequest, body *wasi.OutgoingBody) error {
	if request.Body != nil {
		defer request.Body.Close()
	}
	if body == nil {
		return nil
	}
	// Dropping an unfinished body aborts the request, so that the server can't take it for complete.
	defer body.Drop()
	if err := writeContent(request, body); err == errUploadEnded {
		return nil
	} else if err != nil {
		return err
	}
	trailers := None[*wasi.Fields]()
	if request.length < 0 && len(request.Trailer) > 0 {
		fields, err := toFields(request.Trailer)
		if err != nil {
			return err
		}
		trailers = Some(fields)
	}
	finished := hostcall.Receive(func() Result[Unit, wasi.ErrorCode] { return wasi.OutgoingBodyFinish(body, trailers) })
	if finished.IsErr() {
		return hostError(finished.Err(), request.origin)
	}
	return nil
}

func writeContent(request *outgoingRequest, body *wasi.OutgoingBody) error {
	stream := body.Write().Ok()
	defer stream.Drop()
	writer := streamWriter{stream, poller.NewEvent(stream.Subscribe())}
	defer writer.writable.Close()
	if request.length < 0 {
		_, err := io.Copy(writer, request.content)
		return err
	}
	written, err := io.Copy(writer, io.LimitReader(request.content, request.length))
	if err != nil {
		return err
	}
	excess, err := io.Copy(io.Discard, request.content)
	if err == nil && written+excess != request.length {
		return fmt.Errorf("http: ContentLength=%d with Body length %d", request.length, written+excess)
	}
	return err
}

// A streamWriter blocks only its own goroutine while the stream is full.
type streamWriter struct {
	stream   *streams.OutputStream
	writable *poller.Event
}

func (writer streamWriter) Write(data []byte) (written int, err error) {
	for written < len(data) {
		room := writer.stream.CheckWrite()
		if room.IsErr() {
			return written, uploadEnded(room.Err())
		}
		size := int(min(room.Ok(), uint64(len(data)-written)))
		if size == 0 {
			writer.writable.Wait(nil)
			continue
		}
		if result := writer.stream.Write(data[written : written+size]); result.IsErr() {
			return written, uploadEnded(result.Err())
		}
		written += size
	}
	return written, nil
}

func uploadEnded(failure streams.StreamError) error {
	if failure.Tag() == streams.StreamError_LastOperationFailed {
		failure.LastOperationFailed().Drop()
	}
	return errUploadEnded
}
