package port

import (
	"bufio"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// A socket that closes with unread bytes resets the connection, and drops what it has not sent yet.
func TestResponsesSurviveTheEndOfAConnection(t *testing.T) {
	const size = 256 << 10 // more than the client's socket takes, and less than the server's
	encrypt, forClients := withTLS(t)
	for name, c := range map[string]struct {
		raw  string
		want []int
	}{
		"close":               {get + "Connection: close\r\n\r\n", []int{200}},
		"a malformed request": {get + "\r\n" + get + "X\r\n\r\n", []int{200, 400}},
		"a rejected header":   {get + "\r\n" + get + strings.Repeat("X:\r\n", 101), []int{200, 431}},
	} {
		for _, scheme := range []string{"http", "https"} {
			t.Run(name+"/"+scheme, func(t *testing.T) {
				t.Parallel()
				ended := make(chan bool)
				_, address := newServer(t, func(w http.ResponseWriter, r *http.Request) {
					if err := r.Context().Value(connKey{}).(*conn).Conn.(*net.TCPConn).SetWriteBuffer(size); err != nil {
						t.Error(err)
					}
					w.Header().Set("Content-Length", strconv.Itoa(size))
					_, _ = w.Write(make([]byte, size))
				}, func(s *Config) {
					encrypt(s)
					s.Opened = func(by int) {
						if by < 0 {
							close(ended)
						}
					}
				})
				var client net.Conn = dial(t, address)
				if scheme == "https" {
					client = tls.Client(client, forClients)
				}
				if _, err := io.WriteString(client, c.raw+strings.Repeat(get+"\r\n", 1000)); err != nil {
					t.Fatal(err)
				}
				<-ended
				var got []int
				for r := bufio.NewReader(client); ; {
					a, err := http.ReadResponse(r, nil)
					if err != nil {
						break
					}
					if _, err := io.Copy(io.Discard, a.Body); err != nil {
						t.Fatal(err)
					}
					got = append(got, a.StatusCode)
				}
				if !slices.Equal(got, c.want) {
					t.Errorf("got %v, want %v", got, c.want)
				}
			})
		}
	}
}

func TestEndedConnectionsMakeRoomFirst(t *testing.T) {
	s, address := newServer(t, echo, func(s *Config) { s.Connections = 2 })
	idle := newClient(t, address)
	untilWaiting(t, s, &s.regular, 1)
	ended := newClient(t, address)
	ended.send(t, get+"Connection: close\r\n\r\n")
	if _, err := io.Copy(io.Discard, ended); err != nil {
		t.Fatal(err)
	}
	if got := [2]int{newClient(t, address).get(t), idle.get(t)}; got != [2]int{http.StatusOK, http.StatusOK} {
		t.Errorf("the new and the idle connection got %v", got)
	}
}

func TestRejectedHeadersDoNotCountAsLarge(t *testing.T) {
	s, address := newServer(t, echo, nil)
	c := newClient(t, address)
	if a, _ := exchange(t, c, c.reader, get+"X: "+strings.Repeat("x", 16<<10)); a.StatusCode != http.StatusRequestHeaderFieldsTooLarge {
		t.Fatalf("status %s", a.Status)
	}
	if n := s.largeHeaders.Load(); n != 0 {
		t.Errorf("%d large headers", n)
	}
}

// Whoever closes first keeps the port in the state TIME_WAIT, and clients have few ports.
func TestServerClosesTheSocketOfTLSFirst(t *testing.T) {
	encrypt, forClients := withTLS(t)
	_, address := newServer(t, func(_ http.ResponseWriter, r *http.Request) {
		r.Context().Value(connKey{}).(*conn).endResponses()
		<-r.Context().Done()
	}, encrypt)
	c := dialTLS(t, address, forClients)
	if _, err := io.WriteString(c, get+"\r\n"); err != nil {
		t.Fatal(err)
	}
	if err := c.SetReadDeadline(time.Now().Add(testDeadline / 2)); err != nil { // before the server's own limits
		t.Fatal(err)
	}
	if _, err := io.Copy(io.Discard, c.NetConn()); err != nil {
		t.Error(err)
	}
}
