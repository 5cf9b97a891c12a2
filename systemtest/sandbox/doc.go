// Package sandbox runs a test on a throw-away machine, where it can start containers, change the
// firewall and rewrite /etc without touching the real one.
//
//	func TestSystemExample(t *testing.T) {
//		t.Parallel()
//		if !sandbox.Enter(t, "podman") {
//			return // The test has run inside.
//		}
//		sandbox.NewShell(t).Run("podman info")
//	}
//
// A sandbox has its own processes, host name and mounts, and cgroups below those of the test. Its
// network has only a loopback device. /run, /var/lib, /var/log and the temporary directory begin
// empty, changes in /etc stay inside, and the kernel's settings are read-only, except for those of
// its network. All other files are the real ones: a sandbox prevents accidents, and is no defence
// against a hostile program.
//
// The test's binary runs three more times:
//
//	test, outside    sandbox.go        waits, and reports the result
//	  janitor        janitor_linux.go  cleans up at the end, also after a killed test
//	    process 1    machine_linux.go  prepares the mounts; its end kills all that is inside
//	      test, inside
//
// cgroup_linux.go has the cgroups, shell.go runs commands, and image.go builds container images.
package sandbox
