package fsm

import (
	"strings"
	"testing"
)

func TestCallersSeeTheQuotasOfTheirQueues(t *testing.T) {
	s := newScenario(t)
	s.run("quota a\nquota ads.\nquota ads.big.\nquota shop.\n----")
	for rights, want := range map[string]string{
		"admin":                         "a ads. ads.big. shop.",
		"look *":                        "a ads. ads.big. shop.",
		"manage ads.*":                  "ads. ads.big.",
		"look ad*":                      "a ads. ads.big.",
		"send ads.b":                    "ads.",
		"send ads.b*":                   "ads. ads.big.",
		"receive ads.big.x,send shop.x": "ads.big. shop.",
		"send shop":                     "",
		"backup":                        "",
	} {
		var got []string
		for _, q := range s.fsm.QuotasFor(parseRights(splitList(rights)...)).Quotas {
			got = append(got, q.Prefix)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q shows %q, want %q", rights, got, want)
		}
	}
}

func TestQuotaShowsThatItTrims(t *testing.T) {
	s := newScenario(t)
	for _, step := range []struct {
		commands string
		trimming bool
	}{
		{"create-queue q keep_finished=3600\nquota q bytes=150\nsend q a\ndelete q m1\ntick 1s", false},
		{"send q b\ntick 1s", true},
		{"tick 14m", true},
		{"tick 1m", false},
	} {
		s.run(step.commands + "\n----")
		if got := s.fsm.Quotas().Quotas[0].Trimming; got != step.trimming {
			t.Errorf("after %q, Trimming is %t", step.commands, got)
		}
	}
}
