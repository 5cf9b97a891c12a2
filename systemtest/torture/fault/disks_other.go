//go:build !linux

package fault

// diskFaults returns no faults, because they need FUSE.
func diskFaults() []Fault { return nil }
