package asroot

import "testing"

type recorder struct {
	testing.TB
	outcome string
}

func (r *recorder) Skipf(string, ...any)  { r.outcome = "skips" }
func (r *recorder) Fatalf(string, ...any) { r.outcome = "fails" }

func TestOnlyCIFailsWithoutRoot(t *testing.T) {
	// Runs alone, because it sets an environment variable.
	for _, c := range []struct {
		userID   int
		ci, want string
	}{{0, "", "runs"}, {0, "true", "runs"}, {1000, "", "skips"}, {1000, "true", "fails"}} {
		t.Setenv("CI", c.ci)
		r := &recorder{t, "runs"}
		require(r, c.userID, "to mount")
		if r.outcome != c.want {
			t.Errorf("%+v: the test %s", c, r.outcome)
		}
	}
}
