package query

import (
	"strings"
	"testing"
)

func TestErrorPattern(t *testing.T) {
	for reason, want := range map[string]string{
		"charge card: dial tcp 10.0.0.1:443: i/o timeout":            "charge card: dial tcp *: i/o timeout",
		"charge card: card was declined as stolen":                   "charge card: card was declined as stolen",
		"order 100: bank timeout after 1.5s.":                        "order *: bank timeout after *.",
		"no job 0b5f1c1e-abcd-4c57-9d0e-3f6a2b8c9d10 or ch_3Nx":      "no job * or *",
		"balance -5 of ada@example.com":                              "balance -* of *",
		`can't read 'a b', and can't parse "c \" d"`:                 `can't read '*', and can't parse "*"`,
		"S3Error: no bucket":                                         "S3Error: no bucket",
		`Child 3 of call "pay" has failed: step "item-7" has failed`: `Child * of call "pay" has failed: step "item-*" has failed`,
		"invalid order\nzip\n  Field required\n  File \"a.py\"":      "invalid order zip Field required",
		"Oops: no\n\tat shop.A.b(A.java:2)":                          "Oops: no",
		"panic: nil map\n\ngoroutine 36 [running]:\nmain.pay()":      "panic: nil map",
		" \n":                       "",
		"s3_timeout":                "s3_timeout",
		"http_503: order 7 failed":  "http_503: order * failed",
		"Permanent: oauth2_expired": "Permanent: oauth2_expired",
	} {
		if got := ErrorPattern(reason); got != want {
			t.Errorf("%q has the pattern %q, want %q", reason, got, want)
		}
	}
}

func TestLongErrorsDifferByTheirEnd(t *testing.T) {
	start := strings.Repeat("größe ", 500)
	one := ErrorPattern(start + "timeout 1")
	if one != ErrorPattern(start+"timeout 22") || one == ErrorPattern(start+"declined") || len(one) > 2*maxPatternBytes {
		t.Errorf("the pattern is %q", one)
	}
}
