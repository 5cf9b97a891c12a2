package port

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"
)

// withTLS makes a server accept HTTPS, and returns the configuration for its clients.
func withTLS(t testing.TB) (change func(*Config), forClients *tls.Config) {
	t.Helper()
	reference := httptest.NewTLSServer(nil) // for its certificate
	defer reference.Close()
	config := &tls.Config{Certificates: reference.TLS.Certificates, NextProtos: []string{"http/1.1"}}
	forClients = reference.Client().Transport.(*http.Transport).TLSClientConfig.Clone()
	forClients.ServerName, forClients.NextProtos = "example.com", nil
	return func(s *Config) { s.TLS = func() *tls.Config { return config } }, forClients
}

func dialTLS(t testing.TB, address string, config *tls.Config) *tls.Conn {
	t.Helper()
	c := tls.Client(dial(t, address), config)
	if err := c.Handshake(); err != nil {
		t.Fatal(err)
	}
	return c
}

// One port serves both protocols, with the same responses to valid and invalid requests.
func TestSameRequestsOverTLS(t *testing.T) {
	change, config := withTLS(t)
	_, address := newServer(t, echo, change)
	for name, raw := range wire {
		if name == "TLS" { // a handshake that never ends
			continue
		}
		got, want := responsesOn(dialTLS(t, address, config), raw), responsesTo(t, address, raw)
		if !slices.Equal(got, want) {
			t.Errorf("%s:\nHTTPS %s\nHTTP  %s", name, strings.Join(got, "\n      "), strings.Join(want, "\n      "))
		}
	}
}

func TestLostTLSClientsCancelRequests(t *testing.T) {
	change, config := withTLS(t)
	entered, ended := make(chan bool), make(chan error)
	_, address := newServer(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.TLS == nil {
			t.Error("the handler does not know that the request is encrypted")
		}
		entered <- r.Context().Err() != nil
		<-r.Context().Done()
		ended <- r.Context().Err()
	}, change)
	c := dialTLS(t, address, config)
	if _, err := io.WriteString(c, get+"\r\n"); err != nil {
		t.Fatal(err)
	}
	if <-entered {
		t.Error("the client has not disconnected yet")
	}
	if err := c.CloseWrite(); err != nil { // sends only the alert that closes the connection
		t.Fatal(err)
	}
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

// clientHello returns the first message of a handshake.
func clientHello(t testing.TB, config *tls.Config) []byte {
	t.Helper()
	ours, theirs := net.Pipe()
	go func() { _ = tls.Client(ours, config).Handshake() }() // ends with the pipe
	hello := make([]byte, 64<<10)
	n, err := theirs.Read(hello)
	if err != nil || theirs.Close() != nil || n < 100 {
		t.Fatalf("%d bytes, %v", n, err)
	}
	return hello[:n]
}

// A client that never finishes its handshake has the limits of one that never sends a request.
func TestUnfinishedHandshakes(t *testing.T) {
	change, config := withTLS(t)
	hello := string(clientHello(t, config))
	record := "\x16\x03\x01\x10\x00\x01\x00\xff\xff" + strings.Repeat("x", 4<<10-4) // the beginning of a message of 64 KiB
	for name, test := range map[string]struct {
		raw    string
		change func(*Config)
		then   func(*testing.T, *Server, string)
	}{
		"are limited in time": {hello, func(s *Config) { s.ReadHeader = 50 * time.Millisecond }, nil},
		"are limited in size": {strings.Repeat(record, 4), func(*Config) {}, nil},
		"make room for new connections": {hello, func(s *Config) { s.Connections = 1 }, func(t *testing.T, _ *Server, address string) {
			dialTLS(t, address, config)
		}},
		"do not delay a shutdown": {hello, func(*Config) {}, func(t *testing.T, s *Server, _ string) {
			if err := s.Shutdown(t.Context()); err != nil {
				t.Error(err)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s, address := newServer(t, echo, func(s *Config) { change(s); test.change(s) })
			c := dial(t, address)
			if _, err := io.WriteString(c, test.raw); err != nil {
				t.Fatal(err)
			}
			if test.then != nil {
				if first, err := bufio.NewReader(c).ReadByte(); err != nil || first != handshakeRecord {
					t.Fatalf("the server does not respond to the handshake: %d, %v", first, err)
				}
				test.then(t, s, address)
			}
			if _, err := io.Copy(io.Discard, c); err != nil && !strings.Contains(err.Error(), "reset") { // until the server closes the connection, or the deadline of the test
				t.Error(err)
			}
		})
	}
}
