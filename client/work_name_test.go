package client

import (
	"strings"
	"testing"
)

func TestLongHostLeavesRoomForTheRelease(t *testing.T) {
	release := strings.Repeat("r", 40)
	want := strings.Repeat("é", 39) + "/4194304@" + release
	if got := nameOfProcess(strings.Repeat("é", 100), 4194304, "registry/image:"+release); got != want {
		t.Errorf("the name is %q, want %q", got, want)
	}
}
