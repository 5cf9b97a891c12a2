//go:build system

package containers

import (
	"encoding/json/jsontext"
	"strings"
	"testing"
)

func TestSystemContainersRunCommands(t *testing.T) {
	t.Parallel()
	p := enterPodman(t)
	if p == nil {
		return
	}
	c := p.startNodes(t, 1, "--memory 256m")[0]
	inside := "podman exec " + c.name + " /fastqueue "
	wantOutput := func(command, want string) {
		t.Helper()
		if got := c.Run(command); !strings.Contains(got, want) {
			t.Errorf("%s printed %q, want %q in it", command, got, want)
		}
	}
	wantError := func(command, want string) {
		t.Helper()
		if _, err := c.Try(command); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want an error with %q", command, err, want)
		}
	}
	process := "/proc/" + c.inspect("{{.State.Pid}}")
	wantOutput("grep ^Uid: "+process+"/status", "65532")
	wantError("touch "+process+"/root/file", "Read-only file system")

	// The container has the admin's first password in a variable.
	wantOutput(inside+"cluster status", "Healthy")
	c.Run(inside + "send jobs hello --create")
	wantOutput(inside+"receive jobs --delete", "hello")

	// An outdated password is tried only once, because several tries would block the login below.
	c.Run("podman exec --env FASTQUEUE_PASSWORD='" + adminPassword + "' --env FASTQUEUE_NEW_PASSWORD='the second password' " +
		c.name + " /fastqueue auth change-password admin")
	wantError(inside+"cluster status", "$FASTQUEUE_ADMIN_PASSWORD is not the current password")
	for range 12 {
		wantError(inside+"cluster status", "not logged in")
	}
	c.Run("podman exec --env FASTQUEUE_PASSWORD='the second password' " + c.name + " /fastqueue auth login admin")
	wantOutput(inside+"cluster status", "Healthy")
	wantOutput("stat --format '%a %u' "+process+"/root/dev/shm/fastqueue/login.json", "600 65532")
	wantOutput("stat --file-system --format %T "+process+"/root/dev/shm/fastqueue", "tmpfs")

	for line := range strings.Lines(c.Run("podman logs " + c.name + " 2>&1")) {
		if !jsontext.Value(line).IsValid() {
			t.Errorf("this line of the log is not JSON: %q", line)
		}
	}

	wantError("podman run --rm --network none --memory 128m "+image, "is 128 MiB, and a node needs at least 256 MiB")
	wantError("podman run --rm --network none --env-file "+c.write("quoted.env", `FASTQUEUE_DATA_DIR="/data"`)+" "+image, "remove the quotes")
}
