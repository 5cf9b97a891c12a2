package console

import (
	"fmt"
	"maps"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestDeliveryIsADelayOrATime(t *testing.T) {
	now := time.Date(2030, 12, 24, 12, 0, 0, 0, time.FixedZone("", 3600))
	for text, want := range map[string]string{
		"": "map[Id:0 MessageBody:b]] send q -- b", " Now": "send q --delay 0 -- b", "0": "DelaySeconds:0", "1d12h": "DelaySeconds:129600", "600.0": "--delay 600", "2 weeks": "--delay 1209600",
		"18:00": "ReadyAt:2030-12-24T18:00:00+01:00", "2030-12-25T10:00Z": "--at 2030-12-25T10:00:00Z", "2030-12-25 10:00": "--at 2030-12-25T10:00:00+01:00",
		"2030-12-23 10:00": "in the past", "2031-02-30 10:00": "no such day", "-5": "a delay such as", "1M": "minutes or months",
	} {
		a := &action{page: &page{Now: now}, in: url.Values{"queue": {"q"}, "body": {"b"}, "delay": {text}}}
		got := fmt.Sprint(sendMessages(a))
		if len(a.calls) > 0 {
			got = fmt.Sprint(a.calls[0].body["Entries"], " ", strings.Join(a.calls[0].command, " "))
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q gives %s, want %s", text, got, want)
		}
	}
}

// TestSendFormHasEveryOption fills each input of the form, and compares the message with the API document.
func TestSendFormHasEveryOption(t *testing.T) {
	read := func(path string) []byte {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	var api struct {
		Components struct {
			Schemas map[string]struct{ Properties map[string]any }
		}
	}
	if err := yaml.Unmarshal(read("../openapi.yaml"), &api); err != nil {
		t.Fatal(err)
	}
	a := &action{page: &page{}, in: url.Values{}}
	for _, input := range regexp.MustCompile(`<(?:input|textarea|select) [^>]*?name="(\w+)"`).FindAllSubmatch(read("templates/send.html"), -1) {
		a.in.Set(string(input[1]), "1")
	}
	if err := sendMessages(a); err != nil {
		t.Fatal(err)
	}
	want := api.Components.Schemas["SendEntry"].Properties
	delete(want, "ReadyAt")   // shares its input with DelaySeconds
	delete(want, "Set")       // only programs add members
	delete(want, "Continues") // only workers continue jobs
	delete(want, "OverflowOwnQueue")
	got := a.calls[0].body["Entries"].([]object)[0]
	if got, want := slices.Sorted(maps.Keys(got)), slices.Sorted(maps.Keys(want)); !slices.Equal(got, want) {
		t.Errorf("the form sends %v, want %v", got, want)
	}
}

func TestSettingsHaveTheFormsOfFlags(t *testing.T) {
	for name, typed := range map[string]struct {
		text string
		want int64
	}{"retention": {"2w", 14 * 86400}, "max_message_bytes": {"256K", 256 << 10}, "max_length": {"2,000,000", 2e6}, "max_attempts": {"010", 10}} {
		if got := (settingRow{Name: name, Value: typed.text}).forAPI(); got != typed.want {
			t.Errorf("%s %s is %v", name, typed.text, got)
		}
	}
	if got := new(queue).effect(settingRow{Name: "retention", Value: "2w"}); !strings.Contains(got, "14 days") {
		t.Errorf("the effect of a retention of 2w: %q", got)
	}
}

func TestAgeInAFilter(t *testing.T) {
	now := time.Unix(2e9, 0)
	f, err := filterOf([]string{"age:1d 12h", "group:Acme Inc"}, now)
	if want := (&fsmpb.MessageFilter{SentBeforeMs: now.Add(-36 * time.Hour).UnixMilli(), Group: "Acme Inc"}); err != nil || f.query.String() != want.String() {
		t.Errorf("%v, %v", f, err)
	}
}
