package kubernetes

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// domains all have the names of the cluster. The last two are the sites in docs/kubernetes.md.
var domains = []string{"cluster.local", "one.example", "two.example"}

// startNameServer lets dnsmasq do the work of CoreDNS, which neither Debian nor conda-forge has.
// It forwards nothing, and learns of a change within a second.
func (m *Machine) startNameServer() {
	hosts := m.file("hosts", "")
	server := m.start("dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--log-facility=-", "--user=root",
		"--no-resolv", "--no-hosts", "--local=/#/", "--addn-hosts="+hosts, "--bind-interfaces", "--listen-address="+machineIP)
	must(m.t, server.WaitOutput(m.t.Context(), "read "+hosts)) // Until then, SIGHUP would end it.
	resolver := "nameserver " + machineIP + "\nsearch default.svc.cluster.local cluster.local\noptions ndots:5\n"
	must(m.t, os.WriteFile("/etc/resolv.conf", []byte(resolver), 0o644))

	var follower sync.WaitGroup
	m.t.Cleanup(follower.Wait)
	follower.Go(func() {
		served := ""
		for ctx := m.t.Context(); ctx.Err() == nil; nodes.Pause(ctx, time.Second) {
			records, err := m.records()
			if err != nil || records == served {
				continue // Like CoreDNS, it keeps its records while the API server is silent.
			}
			served = records
			err = errors.Join(os.WriteFile(hosts+".new", []byte(records), 0o644), os.Rename(hosts+".new", hosts),
				server.Signal(syscall.SIGHUP))
			if err != nil {
				m.t.Errorf("update the name server: %v", err)
			}
		}
	})
}

// records returns a hosts file with the Services, and with the published pods of headless Services.
func (m *Machine) records() (string, error) {
	type metadata struct {
		Name, Namespace string
		Labels          map[string]string
	}
	var services struct {
		Items []struct {
			Metadata metadata
			Spec     struct{ ClusterIP string }
		}
	}
	var slices struct {
		Items []struct {
			Metadata  metadata
			Endpoints []struct {
				Hostname   string
				Addresses  []string
				Conditions struct{ Ready bool }
			}
		}
	}
	err := errors.Join(m.Get("/api/v1/services", &services),
		m.Get("/apis/discovery.k8s.io/v1/endpointslices?labelSelector=service.kubernetes.io/headless", &slices))

	var hosts strings.Builder
	add := func(address, name, namespace string) {
		for _, domain := range domains {
			fmt.Fprintf(&hosts, "%s %s.%s.svc.%s\n", address, name, namespace, domain)
		}
	}
	for _, service := range services.Items {
		if service.Spec.ClusterIP != "None" {
			add(service.Spec.ClusterIP, service.Metadata.Name, service.Metadata.Namespace)
		}
	}
	for _, slice := range slices.Items {
		service := slice.Metadata.Labels["kubernetes.io/service-name"]
		for _, pod := range slice.Endpoints {
			if pod.Conditions.Ready {
				add(pod.Addresses[0], service, slice.Metadata.Namespace)
				add(pod.Addresses[0], pod.Hostname+"."+service, slice.Metadata.Namespace)
			}
		}
	}
	return hosts.String(), err
}
