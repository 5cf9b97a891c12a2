package cluster

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/fsm/history"
)

// historySaveInterval limits how much of the charts a crash can lose.
const historySaveInterval = 2 * time.Minute

// historyStore keeps the history of a node in its data directory. Only charts and flags need the
// history, so every error is just a warning. Only one goroutine may use the store at a time.
type historyStore struct {
	dir, nodeID string
	log         hclog.Logger

	savedIndex uint64
	isFailing  bool // the last save has failed
}

// load returns the saved history, or an empty one.
func (s *historyStore) load() *history.History {
	unfinished, _ := fs.Glob(os.DirFS(s.dir), "."+historyFile+"-*") // the pattern is valid
	for _, name := range unfinished {
		_ = os.Remove(filepath.Join(s.dir, name)) // a crash in WriteFile has left it, and it only wastes space
	}
	path := filepath.Join(s.dir, historyFile)
	b, err := os.ReadFile(path)
	var h *history.History
	if err == nil {
		h, err = history.Decode(b, s.nodeID)
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			s.log.Warn("the charts start empty, because their file cannot be used; no job is affected", "file", path, "error", err)
		}
		return &history.History{}
	}
	s.savedIndex = h.Index()
	return h
}

// keepSaved saves the history regularly until ctx ends.
func (s *historyStore) keepSaved(ctx context.Context, h *history.History) {
	ticker := time.NewTicker(historySaveInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			s.save(h)
		}
	}
}

// save writes the history if it has changed.
func (s *historyStore) save(h *history.History) {
	index := h.Index()
	if index == s.savedIndex {
		return
	}
	b, err := h.Encode(s.nodeID)
	if err == nil {
		err = WriteFile(filepath.Join(s.dir, historyFile), b)
	}
	if err == nil {
		s.savedIndex = index
	} else if !s.isFailing {
		s.log.Warn("the charts cannot be saved, so a restart loses their newest part; no job is affected", "error", err)
	}
	s.isFailing = err != nil
}
