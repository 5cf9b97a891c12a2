package node

import (
	"errors"
	"fmt"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/httpd"
)

func (o *Options) checkTLS() error {
	switch {
	case (o.tls.Certificate == "") != (o.tls.Key == ""):
		return errors.New("--tls-cert and --tls-key belong together: give both, which can be the same file")
	case o.tls.ClientCA != "" && o.tls.Certificate == "":
		return errors.New("--tls-client-ca needs HTTPS: give --tls-cert and --tls-key, too")
	case o.tls.ClientCA != "" && o.plainHTTP:
		return errors.New("--plain-http would let clients in without the certificate that --tls-client-ca demands: give only one of them")
	}
	return nil
}

// APIURL returns the address under which clients reach the HTTP API.
func (o *Options) APIURL() string {
	if o.tls.Certificate != "" {
		return "https://" + o.advertiseHTTP
	}
	return "http://" + o.advertiseHTTP
}

// encryptionFlags returns the flags that make another node serve other machines like this one.
func (o *Options) encryptionFlags() string {
	switch {
	case o.tls.Certificate != "":
		return " --tls-cert FILE --tls-key FILE"
	case o.plainHTTP:
		return " --plain-http"
	}
	return ""
}

// encryptionHere explains to the operator how other machines reach this node.
func (o *Options) encryptionHere() string {
	switch {
	case o.plainHTTP:
		return "served without encryption (--plain-http), so something else has to encrypt"
	case o.tls.ClientCA != "":
		return "served with HTTPS and a client certificate"
	case o.tls.Certificate != "":
		return "served with HTTPS"
	case auth.IsLoopback(o.httpAddr):
		return "not served, because the node listens only on this one"
	}
	return "NOT SERVED until you give --tls-cert and --tls-key, or --plain-http behind a load balancer that encrypts"
}

// openCertificate reads the certificate of the HTTP API. It returns nil if there is none.
func (o *Options) openCertificate(log hclog.Logger) (*httpd.Certificate, error) {
	if o.tls.Certificate == "" {
		return nil, nil
	}
	c, err := httpd.OpenCertificate(o.tls, log.Named("http"))
	if err != nil {
		return nil, cli.Usage(fmt.Errorf("--tls-cert, --tls-key or --tls-client-ca: %w", err))
	}
	return c, nil
}
