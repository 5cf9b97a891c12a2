package history

import "slices"

// Pipeline is the outcome of the jobs that grow on their way through the queues of one quota.
type Pipeline struct {
	Accepted   []string        // the jobs whose send was confirmed
	Stored     map[string]bool // the jobs that the last stage has received
	Rejections int             // follow-up jobs that had no room, at twice the quota
	Drained    bool            // all queues were empty at the end
}

// SetPipeline records the pipeline at the end of a round.
func (h *History) SetPipeline(p *Pipeline) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.pipeline = p
}

// checkPipeline checks that all accepted jobs have passed all stages (I39).
func (c *check) checkPipeline() {
	p := c.h.pipeline
	if p == nil {
		return
	}
	c.cases.AtQuota = p.Rejections
	missing := slices.DeleteFunc(slices.Clone(p.Accepted), func(job string) bool { return p.Stored[job] })
	switch {
	case !p.Drained:
		c.add(PipelineStuck, "%d of %d jobs have not reached the last stage", len(missing), len(p.Accepted))
	case len(missing) > 0:
		c.add(PipelineLost, "the queues are empty, but the last stage never got the jobs %v", missing)
	}
}
