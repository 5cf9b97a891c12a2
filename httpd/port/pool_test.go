package port

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strconv"
	"testing"
	"time"
)

// client is one connection to a server.
type client struct {
	*net.TCPConn
	reader *bufio.Reader
}

func newClient(t *testing.T, address string) client {
	t.Helper()
	c := dial(t, address)
	return client{c, bufio.NewReader(c)}
}

func (c client) send(t *testing.T, raw string) {
	t.Helper()
	if _, err := io.WriteString(c, raw); err != nil {
		t.Fatal(err)
	}
}

// get sends a request and returns the status of the response, or 0 if the server has closed the
// connection.
func (c client) get(t *testing.T) int {
	t.Helper()
	if _, err := io.WriteString(c, get+"\r\n"); err != nil {
		return 0
	}
	a, err := http.ReadResponse(c.reader, nil)
	if err != nil {
		return 0
	}
	if _, err := io.Copy(io.Discard, a.Body); err != nil {
		t.Fatal(err)
	}
	return a.StatusCode
}

// untilWaiting waits until this many connections wait for their clients.
func untilWaiting(t *testing.T, s *Server, p *pool, want int) {
	t.Helper()
	for began := time.Now(); ; time.Sleep(time.Millisecond) {
		s.mu.Lock()
		got := p.waiting.Len()
		s.mu.Unlock()
		if got == want {
			return
		}
		if time.Since(began) > testDeadline {
			t.Fatalf("%d connections wait, want %d", got, want)
		}
	}
}

// The connections wait in different ways. Each new connection replaces the one that has waited
// longest.
func TestLongestWaitingConnectionCloses(t *testing.T) {
	uploading, broken := make(chan bool, 1), make(chan error, 1)
	s, address := newServer(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			uploading <- true
		}
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			broken <- err
		}
	}, func(s *Config) { s.Connections = 4 })
	idle, silent, header, body := newClient(t, address), client{}, client{}, client{}
	if status := idle.get(t); status != http.StatusOK {
		t.Fatalf("status %d", status)
	}
	untilWaiting(t, s, &s.regular, 1)
	silent = newClient(t, address)
	untilWaiting(t, s, &s.regular, 2)
	header = newClient(t, address)
	header.send(t, get)
	untilWaiting(t, s, &s.regular, 3)
	body = newClient(t, address)
	body.send(t, post+"Content-Length: 10\r\n\r\nabc")
	<-uploading
	untilWaiting(t, s, &s.regular, 4)
	if status := idle.get(t); status != http.StatusOK { // now it has waited for the shortest time
		t.Fatalf("status %d", status)
	}
	untilWaiting(t, s, &s.regular, 4)
	for i, closed := range []client{silent, header, body, idle} {
		if status := newClient(t, address).get(t); status != http.StatusOK {
			t.Errorf("new connection %d: status %d", i, status)
		}
		if _, err := closed.reader.ReadByte(); err == nil {
			t.Errorf("connection %d got a response", i)
		}
		untilWaiting(t, s, &s.regular, 4)
	}
	if err := <-broken; err == nil {
		t.Error("the handler did not get an error for the body that was cut off")
	}
}

// Every connection has a response that its client does not read.
func TestUnreadResponsesBlockNoClients(t *testing.T) {
	const size = 32 << 20 // more than the kernel takes
	broken := make(chan error, 2)
	s, address := newServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			return
		}
		w.Header().Set("Content-Length", strconv.Itoa(size))
		_, err := w.Write(make([]byte, size))
		broken <- err
	}, func(s *Config) { s.Connections = 2 })
	for range 2 {
		c := newClient(t, address)
		c.send(t, get+"\r\n")
		if _, err := c.reader.ReadByte(); err != nil {
			t.Fatal(err)
		}
	}
	untilWaiting(t, s, &s.regular, 2)
	c := newClient(t, address)
	c.send(t, post+"\r\n")
	if a, _ := readResponse(t, c.reader); a.StatusCode != http.StatusOK {
		t.Errorf("another client: %s", a.Status)
	}
	if err := <-broken; err == nil {
		t.Error("the handler did not get an error for the response that was cut off")
	}
}

// Every connection has a request in progress. New connections then get one response from WhenFull,
// even if there are more of them than spareConnections.
func TestFullServer(t *testing.T) {
	entered, leave := make(chan bool), make(chan bool)
	s, address := newServer(t, func(http.ResponseWriter, *http.Request) {
		entered <- true
		<-leave
	}, func(s *Config) { s.Connections = 2 })
	busy := []client{newClient(t, address), newClient(t, address)}
	for _, c := range busy {
		c.send(t, get+"\r\n")
		<-entered
	}
	for range 2 * spareConnections {
		newClient(t, address).send(t, get)
	}
	c := newClient(t, address)
	if status := c.get(t); status != http.StatusServiceUnavailable {
		t.Errorf("status %d", status)
	}
	expectEnd(t, c.reader)
	if n := s.openConnections(); n > 2+spareConnections {
		t.Errorf("%d connections are open", n)
	}
	// Either handler can get the first value, so both must leave before a response is certain.
	for range busy {
		leave <- true
	}
	for _, c := range busy {
		readResponse(t, c.reader)
	}
	untilWaiting(t, s, &s.regular, 2)
	c = newClient(t, address)
	c.send(t, get+"\r\n")
	<-entered
	leave <- true
	if a, _ := readResponse(t, c.reader); a.StatusCode != http.StatusOK {
		t.Errorf("after the requests: %s", a.Status)
	}
}

func (s *Server) openConnections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.regular.open) + len(s.spare.open)
}

// Opened also counts connections that new ones replace.
func TestOpenedCountsConnections(t *testing.T) {
	opened := make(chan int, 10)
	s, address := newServer(t, echo, func(s *Config) { s.Connections, s.Opened = 1, func(by int) { opened <- by } })
	for range 3 {
		if status := newClient(t, address).get(t); status != http.StatusOK {
			t.Errorf("status %d", status)
		}
		untilWaiting(t, s, &s.regular, 1)
	}
	open := 0
	for range 5 { // three beginnings and two ends
		open += <-opened
	}
	if open != 1 {
		t.Errorf("%d connections are open", open)
	}
}
