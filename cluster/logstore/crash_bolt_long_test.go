//go:build long

package logstore

import (
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
)

// steps is a backend that checks the possible crashes of each bolt transaction.
type steps struct {
	backend
	*crashes
	path string
}

func (s *steps) StoreLogs(logs []*raft.Log) error {
	return s.transaction("append", func() error { return s.backend.StoreLogs(logs) })
}

func (s *steps) DeleteRange(from, to uint64) error {
	return s.transaction("delete", func() error { return s.backend.DeleteRange(from, to) })
}

func (s *steps) Set(key, value []byte) error {
	return s.transaction("set", func() error { return s.backend.Set(key, value) })
}

func (s *steps) SetUint64(key []byte, value uint64) error {
	return s.transaction("set", func() error { return s.backend.SetUint64(key, value) })
}

func (s *steps) transaction(what string, f func() error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	before, err := os.ReadFile(s.path)
	if err != nil {
		return err
	}
	if err := f(); err != nil {
		return err
	}
	after, err := os.ReadFile(s.path)
	if err != nil {
		return err
	}
	for name, image := range torn(s.rng, before, after, 8) {
		s.check(what+", "+name, map[string][]byte{boltFile: image})
	}
	return nil
}

// The test loses unsynced bytes in every transaction. It assumes that bolt syncs when it should.
func TestBoltSurvivesCrashInEveryTransaction(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := &crashes{t: t, kind: Bolt, rng: rand.New(rand.NewPCG(11, 12)), allowed: []string{""}}
	b, err := openBolt(dir)
	if err != nil {
		t.Fatal(err)
	}
	o, err := Options{Fatal: func(err error) { t.Error(err) }}.withDefaults()
	if err != nil {
		t.Fatal(err)
	}
	stepped := &steps{backend: b, crashes: c, path: filepath.Join(dir, boltFile)}
	r := &script{crashes: c, s: newGuard(stepped, io.NopCloser(nil), entryChunks(3), o), m: logModel{stable: map[string]uint64{}}}
	r.play()
	closeStore(t, r.s)
	t.Logf("%d images", c.images)
	if c.images < 300 {
		t.Errorf("%d images are too few: the test has lost its point", c.images)
	}
}
