package node

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// object is what these tests read of an object of deploy/kubernetes.yaml.
type object struct {
	Kind     string
	Metadata struct{ Name string }
	Spec     struct {
		ServiceName              string                `yaml:"serviceName"`
		ClusterIP                string                `yaml:"clusterIP"`
		PublishNotReadyAddresses bool                  `yaml:"publishNotReadyAddresses"`
		PodManagementPolicy      string                `yaml:"podManagementPolicy"`
		MaxUnavailable           int                   `yaml:"maxUnavailable"`
		UpdateStrategy           struct{ Type string } `yaml:"updateStrategy"`
		Replicas                 int
		Selector                 map[string]any
		Ports                    []struct {
			Port       int
			TargetPort string `yaml:"targetPort"`
		}
		Template struct {
			Metadata struct{ Labels map[string]any }
			Spec     struct {
				TerminationGracePeriodSeconds int `yaml:"terminationGracePeriodSeconds"`
				SecurityContext               struct {
					RunAsNonRoot bool `yaml:"runAsNonRoot"`
					RunAsUser    int  `yaml:"runAsUser"`
					RunAsGroup   int  `yaml:"runAsGroup"`
				} `yaml:"securityContext"`
				Containers []container
			}
		}
		VolumeClaimTemplates []struct{ Metadata struct{ Name string } } `yaml:"volumeClaimTemplates"`
		PodSelector          podSelector                                `yaml:"podSelector"`
		Ingress              []ingress
	}
}

type podSelector struct {
	MatchLabels map[string]any `yaml:"matchLabels"`
}

// ingress is a rule of a NetworkPolicy. Without From, it applies to everybody.
type ingress struct {
	From []struct {
		PodSelector podSelector `yaml:"podSelector"`
	}
	Ports []struct{ Port string }
}

type container struct {
	Args []string
	Env  []struct {
		Name, Value string
		ValueFrom   struct {
			SecretKeyRef struct{ Name, Key string } `yaml:"secretKeyRef"`
		} `yaml:"valueFrom"`
	}
	Ports           []containerPort
	StartupProbe    healthProbe `yaml:"startupProbe"`
	LivenessProbe   healthProbe `yaml:"livenessProbe"`
	ReadinessProbe  healthProbe `yaml:"readinessProbe"`
	SecurityContext struct {
		ReadOnlyRootFilesystem bool `yaml:"readOnlyRootFilesystem"`
	} `yaml:"securityContext"`
	VolumeMounts []volumeMount `yaml:"volumeMounts"`
}

type volumeMount struct {
	Name      string
	MountPath string `yaml:"mountPath"`
}

type containerPort struct {
	Name          string
	ContainerPort int `yaml:"containerPort"`
}

type healthProbe struct {
	HTTPGet struct{ Path, Port string } `yaml:"httpGet"`
}

// kubernetes returns the objects of deploy/kubernetes.yaml by kind and name.
func kubernetes(t *testing.T) map[string]object {
	t.Helper()
	all := map[string]object{}
	for _, o := range fixture.Documents[object](t, "deploy/kubernetes.yaml") {
		all[o.Kind+" "+o.Metadata.Name] = o
	}
	return all
}

// pods returns the options of every pod of a stateful set.
func (o object) pods(t *testing.T) []Options {
	t.Helper()
	c := o.Spec.Template.Spec.Containers[0]
	var nodes []Options
	for i := range o.Spec.Replicas {
		env := maps.Clone(fixture.ReadImage(t).Env)
		for _, e := range c.Env {
			env[e.Name] = e.Value
		}
		name := fmt.Sprintf("%s-%d", o.Metadata.Name, i)
		args := strings.Split(strings.ReplaceAll(strings.Join(c.Args, "\n"), "$(POD_NAME)", name), "\n")
		nodes = append(nodes, deployedNode{args, env}.options(t))
	}
	return nodes
}

func TestStatefulSetStartsThreeNodes(t *testing.T) {
	all := kubernetes(t)
	set := all["StatefulSet fastqueue"]
	pod := set.Spec.Template.Spec
	c := pod.Containers[0]
	nodes := set.pods(t)
	checkPeers(t, nodes)
	for i, o := range nodes {
		dns := fmt.Sprintf("%s-%d.%s:", set.Metadata.Name, i, set.Spec.ServiceName)
		if !strings.HasPrefix(o.advertiseCluster, dns) || !strings.HasPrefix(o.advertiseHTTP, dns) {
			t.Errorf("a pod advertises %s and %s, its name is %s", o.advertiseCluster, o.advertiseHTTP, dns)
		}
		if mount := c.VolumeMounts[0]; !strings.HasPrefix(o.dataDir, mount.MountPath+"/") || mount.Name != set.Spec.VolumeClaimTemplates[0].Metadata.Name {
			t.Errorf("the data goes to %s, the volume is at %s", o.dataDir, mount.MountPath)
		}
		checkRegistrationIsClosed(t, o)
		checkStopTime(t, fmt.Sprintf("%ds", pod.TerminationGracePeriodSeconds), o)
		for _, p := range c.Ports {
			if want := map[string]string{"http": port(o.httpAddr), "cluster": port(o.clusterAddr)}[p.Name]; fmt.Sprint(p.ContainerPort) != want {
				t.Errorf("port %s is %d, the node listens on %q", p.Name, p.ContainerPort, want)
			}
		}
	}
	user := fmt.Sprintf("%d:%d", pod.SecurityContext.RunAsUser, pod.SecurityContext.RunAsGroup)
	if user != fixture.ReadImage(t).User || !pod.SecurityContext.RunAsNonRoot || !c.SecurityContext.ReadOnlyRootFilesystem {
		t.Errorf("the pod runs as %s, the image as %s; it must not be root and must not write to its image", user, fixture.ReadImage(t).User)
	}
	if set.Spec.PodManagementPolicy != "Parallel" {
		t.Error("the first pod would wait for ever for the others: podManagementPolicy must be Parallel")
	}
	if set.Spec.UpdateStrategy.Type != "OnDelete" {
		t.Error("a rolling update of parallel pods stops a pod while another one is down: updateStrategy must be OnDelete")
	}
	if !slices.Contains(c.VolumeMounts, volumeMount{"tmp", "/tmp"}) {
		t.Errorf("restore --check needs a writable /tmp, the pod has %v", c.VolumeMounts)
	}
}

func TestStatefulSetIsReached(t *testing.T) {
	all := kubernetes(t)
	set := all["StatefulSet fastqueue"]
	c := set.Spec.Template.Spec.Containers[0]
	peers := all["Service "+set.Spec.ServiceName]
	if peers.Spec.ClusterIP != "None" || !peers.Spec.PublishNotReadyAddresses {
		t.Errorf("service %s must be headless and name pods that are not ready", set.Spec.ServiceName)
	}
	for name, o := range all {
		if o.Kind != "Service" {
			continue
		}
		if !maps.Equal(o.Spec.Selector, set.Spec.Template.Metadata.Labels) {
			t.Errorf("%s selects %v, the pods have %v", name, o.Spec.Selector, set.Spec.Template.Metadata.Labels)
		}
		for _, p := range o.Spec.Ports {
			i := slices.IndexFunc(c.Ports, func(have containerPort) bool { return have.Name == p.TargetPort })
			if i < 0 || c.Ports[i].ContainerPort != p.Port {
				t.Errorf("%s: port %d leads to %q of the pod, which has %v", name, p.Port, p.TargetPort, c.Ports)
			}
		}
	}
	for path, probes := range map[string][]healthProbe{"/livez": {c.StartupProbe, c.LivenessProbe}, "/readyz": {c.ReadinessProbe}} {
		for _, p := range probes {
			if p.HTTPGet.Path != path || p.HTTPGet.Port != "http" {
				t.Errorf("a probe asks %s on %s, want %s on http", p.HTTPGet.Path, p.HTTPGet.Port, path)
			}
		}
	}
	if all["PodDisruptionBudget fastqueue"].Spec.MaxUnavailable != 1 {
		t.Error("the budget must let go one pod at a time")
	}
	checkSecretCommand(t, c)
}

func TestOnlyNodesReachTheClusterPort(t *testing.T) {
	all := kubernetes(t)
	pods := all["StatefulSet fastqueue"].Spec.Template.Metadata.Labels
	policy := all["NetworkPolicy fastqueue"].Spec
	if !maps.Equal(policy.PodSelector.MatchLabels, pods) {
		t.Fatalf("the policy applies to %v, the pods have %v", policy.PodSelector.MatchLabels, pods)
	}
	open := map[string]bool{} // by port: whether everybody reaches it
	for _, rule := range policy.Ingress {
		for _, p := range rule.Ports {
			open[p.Port] = len(rule.From) == 0
		}
		if len(rule.From) > 0 && !maps.Equal(rule.From[0].PodSelector.MatchLabels, pods) {
			t.Errorf("%v is open for %v, the pods have %v", rule.Ports, rule.From, pods)
		}
	}
	if !maps.Equal(open, map[string]bool{"http": true, "cluster": false}) {
		t.Errorf("open for everybody: %v, want only http", open)
	}
}

// checkSecretCommand wants the command at the top of the file to make every key that the pods ask
// for.
func checkSecretCommand(t *testing.T, c container) {
	t.Helper()
	text := fixture.RepositoryFile(t, "deploy/kubernetes.yaml")
	for _, e := range c.Env {
		if key := e.ValueFrom.SecretKeyRef; key.Key != "" {
			if !strings.Contains(text, "create secret generic "+key.Name) || !strings.Contains(text, "--from-literal="+key.Key+"=") {
				t.Errorf("%s comes from the key %s of the secret %s, which the command in the file does not make", e.Name, key.Key, key.Name)
			}
		}
	}
}

// TestKEDAReachesTheService: KEDA's operator runs in a namespace of its own, so it needs the long name of the service.
func TestKEDAReachesTheService(t *testing.T) {
	o := kubernetes(t)["StatefulSet fastqueue"].pods(t)[0]
	scheme, _, _ := strings.Cut(o.APIURL(), ":")
	want := scheme + "://fastqueue.default.svc:" + port(o.httpAddr)
	urls := regexp.MustCompile(`(?:queueURL|awsEndpoint): (\w+://[^/\s]+)`).FindAllStringSubmatch(fixture.RepositoryFile(t, "docs/sqs.md"), -1)
	if len(urls) != 2 || urls[0][1] != want || urls[1][1] != want {
		t.Errorf("the trigger has %q, want %s twice", urls, want)
	}
}
