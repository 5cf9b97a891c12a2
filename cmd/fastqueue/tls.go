package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/httpd"
	"github.com/fastqueue/fastqueue/internal/input"
)

func (o *nodeOptions) checkTLS() error {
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

// apiURL returns the address under which clients reach the HTTP API.
func (o *nodeOptions) apiURL() string {
	if o.tls.Certificate != "" {
		return "https://" + o.advertiseHTTP
	}
	return "http://" + o.advertiseHTTP
}

// encryptionFlags returns the flags that make another node serve other machines like this one.
func (o *nodeOptions) encryptionFlags() string {
	switch {
	case o.tls.Certificate != "":
		return " --tls-cert FILE --tls-key FILE"
	case o.plainHTTP:
		return " --plain-http"
	}
	return ""
}

// encryptionHere explains to the operator how other machines reach this node.
func (o *nodeOptions) encryptionHere() string {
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
func (o *nodeOptions) openCertificate(log hclog.Logger) (*httpd.Certificate, error) {
	if o.tls.Certificate == "" {
		return nil, nil
	}
	c, err := httpd.OpenCertificate(o.tls, log.Named("http"))
	if err != nil {
		return nil, usage(fmt.Errorf("--tls-cert, --tls-key or --tls-client-ca: %w", err))
	}
	return c, nil
}

// trust has the flags of commands that connect to nodes with HTTPS.
type trust struct {
	caFile   string
	certFile string
}

func (t *trust) addFlags(f *pflag.FlagSet) {
	f.StringVar(&t.caFile, "ca-file", "", "PEM file with the authority of the nodes' certificates (default: the authorities of this machine)")
	f.StringVar(&t.certFile, "cert-file", "", "PEM file with a client certificate and its key, for nodes with --tls-client-ca")
}

// trustOf returns the values of the flags of a command.
func trustOf(f *pflag.FlagSet) trust {
	return trust{f.Lookup("ca-file").Value.String(), f.Lookup("cert-file").Value.String()}
}

// config returns the configuration for HTTPS.
func (t *trust) config() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if t.caFile != "" {
		content, err := input.ReadPEM(t.caFile)
		if err != nil {
			return nil, usage(fmt.Errorf("--ca-file: %w", err))
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(content) {
			return nil, usage(fmt.Errorf("--ca-file %s: the file has no certificate in PEM format", t.caFile))
		}
	}
	if t.certFile != "" {
		if _, err := t.clientCertificate(nil); err != nil {
			return nil, usage(err)
		}
		config.GetClientCertificate = t.clientCertificate
	}
	return config, nil
}

// clientCertificate reads the file for each connection, so that long-running workers use renewed
// certificates.
func (t *trust) clientCertificate(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	content, err := input.ReadPEM(t.certFile)
	if err != nil {
		return nil, fmt.Errorf("--cert-file: %w", err)
	}
	pair, err := input.KeyPair(content, content)
	if err != nil {
		return nil, fmt.Errorf("--cert-file %s: %w", t.certFile, err)
	}
	return &pair, nil
}
