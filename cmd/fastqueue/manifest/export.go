package manifest

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/httpd/plan"
)

// exporter is what kinds use to write a file.
type exporter struct {
	*cluster
	notes     []string
	variables map[string]bool
}

// Export returns a file with everything that the caller can see, and notes about what it leaves out. It has no defaults, and
// names variables in place of secrets.
func Export(ctx context.Context, api *client.Client) (file []byte, notes []string, err error) {
	c, err := openCluster(ctx, api)
	if err != nil {
		return nil, nil, err
	}
	x := &exporter{cluster: c, variables: map[string]bool{}}
	top := &yaml.Node{Kind: yaml.MappingNode}
	for _, k := range kinds {
		if !c.mayRead(k) {
			if !k.omitEmpty {
				x.note("The section %s is left out, because only admins can read it.", k.section)
			}
			continue
		}
		if err := c.load(ctx, k); err != nil {
			return nil, nil, err
		}
		section := &yaml.Node{Kind: yaml.SequenceNode}
		for _, o := range c.lists[k] {
			if o = k.export(x, o); o != nil {
				section.Content = append(section.Content, fieldsNode(k.fields, o))
			}
		}
		if len(section.Content) > 0 || !k.omitEmpty {
			top.Content = append(top.Content, node(k.section), section)
		}
	}
	file, err = dump(top)
	return file, x.notes, err
}

func dump(n *yaml.Node) ([]byte, error) {
	return yaml.Dump(n, yaml.WithV3Defaults(), yaml.WithIndent(2), yaml.WithLineWidth(-1))
}

func (x *exporter) note(format string, args ...any) {
	x.notes = append(x.notes, fmt.Sprintf(format, args...))
}

var notInVariable = regexp.MustCompile(`[^A-Z0-9]+`)

// variable returns a new name of a variable for a secret.
func (x *exporter) variable(prefix, name string) string {
	base := strings.TrimSuffix(notInVariable.ReplaceAllString(strings.ToUpper(prefix+"_"+name), "_"), "_")
	variable := base
	for n := 2; x.variables[variable]; n++ {
		variable = fmt.Sprintf("%s_%d", base, n)
	}
	x.variables[variable] = true
	return variable
}

// fieldsNode returns the fields that differ from their defaults.
func fieldsNode(fields []field, o object) *yaml.Node {
	n := &yaml.Node{Kind: yaml.MappingNode}
	for _, f := range fields {
		if !f.required && f.isInitial(o) {
			continue
		}
		var value *yaml.Node
		switch f.form {
		case nested:
			value = fieldsNode(f.fields, o.inner(f.name))
		case nestedList:
			value = &yaml.Node{Kind: yaml.SequenceNode}
			for _, inner := range o.inners(f.name) {
				value.Content = append(value.Content, fieldsNode(f.fields, inner))
			}
		case seconds:
			value = node(plan.InUnits(o.number(f.name)))
		case sizeLimit:
			value = node(f.shown(o))
		default:
			value = node(o[f.name])
		}
		n.Content = append(n.Content, node(f.name), value)
	}
	return n
}

var (
	plainText = regexp.MustCompile(`^\w[\w./-]*$`) // needs no escapes. The library adds quotes if it looks like a number
	// oldBoolean finds the words that YAML 1.1, and so Helm and Ansible, take for true or false.
	oldBoolean = regexp.MustCompile(`(?i)^(y|yes|n|no|on|off)$`)
)

func node(v any) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode}
	switch v := v.(type) {
	case string:
		if n.Tag, n.Value = "!!str", v; !plainText.MatchString(v) || oldBoolean.MatchString(v) {
			n.Style = yaml.DoubleQuotedStyle
		}
	case []string:
		n.Kind, n.Style = yaml.SequenceNode, yaml.FlowStyle
		for _, element := range v {
			n.Content = append(n.Content, node(element))
		}
	case object:
		n.Kind = yaml.MappingNode
		for _, name := range slices.Sorted(maps.Keys(v)) {
			n.Content = append(n.Content, node(name), node(v[name]))
		}
	default:
		n.Value = fmt.Sprint(v)
	}
	return n
}
