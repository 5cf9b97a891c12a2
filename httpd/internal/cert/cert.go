package cert

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/internal/input"
)

// certificateInterval is the shortest time between two checks whether the files of a certificate
// have changed.
const certificateInterval = 10 * time.Second

// TLSFiles are the paths of PEM files. httpd.TLSFiles describes them.
type TLSFiles struct{ Certificate, Key, ClientCA string }

// Certificate is the certificate of the API. It reads its files again when they have changed. It is
// safe for concurrent use.
type Certificate struct {
	files  TLSFiles
	logger hclog.Logger
	now    func() time.Time // decides when to check the files again

	current atomic.Pointer[identity]

	mu      sync.Mutex // held while reading the files
	checked time.Time
	problem string // with the files at the last check; empty: none
}

// identity is the valid content of the files. It never changes.
type identity struct {
	content [][]byte
	config  *tls.Config
	expires time.Time
}

// Open reads the files. An expired certificate is no error, so that a node can restart.
func Open(files TLSFiles, logger hclog.Logger, now func() time.Time) (*Certificate, error) {
	c := &Certificate{files: files, logger: logger, now: now, checked: now()}
	content, err := files.read()
	if err != nil {
		return nil, err
	}
	id, err := newIdentity(content)
	if err != nil {
		return nil, err
	}
	if id.hasExpired() {
		logger.Error("the TLS certificate has expired, so clients reject it; renew it", "file", files.Certificate, "expired", id.expires)
	}
	c.current.Store(id)
	return c, nil
}

// Config returns the configuration for a new connection.
func (c *Certificate) Config() *tls.Config { return c.latest().config }

// Expires returns when the certificate expires.
func (c *Certificate) Expires() time.Time { return c.latest().expires }

// HasClientCA reports whether other machines need a client certificate.
func (c *Certificate) HasClientCA() bool { return c.files.ClientCA != "" }

// latest reads changed files. If they are invalid, the old certificate stays in use. Only one caller
// at a time reads, so a slow disk does not stop the others.
func (c *Certificate) latest() *identity {
	if !c.mu.TryLock() {
		return c.current.Load()
	}
	defer c.mu.Unlock()
	if c.now().Sub(c.checked) >= certificateInterval {
		err := c.reload()
		c.checked = c.now()
		problem := ""
		if err != nil {
			problem = err.Error()
		}
		if problem != "" && problem != c.problem {
			c.logger.Error("cannot use the changed TLS files, so the old certificate stays in use", "error", err, "expires", c.current.Load().expires)
		}
		c.problem = problem
	}
	return c.current.Load()
}

func (c *Certificate) reload() error {
	content, err := c.files.read()
	if err != nil {
		return err
	}
	if slices.EqualFunc(content, c.current.Load().content, bytes.Equal) {
		return nil
	}
	id, err := newIdentity(content)
	if err != nil {
		return err
	}
	if id.hasExpired() {
		return fmt.Errorf("the certificate in %s expired on %s", c.files.Certificate, id.expires.Format(time.DateOnly))
	}
	c.current.Store(id)
	c.logger.Info("the TLS files have changed and are in use", "file", c.files.Certificate, "expires", id.expires)
	return nil
}

// read returns the content of the files in the order of the fields.
func (f TLSFiles) read() ([][]byte, error) {
	content := make([][]byte, 3)
	for i, path := range []string{f.Certificate, f.Key, f.ClientCA} {
		if path == "" {
			continue
		}
		var err error
		if content[i], err = input.ReadPEM(path); err != nil {
			return nil, err
		}
	}
	return content, nil
}

func newIdentity(content [][]byte) (*identity, error) {
	pair, err := input.KeyPair(content[0], content[1])
	if err != nil {
		return nil, fmt.Errorf("the certificate and its key: %w", err)
	}
	config := &tls.Config{
		Certificates:                []tls.Certificate{pair},
		MinVersion:                  tls.VersionTLS12,
		NextProtos:                  []string{"http/1.1"},
		DynamicRecordSizingDisabled: true, // one record, and so one system call, for most responses
	}
	if content[2] != nil {
		config.ClientCAs = x509.NewCertPool()
		if !config.ClientCAs.AppendCertsFromPEM(content[2]) {
			return nil, errors.New("the file with the authority for clients has no certificate in PEM format")
		}
		config.ClientAuth = tls.VerifyClientCertIfGiven // package httpd rejects requests without one
	}
	return &identity{content, config, pair.Leaf.NotAfter}, nil
}

func (i *identity) hasExpired() bool { return !time.Now().Before(i.expires) }
