package node

import (
	"errors"
	"fmt"
	"math"
	"runtime/debug"
	"sync"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/fastqueue/fastqueue/fsm/memory"
)

// memoryLimit is the lower one of the limit of the process's cgroup and of GOMEMLIMIT.
type memoryLimit struct {
	memory.Limit
	source       string // empty without a limit
	runtimeBytes int64  // for debug.SetMemoryLimit
	unreadable   error  // why the limit of the cgroup is unknown
	ofCgroup     memory.Limit
}

const cgroupSource = "the container or cgroup"

// limitMemory finds the limit of this process, and makes the garbage collector keep it.
var limitMemory = sync.OnceValue(func() memoryLimit {
	m := findMemoryLimit(memlimit.FromCgroup, debug.SetMemoryLimit(-1))
	debug.SetMemoryLimit(m.runtimeBytes)
	return m
})

// findMemoryLimit takes GOMEMLIMIT as the runtime has read it, which is math.MaxInt64 if it is not set.
func findMemoryLimit(ofCgroup memlimit.Provider, ofVariable int64) memoryLimit {
	m := memoryLimit{runtimeBytes: ofVariable}
	if ofVariable != math.MaxInt64 {
		m.Limit, m.source = memory.Limit(max(1, ofVariable)), "GOMEMLIMIT"
	}
	bytes, err := ofCgroup()
	switch {
	case errors.Is(err, memlimit.ErrNoLimit), errors.Is(err, memlimit.ErrNoCgroup), errors.Is(err, memlimit.ErrCgroupsNotSupported):
	case err != nil:
		m.unreadable = err
	default:
		limit := memory.Limit(bytes)
		m.ofCgroup, m.runtimeBytes = limit, min(ofVariable, limit.Runtime())
		if int64(limit) <= ofVariable {
			m.Limit, m.source = limit, cgroupSource
		}
	}
	return m
}

// check returns an error if a node cannot run within the limit.
func (m memoryLimit) check() error {
	const text = "the memory limit of %s is %s, and a node needs at least %s: raise it, for full speed to %s"
	leastForRuntime := memory.Limit(memory.Least.Runtime()) >> 20 << 20 // in whole MiB
	switch {
	case m.ofCgroup != 0 && m.ofCgroup < memory.Least:
		return fmt.Errorf(text, cgroupSource, m.ofCgroup, memory.Least, memory.Ample)
	case m.Limit != 0 && m.Limit < leastForRuntime:
		return fmt.Errorf(text, m.source, m.Limit, leastForRuntime, memory.Ample)
	}
	return nil
}

func (m memoryLimit) report(log hclog.Logger) {
	args := []any{"limit", m.Limit.String()}
	if m.source != "" {
		args = append(args, "set_by", m.source)
	}
	if m.unreadable != nil {
		args = append(args, "cgroup_unreadable", m.unreadable)
	}
	log.Info("memory limit", args...)
}

func memoryLimitGauge() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "fastqueue_memory_limit_bytes",
		Help: "Memory limit that the node found at its start, in its cgroup or in GOMEMLIMIT. 0 if there is none.",
	}, func() float64 { return float64(limitMemory().Limit) })
}
