package cli

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"

	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/internal/input"
)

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

// TLSConfig returns the configuration for HTTPS.
func (t *trust) TLSConfig() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if t.caFile != "" {
		content, err := input.ReadPEM(t.caFile)
		if err != nil {
			return nil, Usage(fmt.Errorf("--ca-file: %w", err))
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(content) {
			return nil, Usage(fmt.Errorf("--ca-file %s: the file has no certificate in PEM format", t.caFile))
		}
	}
	if t.certFile != "" {
		if _, err := t.clientCertificate(nil); err != nil {
			return nil, Usage(err)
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
