package kubernetes

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/sandbox"
)

const (
	machineIP  = "10.88.0.1"
	podNetwork = "10.88.0.0/24"
	apiService = "10.96.0.1" // the first address of serviceNetwork
	cniPlugins = "/usr/lib/cni"
	stateDir   = "/var/lib/machine"

	// spareVolumes is the number of claims that a test can make. No volume is used twice.
	spareVolumes = 16
	startTimeout = 3 * time.Minute
)

// MachinePrograms are the programs that StartMachine needs. Pass them to sandbox.Enter.
var MachinePrograms = []string{
	"helm", "kubectl", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy",
	"containerd", "ctr", "runc", cniPlugins + "/bridge", "buildah", "dnsmasq", "ip", "iptables", "conntrack", "openssl",
}

// Machine is a Kubernetes cluster whose one node is the sandbox of the test. The test reaches pods
// and Services by their names. The network ignores NetworkPolicies.
type Machine struct {
	*Cluster
	Shell *sandbox.Shell // its kubectl and helm use this cluster
}

// StartMachine returns when pods can start. A failed test prints the pods, their events and their logs.
func StartMachine(t *testing.T) *Machine {
	t.Helper()
	sh := sandbox.NewShell(t)
	sh.Run(fmt.Sprintf(`mkdir -p %[1]s && cd %[1]s
		ip link add pods address 02:00:00:00:00:01 up type bridge
		ip address add %[2]s/24 dev pods
		ip route add %[3]s dev pods
		echo 1 >/proc/sys/net/ipv4/ip_forward
		openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=kubernetes \
			-addext subjectAltName=IP:%[2]s,IP:%[4]s,DNS:kubernetes.default.svc -keyout key.pem -out api.pem
		cat api.pem >>key.pem`, stateDir, machineIP, serviceNetwork, apiService))
	certificate, withKey := stateDir+"/api.pem", stateDir+"/key.pem"
	m := &Machine{startAPIServer(t, machineIP+":6443", certificate, withKey, "--kubelet-preferred-address-types=InternalIP"), sh}
	sh.Env = append(sh.Env, m.Env...)

	m.startControllers("--root-ca-file", certificate, "--service-account-private-key-file", withKey)
	m.start("kube-scheduler", "--kubeconfig", m.config, "--leader-elect=false", "--secure-port=0")
	m.startContainerd()
	m.startKubelet()
	// The zeros keep kube-proxy from changing limits of the real machine.
	m.start("kube-proxy", "--kubeconfig", m.config, "--masquerade-all", "--oom-score-adj=0", "--conntrack-max-per-core=0",
		"--conntrack-tcp-timeout-established=0", "--conntrack-tcp-timeout-close-wait=0")
	m.startNameServer()
	var volumes strings.Builder
	for i := range spareVolumes {
		volumes.WriteString(m.volume(fmt.Sprint("spare-", i), "ReadWriteOnce"))
	}
	m.Kubectl("create", "--validate=false", "--filename", m.file("volumes.yaml", volumes.String()))
	m.Await("kubectl wait --for condition=Ready node/" + sandbox.HostName + " && kubectl get serviceaccount default")

	t.Cleanup(func() {
		if t.Failed() {
			out, err := sh.Try(`set +e; kubectl get pods,pvc --output wide; kubectl events | tail -n 30
				for pod in $(kubectl get pods --output name); do echo "---- $pod"; kubectl logs --tail 25 $pod; done; true`)
			t.Log(out, err)
		}
	})
	return m
}

// Await repeats commands until they succeed, and returns their output.
func (m *Machine) Await(commands string) (output string) {
	m.t.Helper()
	harness.EventuallyWithin(m.t, startTimeout, "the commands succeed", func() (err error) {
		if output, err = m.Shell.Try(commands); err != nil {
			time.Sleep(time.Second) // spares the CPUs
		}
		return err
	})
	return output
}

func (m *Machine) startContainerd() {
	m.file("cni/pods.conflist", fmt.Sprintf(`{"cniVersion": "1.0.0", "name": "pods", "plugins": [{
		"type": "bridge", "bridge": "pods", "isGateway": true, "hairpinMode": true,
		"ipam": {"type": "host-local", "subnet": %q, "routes": [{"dst": %q}]}}]}`, podNetwork, serviceNetwork))
	m.start("containerd", "--config", m.file("containerd.toml", fmt.Sprintf(`version = 2
		disabled_plugins = ["io.containerd.internal.v1.opt"] # would write to /opt
		[plugins."io.containerd.grpc.v1.cri"]
		sandbox_image = "docker.io/library/pause:v1"
		restrict_oom_score_adj = true # a lower score needs CAP_SYS_RESOURCE
		disable_apparmor = true # would load a profile into the kernel
		disable_hugetlb_controller = true
		cni = {bin_dir = %q, conf_dir = "%s/cni"}`, cniPlugins, stateDir)))
	m.Await("ctr version")
	// The first container of a pod only keeps its namespaces alive.
	m.LoadPrograms("pause:v1", []string{"sleep", "infinity"}, "sleep")
}

func (m *Machine) startKubelet() {
	// The kubelet exits unless it finds or can set these values. They belong to the real machine,
	// so it gets ordinary files in their place.
	for setting, value := range map[string]string{
		"vm/overcommit_memory": "1", "vm/panic_on_oom": "0", "kernel/panic": "10", "kernel/panic_on_oops": "1",
		"kernel/keys/root_maxkeys": "1000000", "kernel/keys/root_maxbytes": "25000000",
	} {
		m.Shell.Run("mount --bind " + m.file(setting, value) + " /proc/sys/" + setting)
	}
	m.start("kubelet", "--kubeconfig", m.config, "--node-ip", machineIP, "--config", m.file("kubelet.yaml", fmt.Sprintf(`{
		"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
		"address": %[1]q, "clusterDNS": [%[1]q], "clusterDomain": "cluster.local", "resolvConf": "",
		"authentication": {"anonymous": {"enabled": true}, "webhook": {"enabled": false}},
		"authorization": {"mode": "AlwaysAllow"},
		"volumePluginDir": "%[2]s/plugins", "oomScoreAdj": 0, "failSwapOn": false,
		"imageGCHighThresholdPercent": 100, "evictionHard": {"memory.available": "100Mi"}}`, machineIP, stateDir)))
}

// SharedClaim creates a volume claim that all pods can mount, and returns the volume's directory.
func (m *Machine) SharedClaim(name string) string {
	m.t.Helper()
	claim := fmt.Sprintf(`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: %s},
  spec: {volumeName: %[1]s, accessModes: [ReadWriteMany], resources: {requests: {storage: 1Gi}}}}`, name)
	m.Kubectl("create", "--filename", m.file(name+".yaml", m.volume(name, "ReadWriteMany")+"---\n"+claim))
	return volumeDir(name)
}

func volumeDir(name string) string { return filepath.Join(stateDir, "volumes", name) }

// volume creates a directory that looks like a new file system, and returns its PersistentVolume.
func (m *Machine) volume(name, accessMode string) string {
	must(m.t, os.MkdirAll(filepath.Join(volumeDir(name), "lost+found"), 0o755))
	return fmt.Sprintf(`---
apiVersion: v1
kind: PersistentVolume
metadata: {name: %s}
spec:
  accessModes: [%s]
  capacity: {storage: 20Gi}
  local: {path: %s}
  nodeAffinity:
    required: {nodeSelectorTerms: [matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]]}
`, name, accessMode, volumeDir(name))
}

// file writes a file of the machine, and returns its path.
func (m *Machine) file(name, text string) string {
	m.t.Helper()
	path := filepath.Join(stateDir, name)
	must(m.t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(m.t, os.WriteFile(path, []byte(text), 0o644))
	return path
}
