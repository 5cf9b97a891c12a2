package query

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// The leader runs the other queries one after the other, for all callers.
func TestListsReadMuch(t *testing.T) {
	kinds := (&fsmpb.Query{}).ProtoReflect().Descriptor().Oneofs().ByName("op").Fields()
	for i := range kinds.Len() {
		q, name := &fsmpb.Query{}, string(kinds.Get(i).Name())
		q.ProtoReflect().Mutable(kinds.Get(i))
		isList := strings.HasPrefix(name, "list_") && name != "list_issuers" // those are in memory
		if isList && !ReadsMuch(q) || strings.HasPrefix(name, "get_") && ReadsMuch(q) {
			t.Errorf("ReadsMuch is %t for %s", ReadsMuch(q), name)
		}
	}
}
