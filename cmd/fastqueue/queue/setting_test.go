package queue

import (
	"reflect"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/fsm/setting"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// TestQueueSettingsHaveOneName checks that each row in setting.All is also an API field, a
// flag and part of the documentation.
func TestQueueSettingsHaveOneName(t *testing.T) {
	apiFields := map[string]bool{}
	for field := range reflect.TypeFor[client.QueueSettings]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		apiFields[name] = true
	}
	document, err := openapi3.NewLoader().LoadFromData([]byte(fixture.RepositoryFile(t, "httpd/openapi.yaml")))
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range setting.All {
		if s.Retired {
			continue
		}
		name, flag := s.Name, strings.ReplaceAll(s.Name, "_", "-")
		if !apiFields[name] {
			t.Errorf("setting %s: client.QueueSettings has no such field", name)
		}
		hasFlag := newQueueCreateCommand().Flags().Lookup(flag) != nil && (s.Fixed || newQueueUpdateCommand().Flags().Lookup(flag) != nil)
		if !hasFlag && name != "paused" { // "queue pause" sets it
			t.Errorf("setting %s: queue create and queue update need the flag --%s", name, flag)
		}
		field := document.Components.Schemas["NewQueue"].Value.Properties[name]
		if field == nil || field.Value.Description == "" {
			t.Errorf("setting %s: httpd/openapi.yaml must describe it", name)
		}
	}
}
