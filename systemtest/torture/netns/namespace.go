package netns

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"os/exec"
)

// Namespace is the network of one node. It has its own loopback device and a connection to the
// Network.
type Namespace struct {
	addr   netip.Addr
	device *os.File // reads packets from the node and writes packets to it
	handle *os.File // open file of the namespace
}

// Addr returns the address of the node in the Network.
func (ns *Namespace) Addr() netip.Addr { return ns.addr }

// Start starts a program in the namespace.
func (ns *Namespace) Start(cmd *exec.Cmd) error { return ns.Do(cmd.Start) }

// Dial opens a TCP connection from inside the namespace. address may be a loopback address there.
func (ns *Namespace) Dial(ctx context.Context, address string) (conn *net.TCPConn, err error) {
	err = ns.Do(func() error {
		var d net.Dialer
		c, err := d.DialContext(ctx, "tcp", address)
		if err != nil {
			return err
		}
		conn = c.(*net.TCPConn)
		return nil
	})
	return conn, err
}

func (ns *Namespace) close() error { return errors.Join(ns.device.Close(), ns.handle.Close()) }
