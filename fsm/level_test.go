package fsm

import (
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// newerCommands are commands of a newer version: one is unknown, and the others have an unknown field.
func newerCommands() map[string][]byte {
	newer := protowire.AppendVarint(protowire.AppendTag(nil, 999, protowire.VarintType), 1)
	within := func(outer []byte, number protowire.Number, inner []byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(outer, number, protowire.BytesType), append(inner, newer...))
	}
	tick := encode(&fsmpb.Command{Op: &fsmpb.Command_Tick{Tick: &fsmpb.Tick{}}})
	send := encode(&fsmpb.SendMessage{Queue: "q"})
	return map[string][]byte{
		"command":            within(nil, 999, nil),
		"field":              append(tick[:len(tick):len(tick)], newer...),
		"field of a tick":    within(nil, 10, nil),
		"field of a caller":  within(tick[:len(tick):len(tick)], 1, nil),
		"field of a session": within(tick[:len(tick):len(tick)], 2, nil),
		"field of a message": protowire.AppendBytes(protowire.AppendTag(nil, 40, protowire.BytesType), within(send, 2, nil)),
		"field of a cluster": protowire.AppendBytes(protowire.AppendTag(nil, 11, protowire.BytesType), within(nil, 1, nil)),
	}
}

func TestNewerCommandsStopAReplica(t *testing.T) {
	entries := map[string][]byte{
		"field of an entry": protowire.AppendVarint(protowire.AppendTag(encode(&fsmpb.Entry{NowMs: 1}), 999, protowire.VarintType), 1),
	}
	for name, command := range newerCommands() {
		if Known(command, MaxLevel) {
			t.Errorf("%s: the leader accepts it", name)
		}
		entries[name] = encode(&fsmpb.Entry{NowMs: 1, Commands: [][]byte{command}})
	}
	for name, entry := range entries {
		t.Run(name, func(t *testing.T) {
			var stopped error
			f, err := Open("state", Options{FS: vfs.NewMem(), Fatal: func(err error) { stopped = err }})
			if err != nil {
				t.Fatal(err)
			}
			defer func() {
				if recover() == nil || stopped == nil || !strings.Contains(stopped.Error(), "install the version") {
					t.Errorf("the replica does not stop: %v", stopped)
				}
			}()
			f.Apply(&raft.Log{Index: 1, Term: 1, Type: raft.LogCommand, Data: entry})
		})
	}
}

func TestLevelOfAField(t *testing.T) {
	options := &descriptorpb.FieldOptions{}
	proto.SetExtension(options, fsmpb.E_Level, uint32(2))
	newField := func(name string, number int32, kind descriptorpb.FieldDescriptorProto_Type, o *descriptorpb.FieldOptions) *descriptorpb.FieldDescriptorProto {
		f := &descriptorpb.FieldDescriptorProto{Name: &name, Number: &number, Type: &kind, Options: o}
		if kind == descriptorpb.FieldDescriptorProto_TYPE_MESSAGE {
			f.TypeName = proto.String(".M")
		}
		return f
	}
	file, err := protodesc.NewFile(&descriptorpb.FileDescriptorProto{
		Name: proto.String("m.proto"), Syntax: proto.String("proto3"),
		MessageType: []*descriptorpb.DescriptorProto{{Name: proto.String("M"), Field: []*descriptorpb.FieldDescriptorProto{
			newField("old", 1, descriptorpb.FieldDescriptorProto_TYPE_UINT64, nil),
			newField("new", 2, descriptorpb.FieldDescriptorProto_TYPE_STRING, options),
			newField("inner", 3, descriptorpb.FieldDescriptorProto_TYPE_MESSAGE, nil),
		}}},
	}, &protoregistry.Files{})
	if err != nil {
		t.Fatal(err)
	}
	m := fieldsOf(file.Messages().Get(0), map[protoreflect.FullName]*fields{})
	older := protowire.AppendVarint(protowire.AppendTag(nil, 1, protowire.VarintType), 7)
	newer := protowire.AppendString(protowire.AppendTag(nil, 2, protowire.BytesType), "x")
	nested := protowire.AppendBytes(protowire.AppendTag(nil, 3, protowire.BytesType), newer)
	for _, test := range []struct {
		encoded []byte
		level   uint32
	}{
		{nil, 1}, {older, 1}, {newer, 2}, {nested, 2}, {append(nested, older...), 2},
		{protowire.AppendTag(nil, 4, protowire.VarintType), unknownLevel},
		{older[:1], unknownLevel},
		{protowire.AppendVarint(protowire.AppendTag(nil, 2, protowire.VarintType), 1), unknownLevel},
	} {
		if got := m.level(test.encoded); got != test.level {
			t.Errorf("%x needs level %d, want %d", test.encoded, got, test.level)
		}
	}
}

func TestNodesMustSupportTheLevelOfTheirCluster(t *testing.T) {
	fs := vfs.NewMem()
	f := openTestFSM(t, fs, 0)
	f.Apply(&raft.Log{Index: 1, Term: 1, Type: raft.LogCommand, Data: encode(&fsmpb.Entry{NowMs: 1, Commands: [][]byte{encode(&fsmpb.Command{
		Op: &fsmpb.Command_InitCluster{InitCluster: &fsmpb.InitCluster{
			Cluster: &fsmpb.Cluster{Id: "c", Level: 99},
			Member:  &fsmpb.Member{Id: "n1-a", Version: "v7.1", MinLevel: 98, MaxLevel: 99},
		}},
	})}})})
	r := f.store.NewReader()
	defer r.Close()
	if err := f.state.checkLevel(r); err == nil || !strings.Contains(err.Error(), "level 99") || !strings.Contains(err.Error(), "install version v7.1") {
		t.Errorf("the level is accepted: %v", err)
	}
}

func TestRaiseLevel(t *testing.T) {
	var stopped error
	f, err := Open("state", Options{FS: vfs.NewMem(), Fatal: func(err error) { stopped = err }})
	if err != nil {
		t.Fatal(err)
	}
	index := uint64(0)
	apply := func(c *fsmpb.Command) string {
		index++
		entry := encode(&fsmpb.Entry{NowMs: 1, Commands: [][]byte{encode(c)}})
		return f.Apply(&raft.Log{Index: index, Term: 1, Type: raft.LogCommand, Data: entry}).([]*fsmpb.Result)[0].GetError().GetCode()
	}
	put := func(m *fsmpb.Member) {
		apply(&fsmpb.Command{Op: &fsmpb.Command_PutMember{PutMember: &fsmpb.PutMember{Member: m}}})
	}
	raise := func(level uint32) string {
		return apply(&fsmpb.Command{Op: &fsmpb.Command_RaiseLevel{RaiseLevel: &fsmpb.RaiseLevel{Level: level}}})
	}
	if raise(MaxLevel) != errcode.Invalid {
		t.Error("a cluster needs no first command")
	}
	apply(&fsmpb.Command{Op: &fsmpb.Command_InitCluster{InitCluster: &fsmpb.InitCluster{
		Cluster: &fsmpb.Cluster{Id: "c", Level: MinLevel}, Member: &fsmpb.Member{Id: "n1-a", Version: "v7.1", MaxLevel: MaxLevel + 1},
	}}})
	put(&fsmpb.Member{Id: "n2-a", MaxLevel: MinLevel})
	if raise(MaxLevel) != errcode.Invalid || f.Level() != MinLevel {
		t.Error("the level rises although n2 does not support it")
	}
	put(&fsmpb.Member{Id: "n2-a", Version: "v7.1", MaxLevel: MaxLevel + 1})
	if code := raise(MaxLevel); code != "" || f.Level() != MaxLevel {
		t.Errorf("the level is %d: %s", f.Level(), code)
	}
	if raise(MaxLevel) != errcode.Invalid {
		t.Error("the level rises to the same level")
	}
	defer func() {
		if recover() == nil || stopped == nil || !strings.Contains(stopped.Error(), "install version v7.1") {
			t.Errorf("the replica does not stop: %v", stopped)
		}
	}()
	raise(MaxLevel + 1) // this version was started after the leader had asked
}

func TestStandbysDoNotKeepTheLevelLow(t *testing.T) {
	for _, standby := range []bool{false, true} {
		s := newScenario(t)
		put := func(m *fsmpb.Member) {
			s.apply(&fsmpb.Command{Op: &fsmpb.Command_PutMember{PutMember: &fsmpb.PutMember{Member: m}}})
		}
		put(&fsmpb.Member{Id: "n1-1", MinLevel: MinLevel, MaxLevel: MaxLevel + 1, Version: "next"})
		put(&fsmpb.Member{Id: "s-1", MinLevel: MinLevel, MaxLevel: MaxLevel, Standby: standby})
		r := s.fsm.Store().NewReader()
		version, all, err := supporters(r, MaxLevel+1)
		r.Close()
		if version != "next" || all != standby || err != nil {
			t.Errorf("with an old member and standby=%t, the next level has version %q and all=%t, %v", standby, version, all, err)
		}
	}
}
