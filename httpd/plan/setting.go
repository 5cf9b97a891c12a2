package plan

import (
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/setting"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
)

// The values of the field defaults. Only job types keep results, because that costs a third of the rate.
const (
	clientDefaults = "client"
	jobDefaults    = "job"
)

const hour, day = 3_600, 86_400

// Defaults returns the settings in which the queues of libraries differ from those of the API. The API's consumers never see
// a dead job, so its queues have unlimited attempts. given returns a declared number or switch, or 0.
func Defaults(kind, ifExists string, given func(name string) int64) map[string]int64 {
	if kind == "" || given("topic") != 0 || given("limiter") != 0 || given("delete_when_idle") != 0 {
		return nil
	}
	defaults := map[string]int64{"max_length": 1_000_000, "max_attempts": 20, "max_retry_delay": max(hour, given("retry_delay"))}
	if kind == jobDefaults {
		defaults["keep_finished"] = day
	}
	if ifExists == "once" {
		defaults["deduplication_window"] = day
	}
	return defaults
}

// CheckDefaults checks the field defaults.
func CheckDefaults(kind string) error {
	if kind != "" && kind != clientDefaults && kind != jobDefaults {
		return apierror.Invalid("defaults", "be %s or %s", clientDefaults, jobDefaults)
	}
	return nil
}

// queueSetting is a number, a switch, the name of a queue or a list of names, which a plan can change at will.
type queueSetting struct {
	name    string
	initial any // in the API
	seconds bool
	isLimit bool // running without it can do harm, so a worker adds it before sync has run
}

var settings = func() (all []queueSetting) {
	for _, s := range setting.All {
		one := queueSetting{name: s.Name, initial: float64(s.Default), seconds: s.Seconds}
		one.isLimit = strings.HasPrefix(s.Name, "max_leased") || strings.HasPrefix(s.Name, "max_per_") || s.Name == "rate_period"
		if s.Switch {
			one.initial = false
		}
		if !s.Fixed && s.Name != "paused" && !s.Retired {
			all = append(all, one)
		}
	}
	return append(all, queueSetting{name: "dead_letter_queue", initial: ""},
		queueSetting{name: "on_dead", initial: "", isLimit: true}, queueSetting{name: "limited_by", initial: "", isLimit: true},
		queueSetting{name: "labels", initial: []any{}, isLimit: true}) // a child that is sent without them never gets them
}()

func settingNamed(name string) queueSetting {
	return settings[slices.IndexFunc(settings, func(s queueSetting) bool { return s.name == name })]
}

// in returns the value among some fields, or the default of the API.
func (s queueSetting) in(fields Fields) any {
	if value, ok := fields[s.name]; ok {
		return value
	}
	if s.name == "max_retry_delay" {
		retryDelay, _ := fields["retry_delay"].(float64)
		return float64(setting.DefaultMaxRetryDelay(int64(retryDelay)))
	}
	return s.initial
}

// Numbers returns a function that looks up the numbers of a new queue.
func (q *Queue) Numbers() func(name string) int64 {
	wanted := q.wanted()
	return func(name string) int64 {
		value, _ := queueSetting{name: name, initial: float64(setting.Named(name).Default)}.in(wanted).(float64)
		return int64(value)
	}
}

// line describes a change of the setting.
func (s queueSetting) line(from, to any) string {
	if s.seconds {
		a, _ := from.(float64)
		b, _ := to.(float64)
		return fmt.Sprintf("%s: %v -> %v", s.name, InUnits(int64(a)), InUnits(int64(b)))
	}
	return line(s.name, from, to)
}

func line(field string, from, to any) string { return field + ": " + shown(from) + " -> " + shown(to) }

func shown(value any) string {
	text, _ := json.Marshal(value, json.Deterministic(true)) // it came from JSON
	return strings.ReplaceAll(string(text), `","`, `", "`)
}

// InUnits returns seconds in the largest unit that gives a whole number.
func InUnits(n int64) any {
	for _, unit := range []struct {
		seconds int64
		symbol  string
	}{{day, "d"}, {hour, "h"}, {60, "m"}, {1, "s"}} {
		if n > 0 && n%unit.seconds == 0 {
			return fmt.Sprint(n/unit.seconds, unit.symbol)
		}
	}
	return n
}
