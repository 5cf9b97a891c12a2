package node

import (
	"errors"
	"math"
	"strings"
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/fastqueue/fastqueue/fsm/memory"
)

func TestFindMemoryLimit(t *testing.T) {
	const unset, mib = math.MaxInt64, 1 << 20
	failing := func(err error) memlimit.Provider { return func() (uint64, error) { return 0, err } }
	none, unmounted := failing(memlimit.ErrNoLimit), errors.New("no mount")
	const cgroup, variable = "the container or cgroup", "GOMEMLIMIT"
	for name, tc := range map[string]struct {
		cgroup   memlimit.Provider
		variable int64
		want     memoryLimit
	}{
		"no limit":       {none, unset, memoryLimit{runtimeBytes: unset}},
		"macOS":          {failing(memlimit.ErrCgroupsNotSupported), unset, memoryLimit{runtimeBytes: unset}},
		"unreadable":     {failing(unmounted), 400 * mib, memoryLimit{400 * mib, variable, 400 * mib, unmounted, 0}},
		"cgroup":         {memlimit.Limit(500 * mib), unset, memoryLimit{500 * mib, cgroup, 400 * mib, nil, 500 * mib}},
		"variable":       {none, 300 * mib, memoryLimit{300 * mib, variable, 300 * mib, nil, 0}},
		"lower variable": {memlimit.Limit(500 * mib), 300 * mib, memoryLimit{300 * mib, variable, 300 * mib, nil, 500 * mib}},
		"equal variable": {memlimit.Limit(500 * mib), 500 * mib, memoryLimit{500 * mib, cgroup, 400 * mib, nil, 500 * mib}},
		"usual variable": {memlimit.Limit(256 * mib), 204 * mib, memoryLimit{204 * mib, variable, 204 * mib, nil, 256 * mib}},
		"close variable": {memlimit.Limit(500 * mib), 490 * mib, memoryLimit{490 * mib, variable, 400 * mib, nil, 500 * mib}},
	} {
		if got := findMemoryLimit(tc.cgroup, tc.variable); got != tc.want || got.check() != nil {
			t.Errorf("%s: got %#v and %v, want %#v", name, got, got.check(), tc.want)
		}
	}
	for _, low := range []int64{0, 204*mib - 1} {
		if err := findMemoryLimit(none, low).check(); err == nil || !strings.Contains(err.Error(), "at least 204 MiB") {
			t.Errorf("GOMEMLIMIT=%d: %v, want a refusal that names the least limit", low, err)
		}
	}
	for _, variable := range []int64{unset, 210 * mib} {
		err := findMemoryLimit(memlimit.Limit(uint64(memory.Least)-1), variable).check()
		if err == nil || !strings.Contains(err.Error(), "cgroup is 255 MiB, and a node needs at least 256 MiB") {
			t.Errorf("a small cgroup with GOMEMLIMIT=%d: %v", variable, err)
		}
	}
}
