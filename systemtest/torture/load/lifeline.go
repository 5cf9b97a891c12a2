package load

import (
	"context"
	"errors"
	"io"
	"net/http"
)

var errKilled = errors.New("the worker was killed")

// lifeline is the transport of a worker that can be killed. To the nodes, its end looks like that of a process: all
// connections close at once, and no further request arrives.
type lifeline struct {
	base  http.RoundTripper
	alive context.Context
	cut   context.CancelFunc
}

func newLifeline(base http.RoundTripper) *lifeline {
	alive, cut := context.WithCancel(context.Background())
	return &lifeline{base, alive, cut}
}

func (l *lifeline) RoundTrip(request *http.Request) (*http.Response, error) {
	if l.alive.Err() != nil {
		return nil, errKilled
	}
	ctx, cancel := context.WithCancel(request.Context())
	context.AfterFunc(l.alive, cancel)
	response, err := l.base.RoundTrip(request.WithContext(ctx))
	if err == nil && response.StatusCode == http.StatusSwitchingProtocols {
		stream := response.Body.(io.ReadWriteCloser)
		context.AfterFunc(l.alive, func() { _ = stream.Close() }) // the client may have closed it
		response.Body = mortalStream{stream, l.alive}
	}
	return response, err
}

// mortalStream lets no frame pass between the cut and the end of the connection.
type mortalStream struct {
	io.ReadWriteCloser
	alive context.Context
}

func (s mortalStream) Read(b []byte) (int, error) {
	n, err := s.ReadWriteCloser.Read(b)
	if s.alive.Err() != nil {
		return 0, errKilled
	}
	return n, err
}

func (s mortalStream) Write(b []byte) (int, error) {
	if s.alive.Err() != nil {
		return 0, errKilled
	}
	return s.ReadWriteCloser.Write(b)
}
