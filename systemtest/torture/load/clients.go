package load

import (
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// urls returns the addresses of the nodes, starting with node i. It leaves out a node that a fault
// adds for a while, because a client that kept its address would fail during the next fault.
func (l *Load) urls(i int) []string {
	urls := make([]string, len(l.nodes))
	for k := range urls {
		urls[k] = l.nodes[(i+k)%len(urls)].URL()
	}
	return urls
}

// connect creates the clients that the workers share.
func (l *Load) connect() (err error) {
	config := l.users[0].with(client.Config{URLs: l.urls(0), Transport: l.base})
	if l.allNodes, err = l.cluster.NewClient(config); err != nil {
		return err
	}
	for _, n := range l.nodes {
		config.URLs, config.Protocol = []string{n.URL()}, client.OnlyHTTP
		single, err := l.cluster.NewClient(config)
		if err != nil {
			return err
		}
		l.oneNode = append(l.oneNode, single)
		config.Protocol = client.OnlyStream
		if single, err = l.cluster.NewClient(config); err != nil {
			return err
		}
		l.oneStream = append(l.oneStream, single)
	}
	return nil
}

// retries reports whether the client of a worker retries until an election is over. Every second
// one does.
func (l *Load) retries(worker int) bool { return worker/len(l.nodes)%2 == 1 }

// protocolOf returns how a worker sends single messages. Five is no multiple of the usual numbers of nodes and users.
func (l *Load) protocolOf(worker int) client.Protocol {
	if !l.o.Streams {
		return client.OnlyHTTP
	}
	return []client.Protocol{client.OnlyHTTP, client.OnlyStream, client.OnlyHTTP, client.OnlyStream, client.Automatic}[worker%5]
}

// connect creates the clients of a worker.
func (w *worker) connect() (err error) {
	w.protocol = w.protocolOf(w.number)
	if w.api, err = w.client(w.number, w.protocol); err == nil && w.protocol == client.Automatic {
		w.receiver, err = w.client(w.number, client.OnlyHTTP)
	}
	return err
}

func (l *Load) client(worker int, protocol client.Protocol) (*client.Client, error) {
	if l.o.Clients != nil {
		return l.o.Clients(worker, l.base)
	}
	u := l.users[worker%len(l.users)]
	var patience time.Duration
	if l.retries(worker) {
		patience = clientRetryTimeout
	}
	config := u.with(client.Config{URLs: l.urls(worker), RetryTimeout: patience, Protocol: protocol})
	if protocol != client.Automatic { // with a transport, it would never open a stream
		config.Transport = l.base
	}
	return l.cluster.NewClient(config)
}
