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
