package input

import (
	"fmt"

	"go.yaml.in/yaml/v4"
)

// nodeBytes is what a node counts for, besides its text.
const nodeBytes = 16

// expansion replaces aliases and merges. The library does that only for Go values, which have no lines.
type expansion struct {
	maxMiB int
	total  int                // the size of the nodes so far, as if each alias were a copy
	sizes  map[*yaml.Node]int // of the anchors that are complete
}

// expand changes a node and its children in place. An alias keeps its line, and shares the children of its anchor.
func (x *expansion) expand(n *yaml.Node) *YAMLError {
	before := x.total
	size, isComplete := x.sizes[n.Alias]
	x.total += nodeBytes + len(n.Value) + size
	if x.total > x.maxMiB<<20 || n.Alias != nil && !isComplete {
		return &YAMLError{n.Line, fmt.Sprintf("the aliases expand to more than %d MiB, or an anchor contains itself", x.maxMiB)}
	}
	if anchor := n.Alias; anchor != nil {
		*n = yaml.Node{Kind: anchor.Kind, Style: anchor.Style, Tag: anchor.Tag, Value: anchor.Value, Content: anchor.Content, Line: n.Line}
		return nil
	}
	for _, child := range n.Content {
		if err := x.expand(child); err != nil {
			return err
		}
	}
	if n.Anchor != "" {
		x.sizes[n] = x.total - before
	}
	if n.Kind == yaml.MappingNode {
		return merge(n)
	}
	return nil
}

// merge replaces << in a mapping with the entries that the mapping does not have itself.
func merge(n *yaml.Node) *YAMLError {
	lines := map[string]int{}
	for key, value := range Pairs(n) {
		if key.Kind != yaml.ScalarNode {
			return &YAMLError{key.Line, "a name must be text; replace placeholders such as {{ }} before you use the file"}
		}
		if first, twice := lines[key.Value]; twice && key.Tag != "!!merge" {
			return &YAMLError{key.Line, fmt.Sprintf("%s is given twice, first in line %d", NameOf(key, value), first)}
		}
		lines[key.Value] = key.Line
	}
	var all []*yaml.Node
	for key, value := range Pairs(n) {
		if key.Tag != "!!merge" {
			all = append(all, key, value)
			continue
		}
		others := []*yaml.Node{value}
		if value.Kind == yaml.SequenceNode {
			others = value.Content
		}
		for _, other := range others {
			if other.Kind != yaml.MappingNode {
				return &YAMLError{other.Line, `the value of << must have the form "name: value"`}
			}
			for key, value := range Pairs(other) {
				if _, has := lines[key.Value]; !has {
					lines[key.Value], all = key.Line, append(all, key, value)
				}
			}
		}
	}
	n.Content = all
	return nil
}
