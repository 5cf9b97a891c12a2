package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	// proxyCommand is the first argument with which this program starts itself as a proxy.
	proxyCommand = "delay-proxy"
	// probeInterval is the time between two measurements of the round trip.
	probeInterval = 50 * time.Millisecond
)

// delayProxy is a TCP proxy that adds a round-trip time between the nodes. It needs neither root nor a kernel with netem. It is a
// process of its own, so that its bytes do not wait for the goroutines of the load.
//
// The proxy of systemtest/torture would distort the figures: Go's timers make it late, and its small reads
// cost about a third more CPU time for large messages.
type delayProxy struct {
	addresses []string // one for each target
	echo      string   // returns all bytes after the same delays
	process   *process
}

func startDelayProxy(ctx context.Context, dir string, ports *ports, roundTrip time.Duration, targets []string) (*delayProxy, error) {
	found, err := ports.free(len(targets) + 2)
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	echoServer := loopback(found[len(targets)+1])
	p, args := &delayProxy{}, []string{proxyCommand, (roundTrip / 2).String(), echoServer}
	for i, target := range append(slices.Clone(targets), echoServer) {
		p.addresses = append(p.addresses, loopback(found[i]))
		args = append(args, p.addresses[i]+"="+target)
	}
	p.addresses, p.echo = p.addresses[:len(targets)], p.addresses[len(targets)]
	// A network takes no CPU time from the nodes, and does not wait for them. With one thread, the proxy wakes no other one for
	// each packet. Without the right to raise its priority, the measured round trip is longer.
	if p.process, err = startProcess(dir, []string{"GOMAXPROCS=1"}, self, args...); err != nil {
		return nil, err
	}
	_ = syscall.Setpriority(syscall.PRIO_PGRP, p.process.pid(), -20)
	return p, await(ctx, "proxy", []*process{p.process}, func(context.Context) error { // it opens the echo port last
		_, err := roundTripDuring(p.echo, func() {})
		return err
	})
}

func (p *delayProxy) stop() { p.process.kill() }

// roundTripDuring returns the median time that an echo takes during a call.
func roundTripDuring(echo string, during func()) (time.Duration, error) {
	conn, err := net.Dial("tcp", echo)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	done := make(chan struct{})
	go func() {
		defer close(done)
		during()
	}()
	var times []time.Duration
	for probe := []byte{0}; ; {
		began := time.Now()
		err := conn.SetDeadline(began.Add(tryTime))
		_, written := conn.Write(probe)
		_, read := conn.Read(probe)
		if err := errors.Join(err, written, read); err != nil {
			<-done
			return 0, err
		}
		times = append(times, time.Since(began))
		select {
		case <-time.After(probeInterval):
		case <-done:
			slices.Sort(times)
			return percentile(times, 0.5), nil
		}
	}
}

// serveDelayProxy runs until it fails. Its arguments are the delay of one direction, the address of
// an echo server that it starts, and routes of the form LISTEN=TARGET.
func serveDelayProxy(args []string) error {
	if len(args) < 3 {
		return errors.New("want a delay, an echo address and routes")
	}
	delay, err := time.ParseDuration(args[0])
	if err != nil {
		return err
	}
	failed := make(chan error)
	for _, route := range args[1:] {
		address, target, proxied := strings.Cut(route, "=")
		l, err := net.Listen("tcp", address)
		if err != nil {
			return err
		}
		handle := echoBack
		if proxied {
			handle = func(conn net.Conn) { forward(conn, target, delay) }
		}
		go func() { failed <- accept(l, handle) }()
	}
	return <-failed
}

// accept handles and closes each connection.
func accept(l net.Listener, handle func(net.Conn)) error {
	for {
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		go func() {
			defer conn.Close()
			handle(conn)
		}()
	}
}

func echoBack(conn net.Conn) { _, _ = io.Copy(conn, conn) } // the other side sees an error too

// forward connects to a target and delays both directions.
func forward(conn net.Conn, target string, delay time.Duration) {
	other, err := net.Dial("tcp", target)
	if err != nil {
		return // the node has not started yet
	}
	var directions sync.WaitGroup
	directions.Go(func() { copyLate(other, conn, delay) })
	directions.Go(func() { copyLate(conn, other, delay) })
	directions.Wait()
}

// copyLate writes all bytes a delay after it has read them, and then closes to. It goes on reading
// while bytes wait, so the delay does not limit the bandwidth.
func copyLate(to io.WriteCloser, from io.Reader, delay time.Duration) {
	type chunk struct {
		bytes []byte
		due   time.Time
	}
	chunks := make(chan chunk, 1024)
	go func() {
		defer close(chunks)
		buffer := make([]byte, 256<<10)
		for {
			n, err := from.Read(buffer)
			chunks <- chunk{bytes.Clone(buffer[:n]), time.Now().Add(delay)}
			if err != nil {
				return
			}
		}
	}()
	if a, err := newAlarm(); err == nil {
		defer a.close()
		for c := range chunks {
			if a.sleepUntil(c.due) != nil {
				break
			}
			if _, err := to.Write(c.bytes); err != nil {
				break
			}
		}
	}
	to.Close() // ends the other direction, which then closes from
	for range chunks {
	}
}
