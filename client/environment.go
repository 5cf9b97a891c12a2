package client

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"
)

// ConfigFromEnv returns a Config with a RetryTimeout of 10 seconds, which hides elections, and with
// the values of these environment variables:
//
//   - FASTQUEUE_URL: addresses with commas between them. The default is http://127.0.0.1:9080.
//   - FASTQUEUE_API_KEY_FILE, FASTQUEUE_API_KEY or FASTQUEUE_TOKEN: the first one that is set.
//   - FASTQUEUE_CA_FILE: the authorities of the nodes' certificates.
//   - FASTQUEUE_CERT_FILE: one PEM file with a client certificate and its key.
func ConfigFromEnv() (Config, error) {
	c := Config{RetryTimeout: 10 * time.Second, APIKeyFile: os.Getenv("FASTQUEUE_API_KEY_FILE")}
	addresses := cmp.Or(os.Getenv("FASTQUEUE_URL"), "http://127.0.0.1:9080")
	for address := range strings.SplitSeq(addresses, ",") {
		address = strings.TrimSpace(address)
		if _, err := baseURL(address); err != nil {
			return Config{}, fmt.Errorf("FASTQUEUE_URL: %w", err)
		}
		c.URLs = append(c.URLs, address)
	}
	if c.APIKeyFile == "" {
		key := cmp.Or(os.Getenv("FASTQUEUE_API_KEY"), os.Getenv("FASTQUEUE_TOKEN"))
		c.APIKey = strings.TrimSpace(key)
		if c.APIKey == "" {
			return Config{}, errors.New(`no API key: set FASTQUEUE_API_KEY to the key that ` +
				`"fastqueue dev" or "fastqueue auth api-key create" prints`)
		}
	}
	var err error
	c.TLS, err = tlsFromEnv()
	return c, err
}

const pemRule = "Save it as UTF-8, with each -----BEGIN and -----END on a line of its own, and not indented"

func tlsFromEnv() (*tls.Config, error) {
	config := &tls.Config{}
	if path := os.Getenv("FASTQUEUE_CA_FILE"); path != "" {
		pem, err := readASCII(path)
		if err != nil {
			return nil, fmt.Errorf("FASTQUEUE_CA_FILE: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM([]byte(pem)) {
			return nil, fmt.Errorf("FASTQUEUE_CA_FILE: %s has no certificate in PEM format. %s", path, pemRule)
		}
	}
	if path := os.Getenv("FASTQUEUE_CERT_FILE"); path != "" {
		pem, err := readASCII(path)
		if err != nil {
			return nil, fmt.Errorf("FASTQUEUE_CERT_FILE: %w", err)
		}
		certificate, err := tls.X509KeyPair([]byte(pem), []byte(pem))
		if err != nil {
			return nil, fmt.Errorf("FASTQUEUE_CERT_FILE: %s needs a certificate and its unencrypted key: %w. %s", path, err, pemRule)
		}
		config.Certificates = []tls.Certificate{certificate}
	}
	return config, nil
}
