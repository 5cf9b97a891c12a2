//go:build system

package deploy

import (
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/asroot"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

const (
	releaseTag    = "v" + client.Version
	laterTag      = "v99.0.0-rc.1"
	releaseBinary = "fastqueue-" + releaseTag + "-linux-" + runtime.GOARCH
	waitForNode   = "curl --fail --silent --retry 60 --retry-delay 1 --retry-all-errors http://127.0.0.1:9080/readyz >/dev/null\n"
	// Prints the addresses that accept connections, in the kernel's hexadecimal form.
	listeners = `awk '$4 == "0A" {print $2}' /proc/net/tcp* | sort | xargs`
	// Fails without these pages, which errors and alerts name, or the files that the manual needs.
	listManual = "ls docs/standby.md docs/operations.md docs/images/run.png deploy/README.md httpd/openapi.yaml"
)

// installGuide returns the commands under a heading of docs/install.md.
func installGuide(t *testing.T, heading string) string {
	t.Helper()
	_, text, _ := strings.Cut(fixture.RepositoryFile(t, "docs/install.md"), "# "+heading+"\n")
	text, _, _ = strings.Cut(text, "\n## ")
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(text, -1)
	if len(blocks) != 1 {
		t.Fatalf("docs/install.md has %d blocks of commands under %q, want 1", len(blocks), heading)
	}
	return strings.ReplaceAll(blocks[0][1], "amd64", runtime.GOARCH)
}

// TestSystemRelease builds a release for this platform, and installs its files as docs/install.md says.
func TestSystemRelease(t *testing.T) {
	t.Parallel()
	asroot.Require(t, "to start containers")
	dist, repository := t.TempDir(), inDirectory(t, "../..")
	repository.run(fmt.Sprintf("IMAGE_REPOSITORY=example.com/team/fastqueue scripts/release.sh %s %q linux/%s",
		releaseTag, dist, runtime.GOARCH))
	files := inDirectory(t, dist)
	if checked, all := strings.Count(files.run(installGuide(t, "Install FastQueue")), ": OK"), strings.Fields(files.run("ls")); checked != 20 || len(all) != 21 {
		t.Errorf("%d files have a checksum, want 20 of the 21 in %q", checked, all)
	}
	if strings.Contains(harness.ReadText(t, dist+"/"+releaseBinary), repository.run("pwd")+"/") {
		t.Error("the binary contains the path of the repository, so another machine cannot reproduce it")
	}
	// The packages of a later version have the same program.
	files.run("cp " + releaseBinary + " fastqueue-" + laterTag + "-linux-" + runtime.GOARCH)
	repository.run(fmt.Sprintf("scripts/release_packages.sh %s %q %s", laterTag, dist, runtime.GOARCH))

	t.Run("deb", func(t *testing.T) {
		checkPackage(t, bootMachine(t, dist), installGuide(t, "Debian and Ubuntu"), "dpkg --remove fastqueue", "dpkg --purge fastqueue")
	})
	t.Run("rpm", func(t *testing.T) {
		m := bootMachine(t, dist)
		m.before += "\n" + `rpm() { command rpm --force-debian --nodeps "$@"; }` // rpm does not know the packages of Debian
		checkPackage(t, m, installGuide(t, "Fedora and RHEL"), "rpm --erase fastqueue", "")
	})
	t.Run("cluster", func(t *testing.T) { checkClusterConfiguration(t, dist) })
	t.Run("disk", func(t *testing.T) {
		m := bootMachine(t, dist)
		m.run("mkdir -p /disk/lost+found\n" + installGuide(t, "Debian and Ubuntu") +
			strings.NewReplacer("LABEL=fastqueue", "/disk", "ext4 defaults 0 2", "none bind 0 0").Replace(installGuide(t, "A disk for the data")))
		m.prints(installGuide(t, "A single node")+"fastqueue send jobs kept && ls /disk", "hello", "node.json")
		m.run("systemctl stop fastqueue var-lib-private-fastqueue.mount && systemctl start fastqueue\n" + waitForNode)
		m.prints("fastqueue receive jobs --delete", "kept")
	})
	t.Run("archive", func(t *testing.T) {
		m := bootMachine(t, dist)
		if out := m.run(installGuide(t, "Archive")); !strings.HasPrefix(out, "fastqueue "+releaseTag+" go") {
			t.Errorf("the program of %s prints %s", releaseTag, out)
		}
		m.run("systemd-analyze verify " + releaseBinary + "/deploy/fastqueue.service")
		m.run("cd " + releaseBinary + "\n" + listManual)
	})
	t.Run("site", func(t *testing.T) {
		inDirectory(t, dist).run(installGuide(t, "The manual") + "test -s fastqueue-" + releaseTag + "-manual/index.html")
	})
	t.Run("image", func(t *testing.T) { checkReleaseImage(t, dist) })
	t.Run("chart", func(t *testing.T) {
		s := inDirectory(t, dist)
		for commands, image := range map[string]string{
			installGuide(t, "Helm chart"):                                        "registry.example.com/fastqueue:" + releaseTag,
			"helm template fastqueue fastqueue-chart-" + client.Version + ".tgz": "example.com/team/fastqueue:" + releaseTag,
		} {
			if !strings.Contains(s.run(commands), image) {
				t.Errorf("%s does not use the image %s", commands, image)
			}
		}
	})
	t.Run("libraries", func(t *testing.T) {
		s := inDirectory(t, dist)
		s.run("python3 -m venv venv && echo {} >package.json")
		s.before = "PATH=$PWD/venv/bin:$PATH"
		s.run(installGuide(t, "Libraries"))
		inPython := strings.NewReplacer("-alpha.", "a", "-beta.", "b", "-rc.", "rc").Replace(client.Version)
		s.prints(`python -c 'import fastqueue, importlib.metadata as m; print(m.version("fastqueue"))'`, inPython)
		s.prints(`node --input-type=module -e 'import "fastqueue"' && npm ls --parseable --long | grep --only-matching 'fastqueue@.*'`, "fastqueue@"+client.Version)
		s.run(installGuide(t, "The server with pip") + "npm install ./fastqueue-server-*.tgz")
		s.run("cmp venv/bin/fastqueue " + releaseBinary + "\ncmp node_modules/.bin/fastqueue " + releaseBinary)
	})
}

// checkPackage follows a package from its installation to its removal.
func checkPackage(t *testing.T, m terminal, install, remove, purge string) {
	const state = "systemctl show fastqueue --property ActiveState,UnitFileState,MainPID,NeedDaemonReload"
	m.run(install)
	m.prints(state, "ActiveState=inactive", "UnitFileState=disabled")
	m.prints("stat --format '%U %a' /etc/fastqueue/fastqueue.env", "root 600")
	m.run("cd /usr/share/fastqueue\n" + listManual)
	if out := m.run("systemd-analyze verify fastqueue.service"); out != "" {
		t.Errorf("systemd-analyze verify: %s", out)
	}

	m.prints(installGuide(t, "A single node"), "hello")
	m.prints(listeners, "0100007F:2378 0100007F:2379") // 127.0.0.1:9080 and 127.0.0.1:9081
	pid := m.run("systemctl show fastqueue --property MainPID --value")
	m.prints("systemctl show fastqueue --property User", "User=fastqueue")
	if m.run("stat --format %u /proc/"+pid) == "0" {
		t.Error("the node runs as root")
	}
	m.prints(`curl --silent --output /dev/null --write-out '%{http_code}' --json '{"username": "eve", "password": "a long password"}' \
		http://127.0.0.1:9080/v1/auth/register`, "403")

	m.run("fastqueue send jobs kept && echo FASTQUEUE_LOG_FORMAT=json >>/etc/fastqueue/fastqueue.env")
	m.run(strings.ReplaceAll(install, releaseTag, laterTag))
	m.prints("cat /etc/fastqueue/fastqueue.env", "FASTQUEUE_LOG_FORMAT=json")
	m.prints(state, "ActiveState=active", "UnitFileState=enabled", "MainPID="+pid, "NeedDaemonReload=no")
	m.run("systemctl restart fastqueue\n" + waitForNode)

	m.run(remove + "\ntest ! -e /usr/bin/fastqueue && test ! -L /etc/systemd/system/multi-user.target.wants/fastqueue.service")
	m.prints(state, "ActiveState=inactive")
	m.prints("cat /etc/fastqueue/fastqueue.env*", "FASTQUEUE_LOG_FORMAT=json")
	m.run(purge)
	m.prints(install+"systemctl start fastqueue\n"+waitForNode+"fastqueue receive jobs --delete", "kept")
}

// checkClusterConfiguration starts a node with the example for clusters: it must read its key, and listen on all interfaces.
func checkClusterConfiguration(t *testing.T, dist string) {
	m := bootMachine(t, dist)
	m.run(installGuide(t, "Debian and Ubuntu") + `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=n1 \
		-addext subjectAltName=DNS:n1 -keyout tls.key -out tls.pem`)
	m.run(installGuide(t, "A cluster"))
	m.run(`sed --in-place "s/,n2:9081,n3:9081//; s/TOKEN=$/&$(openssl rand -hex 32)/; s/PASSWORD=$/&a-long-password/" /etc/fastqueue/fastqueue.env
		systemctl enable --now fastqueue
		` + waitForNode)
	m.prints(`export FASTQUEUE_URL=https://n1:9080 FASTQUEUE_CA_FILE=tls.pem FASTQUEUE_USERNAME=admin FASTQUEUE_PASSWORD=a-long-password
		fastqueue send jobs hello --create
		fastqueue receive jobs --delete`, "hello")
	if got := m.run(listeners); !regexp.MustCompile(`^0+:2378 0+:2379$`).MatchString(got) {
		t.Errorf("the node listens on %s, want ports 9080 and 9081 of all interfaces", got)
	}
}

func checkReleaseImage(t *testing.T, dist string) {
	work := t.TempDir()
	// The network is that of a container, and all processes end with the shell.
	s := terminal{t: t, before: fmt.Sprintf("WORK=%q\n. testdata/docker.sh\ncd %q", work, dist)}
	s.enter = []string{"nsenter", "--net", "--target", bootMachine(t, dist).enter[3], "unshare", "--pid", "--kill-child", "--mount-proc"}
	s.prints(installGuide(t, "Container image")+`stat --format 'user %u:%g' "$(buildah mount fastqueue)/data/node.json"
		grep --max-count=1 BEGIN "$(buildah mount fastqueue)/etc/ssl/certs/ca-certificates.crt"`,
		"hello", "user 65532:65532", "-----BEGIN CERTIFICATE-----")

	inDirectory(t, "../..").run(fmt.Sprintf("scripts/release_push.sh %q oci:%q/pushed:%s", dist, work, releaseTag))
	inDirectory(t, work).prints(`grep --no-filename --only-matching '"platform":{"architecture":"[a-z0-9]*"' pushed/blobs/sha256/*`,
		`"platform":{"architecture":"`+runtime.GOARCH+`"`)
}
