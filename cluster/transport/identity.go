package transport

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base32"
	"errors"
	"fmt"
	"strings"
	"time"
)

// fingerprintBytes is the part of a key's hash in a node ID. Nobody can find another key with the same 80 bits.
const fingerprintBytes = 10

// NodeID returns the ID of a node: its name and the beginning of the SHA-256 hash of its public key.
func NodeID(name string, key ed25519.PrivateKey) string {
	return name + fingerprint(key.Public().(ed25519.PublicKey))
}

func fingerprint(key ed25519.PublicKey) string {
	sum := sha256.Sum256(key)
	return "-" + strings.ToLower(base32.StdEncoding.EncodeToString(sum[:fingerprintBytes]))
}

// provesID returns an error unless the other side has the key of the node id. TLS has checked that it has the key in its
// certificate.
func provesID(state tls.ConnectionState, id string) error {
	if len(state.PeerCertificates) == 0 {
		return errors.New("no certificate was shown")
	}
	key, ok := state.PeerCertificates[0].PublicKey.(ed25519.PublicKey)
	if !ok || !strings.HasSuffix(id, fingerprint(key)) {
		return fmt.Errorf("the other side does not have the key of %s", id)
	}
	return nil
}

// selfSigned returns the certificate that carries a node's key. Nobody reads its dates, so clocks may be wrong.
func selfSigned(key ed25519.PrivateKey) (tls.Certificate, error) {
	template := &x509.Certificate{NotBefore: time.Unix(0, 0), NotAfter: time.Unix(0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("create certificate: %w", err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, nil
}

// serverConfig accepts every key. The preamble decides.
func (p *Port) serverConfig() *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{p.certificate},
		ClientAuth:             tls.RequireAnyClientCert,
		SessionTicketsDisabled: true, // every connection must show its key
	}
}

// clientConfig accepts only the node id as the server, at any address. If id is empty, it accepts every server, and the
// proof of the join token is bound to the TLS session instead.
func (p *Port) clientConfig(id string) *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		Certificates:       []tls.Certificate{p.certificate},
		InsecureSkipVerify: true, // there is no authority and no host name, so VerifyConnection replaces the default check
		VerifyConnection: func(state tls.ConnectionState) error {
			if id == "" {
				return nil
			}
			return provesID(state, id)
		},
	}
}
