package plan

import (
	"maps"
	"sync"
)

// VersionChain gives the steps of one plan their versions. A plan can have several updates of one queue. The first carries the
// version that the plan has read, and each further one the version that the update before it has left. So only the changes of
// other callers are conflicts. The zero value is ready, and safe for concurrent use.
type VersionChain struct {
	objects sync.Map // objectName -> *latestVersion
}

type objectName struct {
	kind Kind
	name string
}

type latestVersion struct {
	sync.Mutex // held during a request
	version    string
}

// Do calls send with the request of a step. send returns the version in the response. The updates of one object take turns.
func (c *VersionChain) Do(s Step, send func(Fields) (version string, err error)) error {
	if s.Version == "" {
		_, err := send(s.Fields)
		return err
	}
	stored, _ := c.objects.LoadOrStore(objectName{s.Kind, s.Name}, &latestVersion{version: s.Version})
	latest := stored.(*latestVersion)
	latest.Lock()
	defer latest.Unlock()
	fields := maps.Clone(s.Fields)
	fields["if_version"] = latest.version
	version, err := send(fields)
	if err == nil && version != "" {
		latest.version = version
	}
	return err
}
