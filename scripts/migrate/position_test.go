package main

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestOnlyTheNewestOfAMajorityIsMigrated(t *testing.T) {
	at := func(node string, term, entry uint64) string { return newPosition("c", node, term, entry).String() }
	own := newPosition("c", "n2", 3, 50)
	for _, test := range []struct{ others, want string }{
		{at("n1", 3, 49), "<nil>"},
		{at("n1", 2, 99), "<nil>"},
		{at("n3", 3, 50) + " " + own.String(), "<nil>"},
		{at("n1", 3, 50), "n1 has the same data"},
		{at("n3", 3, 51), "n3 has newer data"},
		{at("n1", 3, 49) + " " + at("n3", 4, 7), "n3 has newer data"},
		{"", "2 of the 3 voters"},
		{own.String() + " " + own.String(), "2 of the 3 voters"},
		{at("removed", 3, 49), "2 of the 3 voters"},
		{at("n1", 3, 49) + " " + at("n2", 3, 48), "has run in the meantime"},
		{strings.Replace(at("n1", 3, 59), ":59:", ":49:", 1), "typing error"},
		{newPosition("other", "n1", 1, 1).String(), "another cluster"},
		{"/var/lib/fastqueue", "is not a position"},
		{"n1:3:x:00000000", "is not a position"},
	} {
		others, err := parsePositions(strings.Fields(test.others))
		if err == nil {
			err = errors.Join(checkNewest("c", own, others), checkMajority(own, others, []string{"n1", "n2", "n3"}))
		}
		if !strings.Contains(fmt.Sprint(err), test.want) {
			t.Errorf("%s: got %v, want %s", test.others, err, test.want)
		}
	}
}
