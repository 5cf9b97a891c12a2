package clienttest

import "github.com/fastqueue/fastqueue/client/internal/edition"

// WithEdition gives the job and its queue an edition, as client.WorkerOptions.Edition does. The
// edition of a job type overrides it. It panics unless the edition is 1 or 2.
func WithEdition(number int) RunOption {
	if err := edition.Edition(number).Check(); err != nil {
		panic("clienttest: " + err.Error())
	}
	return func(w *world) { w.edition = edition.Edition(number) }
}

// Edition implements dryrun.Cluster.
func (w *world) Edition() edition.Edition { return w.edition }
