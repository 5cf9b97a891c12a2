package store

import (
	"errors"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

func checkUnpaced(f *fixture) error { return f.Check(f.t.Context(), func(int) {}) }

func TestCheckPassesAStateThatWasNeverFlushed(t *testing.T) {
	f := openStore(t, vfs.NewMem())
	if err := checkUnpaced(f); err != nil {
		t.Errorf("empty: %v", err)
	}
	f.apply(1, "a", "1")
	if err := checkUnpaced(f); err != nil {
		t.Errorf("with an entry in memory: %v", err)
	}
}

func TestOnlyAnErrorOfTheFileIsDamage(t *testing.T) {
	for cause, isDamage := range map[error]bool{syscall.EMFILE: false, syscall.EIO: true} {
		var fails atomic.Bool
		f := openStore(t, errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if fails.Load() && op.Kind == errorfs.OpOpen && strings.HasSuffix(op.Path, ".sst") {
				return cause
			}
			return nil
		})))
		f.apply(1, "a", "1")
		f.Flush()
		f.wantState(1, map[string]string{"a": "1"}) // so Pebble has the table open
		fails.Store(true)
		if err := checkUnpaced(f); !errors.Is(err, cause) || (f.Damage() != nil) != isDamage {
			t.Errorf("after %v, the check returns %v, and the damage is %v", cause, err, f.Damage())
		}
		fails.Store(false)
		if err := checkUnpaced(f); err != nil || f.Damage() != nil {
			t.Errorf("without %v, the check returns %v, and the damage is %v", cause, err, f.Damage())
		}
	}
}

func TestCheckOnAFullDiskEndsNothing(t *testing.T) {
	disk := &fullDisk{}
	f := openStore(t, errorfs.Wrap(vfs.NewMem(), disk))
	f.apply(1, "a", "1")
	f.Flush()
	disk.on.Store(true)
	defer disk.on.Store(false)
	if err := checkUnpaced(f); !errors.Is(err, syscall.ENOSPC) || f.Damage() != nil {
		t.Errorf("the check returns %v, and the damage is %v", err, f.Damage())
	}
}
