package sandbox

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// runInit is process 1 of a sandbox. It keeps its files in dir, and ends with the test.
func runInit(dir string, args []string) error {
	if os.Getpid() != 1 {
		return errors.New(initName + " must be the first process of its namespaces")
	}
	if err := prepareMachine(dir); err != nil {
		return fmt.Errorf("prepare the sandbox: %w", err)
	}
	test := self("sandbox-test", args...)
	// No proxy can be reached from here.
	test.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return strings.HasSuffix(strings.ToLower(name), "_proxy")
	})
	test.Env = append(test.Env, insideVariable+"=1", "TMPDIR=/var/tmp")
	if err := test.Start(); err != nil {
		return err
	}
	// Process 1 also collects the orphans.
	for {
		var status unix.WaitStatus
		pid, err := unix.Wait4(-1, &status, 0, nil)
		switch {
		case err != nil && !errors.Is(err, unix.EINTR):
			return err
		case pid != test.Process.Pid:
		case status.Signaled():
			return fmt.Errorf("the test got the signal %q", status.Signal())
		case status.ExitStatus() != 0:
			return errors.New("the test has failed")
		default:
			return nil
		}
	}
}

func prepareMachine(dir string) error {
	// From here on, no mount reaches the real machine.
	if err := mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return err
	}
	hierarchies, err := readHierarchies()
	if err != nil {
		return err
	}
	for _, step := range []func() error{
		func() error { return joinCgroups(hierarchies, filepath.Base(dir)) },
		mountKernel,
		func() error { return mountCgroups(hierarchies) },
		func() error { return mountFiles(dir) },
		startNetwork,
	} {
		if err := step(); err != nil {
			return err
		}
	}
	// Container engines need to share mounts with their containers.
	return mount("", "/", "", unix.MS_REC|unix.MS_SHARED, "")
}

// mountKernel shows the sandbox its own processes and devices, and protects the kernel's settings.
func mountKernel() error {
	if err := mount("proc", "/proc", "proc", 0, ""); err != nil {
		return err
	}
	settings, err := filepath.Glob("/proc/sys/*")
	if err != nil {
		return err
	}
	for _, path := range append(settings, "/proc/irq", "/proc/sysrq-trigger") {
		if _, err := os.Stat(path); err != nil || path == "/proc/sys/net" {
			continue
		}
		if err := mount(path, path, "", unix.MS_BIND, ""); err != nil {
			return err
		}
		if err := mount("", path, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, ""); err != nil {
			return err
		}
	}
	if err := unix.Unmount("/sys", unix.MNT_DETACH); err != nil {
		return fmt.Errorf("unmount /sys: %w", err)
	}
	return mount("sysfs", "/sys", "sysfs", unix.MS_RDONLY, "")
}

// mountFiles replaces the directories in which servers keep their state.
func mountFiles(dir string) error {
	folders := map[string]os.FileMode{
		"etc": 0o755, "work": 0o755, "lib": 0o755, "log": 0o755, "tmp": 0o777 | os.ModeSticky,
	}
	for name, mode := range folders {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.Mkdir(path, mode), os.Chmod(path, mode)); err != nil {
			return err
		}
	}
	layers := fmt.Sprintf("lowerdir=/etc,upperdir=%s/etc,workdir=%[1]s/work", dir)
	return errors.Join(
		mount("overlay", "/etc", "overlay", 0, layers),
		mount(dir+"/lib", "/var/lib", "", unix.MS_BIND, ""),
		mount(dir+"/log", "/var/log", "", unix.MS_BIND, ""),
		mount(dir+"/tmp", "/var/tmp", "", unix.MS_BIND, ""),
		mount("tmpfs", "/run", "tmpfs", 0, "mode=755"),
		mount("tmpfs", "/dev/shm", "tmpfs", 0, ""),
	)
}

// startNetwork gives the sandbox a name and a loopback device, and forgets the real name servers.
func startNetwork() error {
	for path, text := range map[string]string{
		"/etc/hosts":       "127.0.0.1 localhost " + HostName + "\n",
		"/etc/resolv.conf": "nameserver 127.0.0.1\n",
	} {
		// The file can be a link to a directory that the sandbox shares with the real machine.
		if err := os.RemoveAll(path); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return err
		}
	}
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	loopback, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	loopback.SetUint16(unix.IFF_UP)
	return errors.Join(unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, loopback), unix.Sethostname([]byte(HostName)))
}

func mount(source, target, kind string, flags uintptr, options string) error {
	if err := unix.Mount(source, target, kind, flags, options); err != nil {
		return fmt.Errorf("mount %s: %w", target, err)
	}
	return nil
}
