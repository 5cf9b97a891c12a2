//go:build system

package cluster

import (
	"testing"
	"time"
)

func TestSystemStandbyReturnsAfterAnHour(t *testing.T) { testStandbyReturns(t, time.Hour) }
