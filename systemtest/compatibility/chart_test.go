//go:build system

package compatibility

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
)

// Today's chart must accept the values that the released chart accepts, and give them the same meaning.
func TestSystemKubernetesReleasedValues(t *testing.T) {
	t.Parallel()
	var lost []string
	releasedChart := filepath.Join(releasedSource(t), chart)
	todaysChart := filepath.Join(todaysSource(t), chart)
	compare := func(name, values, newChart string) {
		released, err := renderChart(t, releasedChart, values)
		if err != nil {
			t.Fatalf("%s: the release itself rejects the values: %v", name, err)
		}
		today, err := renderChart(t, newChart, values)
		if err != nil {
			lost = append(lost, fmt.Sprintf("%s: rejected: %v", name, err))
			return
		}
		for _, fact := range released.requireSome(t, 20).without(today) {
			lost = append(lost, fmt.Sprintf("%s (%s)", fact, name))
		}
	}
	all := releasedValues(t)
	for name, values := range all {
		compare(name, values, todaysChart)
	}

	// With "helm upgrade --reuse-values", the templates do not get the defaults of new values.
	reusing := filepath.Join(t.TempDir(), "chart")
	output(t, "", "cp", "-RL", todaysChart, reusing)
	output(t, "", "cp", filepath.Join(releasedChart, "values.yaml"), reusing)
	compare("reused defaults", "", reusing)
	compare("reused helm_values.yaml", all["helm_values.yaml"], reusing)
	reportLost(t, lost)
}

var yamlBlock = regexp.MustCompile("(?s)```yaml\n(.*?)```")

// releasedValues returns values files for the chart of the release, by name.
func releasedValues(t *testing.T) map[string]string {
	source := releasedSource(t)
	all := map[string]string{
		"values.yaml":      readFile(t, source, chart, "values.yaml"),
		"helm_values.yaml": readFile(t, source, "systemtest/deploy/testdata/helm_values.yaml"),
	}
	blocks := yamlBlock.FindAllStringSubmatch(readFile(t, source, "docs/kubernetes.md"), -1)
	if len(blocks) == 0 {
		t.Fatal("docs/kubernetes.md has no values")
	}
	for i, block := range blocks {
		if !strings.HasPrefix(block[1], "apiVersion:") { // an object for kubectl
			all[fmt.Sprintf("example %d of the guide", i+1)] = block[1]
		}
	}
	var more map[string]string
	must(t, yaml.Unmarshal([]byte(readFile(t, "testdata/helm_values.yaml")), &more))
	maps.Copy(all, more)
	return all
}

// manifest has the parts of a Kubernetes object that an upgrade of the chart must keep.
type manifest struct {
	Kind     string
	Metadata struct {
		Name        string
		Annotations map[string]string
	}
	Data map[string]string
	Spec map[string]any
}

// renderChart runs "helm template", and describes the objects. The error is that of Helm.
func renderChart(t *testing.T, dir, values string) (facts, error) {
	cmd := command(t, "helm", "template", "fastqueue", dir, "--values=-")
	cmd.Env = append(cmd.Env, "KUBECONFIG="+os.DevNull)
	var errs strings.Builder
	cmd.Stdin, cmd.Stderr = strings.NewReader(values), &errs
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, &errs)
	}
	var about struct {
		AppVersion string `yaml:"appVersion"`
	}
	must(t, yaml.Unmarshal([]byte(readFile(t, dir, "Chart.yaml")), &about))
	text := string(out)
	if about.AppVersion != "" { // the default tag of the image
		text = strings.ReplaceAll(text, ":"+about.AppVersion, ":APP_VERSION")
	}

	f, installWaits := facts{}, false
	for document := range strings.SplitSeq(text, "\n---\n") {
		var m manifest
		must(t, yaml.Unmarshal([]byte(document), &m))
		f.addManifest(m)
		if m.Kind == "Job" && strings.Contains(m.Metadata.Annotations["helm.sh/hook"], "install") {
			installWaits = true
		}
	}
	if !installWaits {
		f.add("installation without a Job")
	}
	return f, nil
}

// addManifest leaves out generated secrets, and what each version improves: scripts, alerts, the
// dashboard, and the pods of Jobs.
func (f facts) addManifest(m manifest) {
	name := m.Kind + " " + m.Metadata.Name
	f.add("%s exists", name)
	switch m.Kind {
	case "ConfigMap":
		f.add("%s has the config %q", name, m.Data["config.yaml"])
	case "Job", "PrometheusRule":
	default:
		f.addUnordered(name+" ", m.Spec)
	}
}

// addUnordered is like addJSON, but lists can grow and change their order.
func (f facts) addUnordered(at string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			f.addUnordered(at+"."+name, field)
		}
	case []any:
		for _, item := range value {
			object, _ := item.(map[string]any)
			name, _ := object["name"].(string)
			f.addUnordered(at+"["+name+"]", item)
		}
	default:
		f.add("%s = %v", at, value)
	}
}
