//go:build system

package compatibility

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

// Numbers are on disks and in the requests between nodes, so their meaning is permanent.
func TestSystemQuickProtobufNumbers(t *testing.T) {
	t.Parallel()
	released, today := compileProtobuf(t, releasedSource(t)), compileProtobuf(t, todaysSource(t))
	reportLost(t, released.facts().requireSome(t, 400).without(today.facts()))
	for name, m := range today.messages {
		for field := range each(m.Fields()) {
			if old := released.messages[name]; old != nil && old.ReservedRanges().Has(field.Number()) {
				t.Errorf("%s reuses the reserved number %d", field.FullName(), field.Number())
			}
		}
	}
}

// Nodes of the release stop at what they do not know. The option "level" tells the leader when it may use a field.
func TestSystemQuickProtobufLevels(t *testing.T) {
	t.Parallel()
	level := releasedLevel(t)
	if fsm.MinLevel > level {
		t.Errorf("fsm.MinLevel is %d, but clusters of the release have level %d", fsm.MinLevel, level)
	}
	released, today := compileProtobuf(t, releasedSource(t)), compileProtobuf(t, todaysSource(t))
	guarded := today.reachedAbove(level)
	for name, m := range today.messages {
		old := released.messages[name]
		if !inStateMachine(m) || old == nil && guarded[name] {
			continue
		}
		for field := range each(m.Fields()) {
			isNew := old == nil || old.Fields().ByNumber(field.Number()) == nil
			if isNew && (levelOf(field) != level+1 || levelOf(field) > fsm.MaxLevel) {
				t.Errorf("%s is newer than %s, so it needs the option level = %d, and fsm.MaxLevel must reach it", field.FullName(), release.Latest, level+1)
			}
			if !isNew && levelOf(field) > level {
				t.Errorf("the release uses %s, so its level must not exceed %d", field.FullName(), level)
			}
		}
	}
	for name, e := range today.enums {
		for value := range each(e.Values()) {
			if old := released.enums[name]; old != nil && inStateMachine(e) && old.Values().ByNumber(value.Number()) == nil {
				t.Errorf("%s is a new value of %s, and the leader knows only the levels of fields: add a field with the option level = %d instead",
					value.Name(), name, level+1)
			}
		}
	}
}

// releasedLevel returns the level of the clusters of the release.
func releasedLevel(t *testing.T) uint32 {
	t.Helper()
	found := regexp.MustCompile(`MaxLevel = (\d+)`).FindStringSubmatch(readFile(t, releasedSource(t), "fsm/level.go"))
	if found == nil {
		t.Fatal("fsm/level.go of the release has no MaxLevel")
	}
	level, err := strconv.ParseUint(found[1], 10, 32)
	must(t, err)
	return uint32(level)
}

// schema has the definitions of all protobuf files of a version.
type schema struct {
	messages map[protoreflect.FullName]protoreflect.MessageDescriptor
	enums    map[protoreflect.FullName]protoreflect.EnumDescriptor
}

func compileProtobuf(t *testing.T, source string) *schema {
	t.Helper()
	compiled := filepath.Join(t.TempDir(), "descriptors")
	args := []string{"--include_imports", "--descriptor_set_out", compiled}
	for _, dir := range []string{"fsm", "cluster"} {
		must(t, fs.WalkDir(os.DirFS(source), dir, func(path string, _ fs.DirEntry, err error) error {
			if strings.HasSuffix(path, ".proto") {
				args = append(args, path)
			}
			return err
		}))
	}
	output(t, source, "protoc", args...)
	var set descriptorpb.FileDescriptorSet
	must(t, proto.Unmarshal([]byte(readFile(t, compiled)), &set))
	files, err := protodesc.NewFiles(&set)
	must(t, err)
	s := &schema{messages: map[protoreflect.FullName]protoreflect.MessageDescriptor{}, enums: map[protoreflect.FullName]protoreflect.EnumDescriptor{}}
	for file := range files.RangeFiles {
		if file.Package() == "google.protobuf" {
			continue
		}
		s.add(file.Messages(), file.Enums())
	}
	return s
}

func (s *schema) add(messages protoreflect.MessageDescriptors, enums protoreflect.EnumDescriptors) {
	for e := range each(enums) {
		s.enums[e.FullName()] = e
	}
	for m := range each(messages) {
		s.messages[m.FullName()] = m
		s.add(m.Messages(), m.Enums())
	}
}

func (s *schema) facts() facts {
	f := facts{}
	for _, m := range s.messages {
		for field := range each(m.Fields()) {
			kind := field.Kind().String()
			if field.Message() != nil {
				kind = string(field.Message().FullName())
			} else if field.Enum() != nil {
				kind = string(field.Enum().FullName())
			}
			if oneof := field.ContainingOneof(); oneof != nil {
				kind += " in oneof " + string(oneof.Name())
			}
			f.add("field %s = %d (%s %s)", field.FullName(), field.Number(), field.Cardinality(), kind)
		}
	}
	for name, e := range s.enums {
		for value := range each(e.Values()) {
			f.add("value %s.%s = %d", name, value.Name(), value.Number())
		}
	}
	return f
}

// reachedAbove returns the messages that are inside a field with a higher level, at any depth.
func (s *schema) reachedAbove(level uint32) map[protoreflect.FullName]bool {
	reached := map[protoreflect.FullName]bool{}
	var enter func(protoreflect.FieldDescriptor)
	enter = func(field protoreflect.FieldDescriptor) {
		if m := field.Message(); m != nil && !reached[m.FullName()] {
			reached[m.FullName()] = true
			for inner := range each(m.Fields()) {
				enter(inner)
			}
		}
	}
	for _, m := range s.messages {
		for field := range each(m.Fields()) {
			if levelOf(field) > level {
				enter(field)
			}
		}
	}
	return reached
}

func levelOf(field protoreflect.FieldDescriptor) uint32 {
	return max(1, proto.GetExtension(field.Options(), fsmpb.E_Level).(uint32))
}

func inStateMachine(d protoreflect.Descriptor) bool {
	return strings.HasPrefix(d.ParentFile().Path(), "fsm/fsmpb/")
}

// each iterates over a list of descriptors.
func each[D any](list interface {
	Len() int
	Get(int) D
}) func(func(D) bool) {
	return func(yield func(D) bool) {
		for i := 0; i < list.Len() && yield(list.Get(i)); i++ {
		}
	}
}
