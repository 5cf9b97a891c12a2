package cli

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"syscall"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// tlsProbeTime limits the check whether a port expects TLS.
const tlsProbeTime = 2 * time.Second

// WithAddressHint adds advice to the error of a request that got no response because its address is
// wrong.
func WithAddressHint(ctx context.Context, err error) error {
	failed, _ := errors.AsType[*client.Error](err)
	if failed == nil || failed.Status != 0 || ctx.Err() != nil {
		return err
	}
	request, _ := errors.AsType[*url.Error](failed)
	if request == nil {
		return err
	}
	address, parseErr := url.Parse(request.URL)
	if parseErr != nil {
		return err
	}
	op, _ := errors.AsType[*net.OpError](err)
	switch {
	case errors.Is(err, syscall.ECONNREFUSED) && address.Port() == "":
		return fmt.Errorf("%w. Nodes listen on port %s by default: try %s:%[2]s", err, defaultHTTPPort, address.Scheme+"://"+address.Host)
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("%w. Start a node with `fastqueue serve`, or give the address of a running one with --url", err)
	case HasError[*net.DNSError](err):
		return fmt.Errorf("%w. Give the address of a node with --url", err)
	case errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("%w. Use http://%s, or start the node with --tls-cert", err, address.Host)
	case HasError[x509.UnknownAuthorityError](err):
		return fmt.Errorf("%w. If the nodes have a private authority, give its certificate with --ca-file or $%s", err, VariableName("ca-file"))
	case HasError[x509.HostnameError](err):
		return fmt.Errorf("%w. Use one of its names in --url, or add this one to the certificate", err)
	case address.Scheme == "http" && (op == nil || op.Op != "dial") && speaksTLS(ctx, address.Host):
		// The server could not read the request, so it has changed nothing.
		return WithExitCode(fmt.Errorf("%s expects TLS and is not the HTTP API of a node. If it is the cluster port (9081 by default), "+
			"give the HTTP port of that node (9080 by default); otherwise use https://%[1]s", address.Host), ExitUnavailable)
	}
	return err
}

// HasError reports whether an error has this type or wraps one that does.
func HasError[T error](err error) bool {
	_, ok := errors.AsType[T](err)
	return ok
}

// speaksTLS reports whether a port accepts a TLS handshake.
func speaksTLS(ctx context.Context, hostPort string) bool {
	ctx, cancel := context.WithTimeout(ctx, tlsProbeTime)
	defer cancel()
	d := tls.Dialer{Config: &tls.Config{InsecureSkipVerify: true}} // the check sends nothing that a wrong server could misuse
	conn, err := d.DialContext(ctx, "tcp", hostPort)
	return err == nil && conn.Close() == nil
}
