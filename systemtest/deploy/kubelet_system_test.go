//go:build system

package deploy

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

const defaultNamespace = "/api/v1/namespaces/default/"

// podAddress matches NAME-0.NAME-peers with a port, in any domain of the tests.
var podAddress = regexp.MustCompile(`(([a-z-]+)-[0-6]\.([a-z-]+)-peers)(?:\.[a-z.]+\.example)?(:908[01])`)

// kubelet runs the pods of the namespace "default" as processes. It changes only their paths and addresses: volumes become
// directories, and host names become ports on loopback. It works only during until and bash.
type kubelet struct {
	controlPlane
	dir       string
	running   map[string]*runningPod // by name
	addresses map[string]string      // on loopback, by HOST:PORT of a pod
	down      string                 // a pod whose machine has failed
	fewest    int                    // nodes that have started and still run, at any time since a test has set it
}

type runningPod struct {
	*harness.Process
	uid, status string
	stopping    bool
}

// podObject is what the kubelet reads of a pod.
type podObject struct {
	Metadata struct {
		Name, UID string
		Labels    map[string]string
	}
	Spec struct {
		Hostname, Subdomain, ServiceAccountName string
		Containers                              []podContainer
		AutomountServiceAccountToken            bool
		Volumes                                 []podVolume
	}
}

type podContainer struct {
	Name          string
	Command, Args []string
	Env           []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef     struct{ FieldPath string }
			SecretKeyRef struct{ Name, Key string }
		}
	}
	EnvFrom        []struct{ SecretRef struct{ Name string } }
	VolumeMounts   []struct{ Name, MountPath string }
	ReadinessProbe struct{ HTTPGet struct{ Path string } }
}

type podVolume struct {
	Name   string
	Secret struct {
		SecretName string
		Items      []struct{ Key, Path string }
	}
	ConfigMap             struct{ Name string }
	PersistentVolumeClaim struct{ ClaimName string }
}

func startKubelet(t *testing.T, controllers ...string) *kubelet {
	t.Helper()
	harness.Program(t)
	return &kubelet{controlPlane: startKubernetes(t, controllers...), dir: t.TempDir(), running: map[string]*runningPod{}, addresses: map[string]string{}}
}

// until runs the pods until a condition holds.
func (k *kubelet) until(what string, condition func() bool) {
	k.t.Helper()
	harness.EventuallyWithin(k.t, 8*time.Minute, what, func() error {
		time.Sleep(200 * time.Millisecond) // spares the API server
		if k.sync(); !condition() {
			return fmt.Errorf("ready are %v", k.ready())
		}
		return nil
	})
}

// bash runs commands in the kubelet's directory, and returns their output and exit code.
func (k *kubelet) bash(commands string, env ...string) (string, int) {
	k.t.Helper()
	env = slices.Concat(k.Env, env, []string{"XDG_CONFIG_HOME=" + k.dir, "PATH=" + filepath.Dir(harness.Program(k.t)) + ":" + os.Getenv("PATH")})
	p := harness.StartProcess(k.t, commands, "bash", env, []string{"-euo", "pipefail", "-c", "cd \"$0\"\n" + commands, k.dir})
	k.until(commands, p.Exited)
	return p.Output(), p.MustWait()
}

func (k *kubelet) mustBash(commands string, env ...string) string {
	k.t.Helper()
	out, code := k.bash(commands, env...)
	if code != 0 {
		k.t.Fatalf("%s: exit code %d", commands, code)
	}
	return out
}

func (k *kubelet) ready() (names []string) {
	for name, p := range k.running {
		if p.status == "True" && !p.stopping {
			names = append(names, name)
		}
	}
	return names
}

// sync stops the processes of deleted pods, starts those of new pods, and reports their status.
func (k *kubelet) sync() {
	var list struct{ Items []podObject }
	must(k.t, k.Get(defaultNamespace+"pods", &list))
	alive := 0
	for name, p := range k.running {
		if !p.stopping && !slices.ContainsFunc(list.Items, func(o podObject) bool { return o.Metadata.UID == p.uid }) {
			p.stopping = true
			p.MustSignal(syscall.SIGTERM)
		}
		if p.stopping && p.Exited() {
			delete(k.running, name)
		} else if !p.stopping && p.status != "" && p.status != "starting" && !p.Exited() && k.addresses[name] != "" {
			alive++
		}
	}
	k.fewest = min(k.fewest, alive)
	for _, o := range list.Items {
		if k.running[o.Metadata.Name] == nil && o.Metadata.Name != k.down {
			k.running[o.Metadata.Name] = &runningPod{Process: k.start(o), uid: o.Metadata.UID}
		}
		if p := k.running[o.Metadata.Name]; p != nil && !p.stopping {
			k.report(o, p)
		}
	}
}

func (k *kubelet) report(o podObject, p *runningPod) {
	c, status, patch := o.Spec.Containers[0], "False", ""
	if o.Spec.Subdomain == "" { // of a Job
		if !p.Exited() {
			return
		}
		status = map[bool]string{true: "Succeeded", false: "Failed"}[p.MustWait() == 0]
		patch = fmt.Sprintf(`{"phase": %q, "containerStatuses": [{"name": %q, "state": {"terminated": {"exitCode": %d, "finishedAt": %q}}}]}`,
			status, c.Name, p.MustWait(), time.Now().UTC().Format(time.RFC3339))
	} else {
		if p.Exited() && o.Metadata.Name != k.down {
			k.t.Fatalf("%s has ended: %s", o.Metadata.Name, p.Result())
		}
		if resp, err := (&http.Client{Timeout: harness.Patience}).Get("http://" + k.addresses[o.Metadata.Name] + c.ReadinessProbe.HTTPGet.Path); err == nil {
			resp.Body.Close()
			if resp.StatusCode == http.StatusOK {
				status = "True"
			}
		}
		patch = fmt.Sprintf(`{"phase": "Running", "conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": %q}]}`,
			status, time.Now().UTC().Format(time.RFC3339))
		if status == "False" && (p.status == "" || p.status == "starting") {
			status = "starting"
		}
	}
	// The patch fails if the pod has just been deleted.
	if status != p.status && k.Patch(defaultNamespace+"pods/"+o.Metadata.Name+"/status", fmt.Sprintf(`{"metadata": {"uid": %q}, "status": %s}`, p.uid, patch)) == nil {
		p.status = status
	}
}

func (k *kubelet) start(o podObject) *harness.Process {
	c := o.Spec.Containers[0]
	var env, variables, local []string
	for _, from := range c.EnvFrom {
		for name, value := range k.secret(from.SecretRef.Name) {
			env = append(env, name+"="+value)
		}
	}
	for _, mount := range c.VolumeMounts {
		i := slices.IndexFunc(o.Spec.Volumes, func(v podVolume) bool { return v.Name == mount.Name })
		local = append(local, mount.MountPath+"/", k.mount(o.Spec.Volumes[i])+"/")
	}
	for _, e := range c.Env {
		value := strings.NewReplacer(local...).Replace(e.Value)
		if from := e.ValueFrom.SecretKeyRef; from.Name != "" {
			value = k.secret(from.Name)[from.Key]
		} else if e.ValueFrom.FieldRef.FieldPath == "metadata.name" {
			value = o.Metadata.Name
		}
		env, variables = append(env, e.Name+"="+value), append(variables, "$("+e.Name+")", value)
	}
	if o.Spec.ServiceAccountName != "" {
		env = append(env, "KUBECONFIG="+k.Kubeconfig(k.Token(o.Spec.ServiceAccountName)))
	}
	if app := o.Metadata.Labels["app"]; app != "" {
		k.Kubectl("get", "service", o.Spec.Subdomain)
		if o.Spec.AutomountServiceAccountToken {
			env = append(env, "FASTQUEUE_KUBERNETES_URL="+k.URL, "FASTQUEUE_KUBERNETES_CREDENTIALS="+k.Credentials(cmp.Or(o.Spec.ServiceAccountName, "default")))
		}
		host := o.Spec.Hostname + "." + o.Spec.Subdomain
		local = append(local, "0.0.0.0:9080", k.address(host+":9080"), "0.0.0.0:9081", k.address(host+":9081"))
		k.addresses[o.Metadata.Name] = k.address(host + ":9080")
	} else {
		local = append(local, "//fastqueue:9080", "//"+k.service())
	}
	command := slices.Concat(c.Command, c.Args)
	for i, word := range command {
		command[i] = strings.NewReplacer(local...).Replace(strings.NewReplacer(variables...).Replace(word))
		command[i] = podAddress.ReplaceAllStringFunc(command[i], func(address string) string {
			if part := podAddress.FindStringSubmatch(address); part[2] == part[3] {
				return k.address(part[1] + part[4])
			}
			return address
		})
		if strings.Contains(command[i], ":908") {
			k.t.Fatalf("%s has an address that is no pod and no Service: %s", o.Metadata.Name, word)
		}
	}
	if len(c.Command) == 0 {
		command = slices.Insert(command, 0, harness.Program(k.t))
	}
	return harness.StartProcess(k.t, o.Metadata.Name, command[0], append(env, "XDG_CONFIG_HOME="+k.t.TempDir()), command[1:])
}

func (k *kubelet) address(name string) string {
	if k.addresses[name] == "" {
		k.addresses[name] = fixture.FreeAddress(k.t)
	}
	return k.addresses[name]
}

// service returns the address of a ready node. Without one, it returns that of the first node, which a waiting Job reaches later.
func (k *kubelet) service() string {
	if ready := k.ready(); len(ready) > 0 {
		return k.addresses[slices.Min(ready)]
	}
	return k.address("fastqueue-0.fastqueue-peers:9080")
}

// mount returns a directory with the files of a volume.
func (k *kubelet) mount(v podVolume) string {
	dir := k.t.TempDir()
	var files struct{ Data map[string]string }
	switch {
	case v.PersistentVolumeClaim.ClaimName != "":
		// A new claim of the same name is empty. One that the test has not created has no UID.
		name := v.PersistentVolumeClaim.ClaimName
		dir = filepath.Join(k.dir, name+k.Kubectl("get", "pvc", name, "--ignore-not-found", "--output=jsonpath={.metadata.uid}"))
		must(k.t, os.MkdirAll(filepath.Join(dir, "lost+found"), 0o700))
	case v.ConfigMap.Name != "":
		must(k.t, k.Get(defaultNamespace+"configmaps/"+v.ConfigMap.Name, &files))
	case v.Secret.SecretName != "":
		files.Data = k.secret(v.Secret.SecretName)
	}
	paths := map[string]string{}
	for _, item := range v.Secret.Items {
		paths[item.Key] = item.Path
	}
	for key, text := range files.Data {
		if len(paths) == 0 || paths[key] != "" {
			must(k.t, os.WriteFile(filepath.Join(dir, cmp.Or(paths[key], key)), []byte(text), 0o600))
		}
	}
	return dir
}

func (k controlPlane) secret(name string) map[string]string {
	k.t.Helper()
	var secret struct{ Data map[string]string }
	must(k.t, k.Get(defaultNamespace+"secrets/"+name, &secret))
	for key, value := range secret.Data {
		text, err := base64.StdEncoding.DecodeString(value)
		must(k.t, err)
		secret.Data[key] = string(text)
	}
	return secret.Data
}
