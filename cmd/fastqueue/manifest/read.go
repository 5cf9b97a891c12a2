package manifest

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/internal/input"
)

// maxMiB is the size of a file.
const maxMiB = 8

// Source is a file to read.
type Source struct {
	Name    string // for errors
	Dir     string // where relative paths of secrets begin
	Content []byte
}

// File is the checked content of all sources.
type File struct {
	sections map[*kind][]*entry // a kind that is missing is not managed
	starts   map[*kind]position
	byName   map[*kind]map[string]*entry
	remote   []string // queues that the exported Apps use, and that other programs declare
}

// entry is an element of a section.
type entry struct {
	object // the fields that the file has
	name   string
	dir    string
	start  position
	lines  map[string]int // by the path of a field, such as message.Priority
}

// at returns the line of a field, or else of the entry.
func (e *entry) at(path string) position {
	for ; path != ""; path = path[:max(0, strings.LastIndexByte(path, '.'))] {
		if line, ok := e.lines[path]; ok {
			return position{e.start.file, line}
		}
	}
	return e.start
}

// blame returns the line of the first field that a sentence of the API mentions.
func (e *entry) blame(err error) position {
	for word := range strings.FieldsSeq(err.Error()) {
		word = strings.Trim(word, `.,:;"`)
		for end := len(word); end > 0; end = strings.LastIndexByte(word[:end], '[') { // rules[1].can[0], rules[1].can, rules
			if at := e.at(word[:end]); at != e.start || e.lines[word[:end]] != 0 {
				return at
			}
		}
	}
	return e.start
}

// reader reads one source after the other.
type reader struct {
	*File
	file, dir string
	problems  Problems
	failures  int
	suggest   func(word string, known []string) string
}

// Read checks sources without a cluster. suggest returns a hint for a misspelled word, or nothing. Its error is *Problems.
func Read(sources []Source, suggest func(word string, known []string) string) (*File, error) {
	r := &reader{suggest: suggest, File: &File{map[*kind][]*entry{}, map[*kind]position{}, map[*kind]map[string]*entry{}, nil}}
	for _, s := range sources {
		r.file, r.dir = s.Name, s.Dir
		tops, wrong := input.YAML(s.Content, maxMiB)
		if wrong != nil {
			r.problems.add(position{r.file, wrong.Line}, "%s", wrong.Reason)
		} else if len(tops) == 0 {
			r.problems.add(position{r.file, 1}, "the file is empty: begin with a section such as queues, or write {} for none")
		}
		for _, top := range tops {
			for _, p := range r.pairs(top, "a section") {
				r.section(p)
			}
		}
	}
	return r.File, r.problems.err()
}

func (r *reader) fail(n *yaml.Node, format string, args ...any) {
	r.failures++
	r.problems.add(position{r.file, n.Line}, format, args...)
}

// pair is a name and its value.
type pair struct{ key, value *yaml.Node }

// pairs returns the content of a mapping.
func (r *reader) pairs(n *yaml.Node, what string) (all []pair) {
	if n.Kind != yaml.MappingNode {
		r.fail(n, "%s must have the form \"name: value\"", what)
		return nil
	}
	for key, value := range input.Pairs(n) {
		all = append(all, pair{key, value})
	}
	return all
}

// unknown reports a name that does not exist.
func (r *reader) unknown(p pair, what string, known []string) {
	hint := ""
	switch name := p.key.Value; {
	case slices.Contains(known, name+"_env"):
		hint = fmt.Sprintf(": keep secrets out of the file, and use %s_env or %[1]s_file", name)
	case strings.Contains(name, "\u00a0"):
		hint = ": replace the no-break space with a plain space"
	case len(name) <= 40 && !r.problems.more:
		hint = r.suggest(name, known)
	}
	if hint == "" {
		hint = ": use " + strings.Join(known, ", ")
	}
	r.fail(p.key, "%s is not %s%s", input.NameOf(p.key, p.value), what, hint)
}

func (r *reader) section(p pair) {
	i := slices.IndexFunc(kinds, func(k *kind) bool { return k.section == p.key.Value })
	switch {
	case strings.HasPrefix(p.key.Value, "x-"): // a place for anchors
		return
	case p.key.Value == remoteField.name:
		names, _ := r.value(nil, p.value, "", remoteField).([]string)
		r.remote = append(r.remote, names...)
		return
	case i < 0:
		var known []string
		for _, k := range kinds {
			known = append(known, k.section)
		}
		r.unknown(p, "a section", known)
		return
	case p.value.Kind != yaml.SequenceNode: // also without a value, because a truncated file must not prune everything
		r.fail(p.key, "%s must be a list whose entries begin with \"- \", or [] for none", p.key.Value)
		return
	}
	k := kinds[i]
	if r.byName[k] == nil {
		r.byName[k], r.starts[k] = map[string]*entry{}, position{r.file, p.key.Line}
	}
	for _, n := range p.value.Content {
		if !r.problems.more {
			r.entry(k, n)
		}
	}
}

func (r *reader) entry(k *kind, n *yaml.Node) {
	e := &entry{dir: r.dir, start: position{r.file, n.Line}, lines: map[string]int{}}
	before := r.failures
	e.object = r.object(e, n, "", k.section, k.fields)
	e.name = k.nameOf(e.object)
	if r.failures > before {
		return
	}
	if err := k.check(e); err != nil {
		r.problems.add(e.blame(err), "%v", err)
	} else if first := r.byName[k][e.name]; first != nil {
		r.problems.add(e.start, "the %s %s is given twice, first at %s", k.noun, e.name, first.start)
	} else {
		r.byName[k][e.name], r.sections[k] = e, append(r.sections[k], e)
	}
}

// object reads a mapping with known fields. prefix is its path in the entry.
func (r *reader) object(e *entry, n *yaml.Node, prefix, what string, fields []field) object {
	o, before := object{}, r.failures
	for _, p := range r.pairs(n, "an entry of "+what) {
		i := slices.IndexFunc(fields, func(f field) bool { return f.name == p.key.Value })
		if i < 0 {
			var known []string
			for _, f := range fields {
				known = append(known, f.name)
			}
			r.unknown(p, "a field of "+what, known)
			continue
		}
		path := prefix + p.key.Value
		e.lines[path] = p.key.Line
		o[p.key.Value] = r.value(e, p.value, path, fields[i])
	}
	for _, f := range fields {
		if _, has := o[f.name]; f.required && !has && r.failures == before {
			r.fail(n, "%s is missing in this entry of %s", f.name, what)
		}
	}
	return o
}

func (r *reader) value(e *entry, n *yaml.Node, path string, f field) any {
	switch {
	case input.IsNull(n):
		r.fail(n, "%s has no value: give one, or remove the line", f.name)
		return nil
	case f.form == nested:
		return r.object(e, n, path+".", f.name, f.fields)
	case f.form == labels || f.form == attributes:
		o := object{}
		for _, p := range r.pairs(n, f.name) {
			inner := field{name: "an entry of " + f.name, free: true}
			if f.form == attributes && p.value.Kind == yaml.MappingNode {
				inner = field{name: f.name, form: nested, fields: f.fields}
			}
			e.lines[path+"."+p.key.Value] = p.key.Line
			o[p.key.Value] = r.value(e, p.value, path+"."+p.key.Value, inner)
		}
		return o
	case f.form == rightList && n.Kind != yaml.SequenceNode:
		r.fail(n, "%s must be a list, such as [\"send emails\"]", f.name)
		return nil
	case (f.form == words || f.form == nestedList) && n.Kind != yaml.SequenceNode:
		r.fail(n, "%s must be a list whose entries begin with \"- \", or [] for none", f.name)
		return nil
	case f.form == rightList || f.form == words:
		list, inner := []string{}, field{name: "a right"}
		if f.form == words {
			inner.name = "an entry of " + f.name
		}
		for _, element := range n.Content {
			word, _ := r.value(e, element, path, inner).(string)
			list = append(list, word)
		}
		return list
	case f.form == nestedList:
		list := []object{}
		for i, element := range n.Content {
			inner := fmt.Sprintf("%s[%d]", path, i)
			e.lines[inner] = element.Line
			list = append(list, r.object(e, element, inner+".", f.name, f.fields))
		}
		return list
	case n.Kind != yaml.ScalarNode:
		r.fail(n, "%s must be a single value; put JSON in quotes", f.name)
		return nil
	case n.Style&yaml.TaggedStyle != 0 && n.Tag != "!!str" && n.Tag != "!!int" && n.Tag != "!!bool":
		r.fail(n, "%s has a YAML tag; put a text that begins with ! in quotes", f.name)
		return nil
	}
	v, err := f.parse(n.Value)
	if err != nil {
		r.fail(n, "%s: %v", f.name, err)
	}
	return v
}

// parse reads a single value as a flag does. Text stays as it was written, so 007 and no are names.
func (f field) parse(s string) (any, error) {
	read := input.Whole
	switch f.form {
	case text:
		if !f.free && keyText.MatchString(s) {
			return s, errors.New("the value looks like an API key: keep secrets out of the file, and use key_env or key_file")
		}
		return s, nil
	case toggle:
		return input.Switch(s)
	case seconds:
		read = input.Seconds
	case size:
		read = input.Size
	case sizeLimit:
		read = cli.QuotaBytes
	}
	n, err := read(s)
	if errors.Is(err, input.ErrRange) {
		n, err = math.MaxInt64, nil
	}
	if err == nil && (n < f.min || n > f.max) {
		err = fmt.Errorf("use %s to %s", f.shown(object{f.name: f.min}), f.shown(object{f.name: f.max}))
	}
	return n, err
}
