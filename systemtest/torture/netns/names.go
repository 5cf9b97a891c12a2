package netns

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"

	"golang.org/x/net/dns/dnsmessage"
)

// nameServers are the addresses at which a NameServer listens, inside each namespace.
var nameServers = []string{"127.0.53.1", "127.0.53.2"}

// NameServer answers the DNS queries of the namespaces that it serves. It knows only their host
// names, and asks no other server. All methods are safe for concurrent use.
type NameServer struct {
	resolvConf string
	isSilent   atomic.Bool
	ignored    atomic.Uint64
	running    sync.WaitGroup

	mu      sync.Mutex
	hosts   map[string]netip.Addr // by name, with the final dot
	sockets []net.PacketConn
}

// NewNameServer creates a server, and writes the resolver's configuration for it to a file.
func NewNameServer(resolvConf string) (*NameServer, error) {
	var lines []byte
	for _, address := range nameServers {
		lines = fmt.Appendf(lines, "nameserver %s\n", address)
	}
	if err := os.WriteFile(resolvConf, lines, 0o644); err != nil {
		return nil, err
	}
	return &NameServer{resolvConf: resolvConf, hosts: map[string]netip.Addr{}}, nil
}

// Serve answers the queries of a namespace from now on, and returns its host name.
func (s *NameServer) Serve(ns *Namespace) (host string, err error) {
	host = fmt.Sprintf("host%d.fastqueue.test", ns.addr.As4()[3])
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, isServed := s.hosts[host+"."]; isServed {
		return host, nil
	}
	s.hosts[host+"."] = ns.addr
	return host, ns.Do(func() error {
		for _, address := range nameServers {
			socket, err := net.ListenPacket("udp4", net.JoinHostPort(address, "53"))
			if err != nil {
				return fmt.Errorf("start name server: %w", err)
			}
			s.sockets = append(s.sockets, socket)
			s.running.Go(func() { s.answerAll(socket) })
		}
		return nil
	})
}

// Prefix returns the beginning of a command line whose program uses this server. The program gets
// its own /etc/resolv.conf in a mount namespace, and keeps the process ID of the command.
func (s *NameServer) Prefix() []string {
	const script = `mount --no-mtab --bind "$0" /etc/resolv.conf && exec "$@"`
	return []string{"unshare", "--mount", "--propagation=slave", "sh", "-c", script, s.resolvConf}
}

// SetSilent makes the server ignore all queries, or answer them again.
func (s *NameServer) SetSilent(isSilent bool) { s.isSilent.Store(isSilent) }

// Ignored returns the number of queries that arrived while the server was silent.
func (s *NameServer) Ignored() uint64 { return s.ignored.Load() }

// Close stops the server.
func (s *NameServer) Close() error {
	s.mu.Lock()
	var errs []error
	for _, socket := range s.sockets {
		errs = append(errs, socket.Close())
	}
	s.mu.Unlock()
	s.running.Wait()
	return errors.Join(errs...)
}

// answerAll answers queries until the socket is closed.
func (s *NameServer) answerAll(socket net.PacketConn) {
	query := make([]byte, 1<<16)
	for {
		size, from, err := socket.ReadFrom(query)
		if err != nil {
			return
		}
		if s.isSilent.Load() {
			s.ignored.Add(1)
		} else if response, err := s.answer(query[:size]); err == nil {
			_, _ = socket.WriteTo(response, from) // the resolver asks again
		}
	}
}

func (s *NameServer) answer(query []byte) ([]byte, error) {
	var parser dnsmessage.Parser
	header, err := parser.Start(query)
	if err != nil {
		return nil, err
	}
	question, err := parser.Question()
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	address, isKnown := s.hosts[question.Name.String()]
	s.mu.Unlock()
	response := dnsmessage.Message{
		Header:    dnsmessage.Header{ID: header.ID, Response: true, Authoritative: true},
		Questions: []dnsmessage.Question{question},
	}
	if !isKnown {
		response.RCode = dnsmessage.RCodeNameError
	} else if question.Type == dnsmessage.TypeA {
		response.Answers = []dnsmessage.Resource{{
			Header: dnsmessage.ResourceHeader{Name: question.Name, Class: dnsmessage.ClassINET},
			Body:   &dnsmessage.AResource{A: address.As4()},
		}}
	}
	return response.Pack()
}
