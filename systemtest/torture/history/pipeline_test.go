package history

import "testing"

func TestPipelineMustDrain(t *testing.T) {
	jobs := []string{"a"}
	for want, p := range map[Kind]*Pipeline{
		"":            {Accepted: jobs, Stored: map[string]bool{"a": true, "unconfirmed": true}, Drained: true},
		PipelineStuck: {Accepted: jobs},
		PipelineLost:  {Accepted: jobs, Drained: true},
	} {
		h := New()
		h.SetPipeline(p)
		var got Kind
		findings, _ := h.Findings()
		for _, f := range findings {
			got += f.Kind
		}
		if got != want {
			t.Errorf("%+v: found %q, want %q", p, got, want)
		}
	}
}
