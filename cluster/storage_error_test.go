package cluster

import (
	"strings"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/fsm"
)

func TestEachFatalErrorHasItsOwnAdvice(t *testing.T) {
	for _, test := range []struct {
		err    error
		code   int
		advice string
	}{
		{&fsm.EntryError{First: 7, Last: 7}, ExitBug, "fastqueue restore /data --before-entry 7 "},
		{&fsm.EntryError{First: 7, Last: 9}, ExitBug, "fastqueue restore /data --check"},
		{fsm.CheckLevel(9, 1, 2, "v9"), ExitFailed, "v9"},
		{syscall.EIO, ExitStorage, "If the disk is full"},
	} {
		code, reason := 0, ""
		New(Config{DataDir: "/data", Exit: func(c int, r string) { code, reason = c, r }}).exitAfter(test.err)
		if code != test.code || !strings.Contains(reason, test.advice) || strings.Contains(reason, "disk") != (code == ExitStorage) {
			t.Errorf("%v ends with code %d: %s", test.err, code, reason)
		}
	}
}
