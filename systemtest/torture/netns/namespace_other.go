//go:build !linux

package netns

import (
	"errors"
	"net/netip"
)

var errNotLinux = errors.New("network namespaces need Linux")

func newNamespace(netip.Addr) (*Namespace, error) { return nil, errNotLinux }

// Do returns an error, because only Linux has network namespaces.
func (ns *Namespace) Do(func() error) error { return errNotLinux }
