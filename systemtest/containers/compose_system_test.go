//go:build system

package containers

import (
	"context"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

const (
	proxyURL     = "http://127.0.0.1:9080"
	composeQueue = "jobs"
)

// TestSystemContainersCompose runs all services except Prometheus, whose image only a registry has.
func TestSystemContainersCompose(t *testing.T) {
	t.Parallel()
	p := enterPodman(t, "docker-compose", "haproxy", "iptables", "dnsmasq", "/usr/lib/cni/bridge", "/usr/lib/cni/dnsname")
	if p == nil {
		return
	}
	p.prepareCompose()
	defer func() {
		if t.Failed() {
			log, _ := p.Try("docker-compose logs --tail 15 2>&1") // it is only a hint
			t.Log(log)
		}
	}()
	const up = "docker-compose up --no-build --detach haproxy"
	p.Run(up)
	waitReady(t, proxyURL)
	for _, service := range []string{"n1", "n2", "n3", "haproxy"} {
		size := p.Run("podman inspect --format '{{.HostConfig.LogConfig.Size}}' $(docker-compose ps --quiet " + service + ")")
		if size == "" || size == "0B" {
			t.Errorf("the log of %s has no limit", service)
		}
	}

	admin, jobs := newAdmin(t, proxyURL), newLedger()
	_, err := admin.CreateQueue(t.Context(), composeQueue, client.QueueSettings{})
	must(t, err)
	sending, stop := context.WithCancel(t.Context())
	var sender sync.WaitGroup
	defer sender.Wait()
	defer stop()
	sender.Go(func() {
		for ; sending.Err() == nil; time.Sleep(10 * time.Millisecond) {
			label := rand.Text()
			if _, err := admin.Send(sending, composeQueue, client.Message{Body: label}); err == nil {
				jobs.confirm(label)
			}
		}
	})
	var steps []string
	for _, node := range []string{"n1", "n2", "n3"} {
		steps = append(steps, "docker-compose kill "+node, "docker-compose up --no-build --detach "+node)
	}
	for _, step := range append(steps, "docker-compose restart n1 n2 n3 haproxy", "docker-compose down && "+up) {
		p.Run(step)
		wanted := jobs.confirmedJobs() + 20
		harness.EventuallyWithin(t, startTime, "sends continue after "+step, func() error {
			if got := jobs.confirmedJobs(); got < wanted {
				return fmt.Errorf("%d of %d are confirmed", got, wanted)
			}
			return nil
		})
	}
	stop()
	sender.Wait()

	harness.EventuallyWithin(t, startTime, "all confirmed jobs arrive", func() error {
		for {
			got, err := admin.Receive(t.Context(), composeQueue, client.ReceiveOptions{Max: client.MaxBatch})
			for _, d := range got {
				jobs.arrive(d.Body)
			}
			switch missing := len(jobs.missing()); {
			case missing == 0:
				return nil
			case len(got) == 0:
				return fmt.Errorf("%d are missing (%v)", missing, err)
			}
		}
	})
	t.Logf("all %d confirmed jobs have arrived", jobs.confirmedJobs())
	p.Run("docker-compose exec -T n2 /fastqueue cluster status")
	p.Run("docker-compose down --volumes")
}

// prepareCompose lets docker-compose use Podman and deploy/compose.yaml.
func (p *podman) prepareCompose() {
	p.t.Helper()
	// The official image has the same program, command and configuration file.
	p.Run(`mkdir proxy
		program=$(command -v haproxy)
		cp --parents --dereference /etc/ld.so.cache "$program" $(ldd "$program" | grep -o '/[^ ]*') proxy
		tar -C proxy -cf proxy.tar .
		podman import --quiet --change "CMD [\"$program\", \"-W\", \"-db\", \"-f\", \"/usr/local/etc/haproxy/haproxy.cfg\"]" \
			--change 'STOPSIGNAL SIGUSR1' proxy.tar docker.io/library/haproxy:2.6`)

	// The file asks for more open files than a sandbox may have. It gets only these changes.
	limits := "services:\n"
	for _, service := range []string{"n1", "n2", "n3", "haproxy"} {
		limits += fmt.Sprintf("  %s: {ulimits: {nofile: %d, nproc: 4096}}\n", service, min(mostOpenFiles(p.t), 65_536))
	}
	file, err := filepath.Abs("../../deploy/compose.yaml")
	must(p.t, err)
	const socket = "unix:///run/podman.sock"
	p.Env = append(p.Env, "DOCKER_HOST="+socket, "DOCKER_CONFIG="+p.Dir, "COMPOSE_FILE="+file+":"+p.write("limits.yaml", limits),
		"FASTQUEUE_JOIN_TOKEN="+joinToken, "FASTQUEUE_ADMIN_PASSWORD="+adminPassword)

	service := p.Command(p.t.Context(), "exec podman system service --time 0 "+socket)
	must(p.t, service.Start())
	p.t.Cleanup(func() { _ = service.Wait() }) // the end of the context has killed it
	harness.Eventually(p.t, "Podman serves its API", func() error {
		_, err := p.Try("docker-compose ls")
		return err
	})
}
