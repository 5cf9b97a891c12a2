package job

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

func TestForeignTextForgesNoLineOfAPeek(t *testing.T) {
	const forged = "x\ndone by billing-1\x1b[2J\u202e"
	m := &client.Peeked{
		State: client.Leased, Worker: forged, Progress: forged,
		Attributes:  map[string]client.Attribute{forged: client.StringAttribute(forged)},
		Failures:    []client.Failure{{Worker: forged, Error: forged}},
		Steps:       []client.StepEntry{{Kind: client.KindSignal, Name: forged, By: forged, Value: forged}},
		Stop:        &client.StopRequest{By: forged, Reason: forged},
		Compensates: &client.Compensated{Step: forged, Reason: forged},
	}
	var out strings.Builder
	if err := showMessage(&out, m); err != nil {
		t.Fatal(err)
	}
	text := out.String() + cell(details(m), maxDetails)
	if strings.Contains(text, "\ndone by") || strings.ContainsAny(text, "\x1b\u202e") || !strings.Contains(text, "billing-1") {
		t.Errorf("the peek shows %q", text)
	}
}
