package cron

import (
	"strings"
	"testing"
	"time"
)

func TestRangesThatLeaveTheirFieldWorkOnlyWhenStored(t *testing.T) {
	for stored, meaning := range map[string]string{
		"0 24-2 * * *": "0 0-2 * * *", "0 25-1 * * *": "0 1 * * *", "90-30 * * * *": "30 * * * *", "70/20 * * * *": "10,30,50 * * * *",
		"5,100-30 * * * *": "5 * * * *", "0 0 1 13-Feb *": "0 0 1 1,2 *", "0 0 1 nov-0 *": "0 0 1 11,12 *", "0 0 29-0,L * *": "0 0 29-31,L * *",
		"0 0 99-1 * mon": "0 0 * * mon", "0 0 * * 8-tue": "0 0 * * 0-2", "0 0 * * 8-5/2": "0 0 * * 1,3,5", "0 0 32-9 * */7": "0 0 1-9 * */7",
	} {
		if err := CheckNewRanges(stored); err == nil || !strings.Contains(err.Error(), "both ends of a range") || CheckNewRanges(meaning) != nil {
			t.Errorf("%q has the error %v, and %q has %v", stored, err, meaning, CheckNewRanges(meaning))
		}
		at := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
		for range 30 {
			got, err := Next(stored, "UTC", at)
			if at, _ = Next(meaning, "UTC", at); err != nil || !got.Equal(at) {
				t.Fatalf("%q is planned for %s, want %s: %v", stored, got, at, err)
			}
		}
	}
	for _, valid := range []string{"0 22-2 * * *", "@daily", "0 0 L-2 dec-jan 7-1"} {
		if err := CheckNewRanges(valid); err != nil {
			t.Errorf("%q has the error %v", valid, err)
		}
	}
}
