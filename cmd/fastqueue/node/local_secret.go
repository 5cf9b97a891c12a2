package node

import (
	"crypto/rand"
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"path/filepath"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

const localSecretBytes = 32 // random bytes, written as hexadecimal digits

// localSecret proves that a client can read this node's data directory, so that an admin can
// replace a lost password. It works once, and only until the node stops. It is safe for concurrent
// use.
type localSecret struct {
	path string
	log  hclog.Logger

	mu    sync.Mutex
	value string // empty until the data directory is open
}

func newLocalSecret(dataDir string, log hclog.Logger) *localSecret {
	return &localSecret{path: filepath.Join(dataDir, cli.LocalSecretFile), log: log}
}

// renew replaces the secret in memory and in the file.
func (s *localSecret) renew() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.renewLocked()
}

func (s *localSecret) renewLocked() error {
	b := make([]byte, localSecretBytes)
	rand.Read(b)
	s.value = hex.EncodeToString(b)
	if err := cluster.WriteFile(s.path, []byte(s.value+"\n")); err != nil {
		return fmt.Errorf("local secret: %w", err)
	}
	return nil
}

// Use reports whether this is the secret, and replaces it if it is.
func (s *localSecret) Use(secret string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.value == "" || subtle.ConstantTimeCompare([]byte(secret), []byte(s.value)) != 1 {
		return false
	}
	if err := s.renewLocked(); err != nil { // the old one no longer works, even then
		s.log.Warn("cannot write the next local secret; restart the node to get a new one", "error", err)
	}
	return true
}
