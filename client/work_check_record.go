package client

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
)

// compareRecords fails unless the replay has asked for the compensations and the commit that a
// job has saved. It only logs other steps and calls that the replay has not reached.
func (c *replayCheck) compareRecords(m Peeked) error {
	saved := savedOptions(m.Steps)
	var unreached []string
	for _, e := range m.Steps {
		if !slices.Contains([]StepKind{KindStep, KindCall, KindCompensation, KindCommit}, e.Kind) {
			continue
		}
		value, isReached := c.reached.Load(e.Name)
		o, _ := value.(rollbackOptions)
		isForeign := m.DeadLetterQueueSource != "" && e.SavedIn == m.DeadLetterQueueSource
		switch {
		case isReached && o.summary() != saved[e.Name].summary():
			return fmt.Errorf("gives %q %s, and the job has saved %s", e.Name, o.summary(), saved[e.Name].summary())
		case e.Voided != nil, isForeign:
		case !isReached && (e.Kind == KindStep || e.Kind == KindCall):
			unreached = append(unreached, e.Name)
		case !isReached:
			return fmt.Errorf("does not reach %q, whose %s the job has saved", e.Name, e.Kind)
		case e.Kind == KindCompensation && !isSameJSON(o.onRollback.Message.Body, e.Value):
			return fmt.Errorf("gives the compensation of %q the payload %.200s, and the job has saved %.200s",
				e.Name, o.onRollback.Message.Body, e.Value)
		}
	}
	if len(unreached) > 0 {
		slog.Info("fastqueue: the new code does not reach some saved steps or calls. A renamed one would run again",
			"job", m.MessageID, "steps", unreached)
	}
	return nil
}

func savedOptions(entries []StepEntry) map[string]rollbackOptions {
	saved := map[string]rollbackOptions{}
	for _, e := range entries {
		o := saved[e.Name]
		if e.Kind == KindCompensation {
			o.onRollback = &FollowUp{Queue: e.Queue}
		}
		o.commit = o.commit || e.Kind == KindCommit
		saved[e.Name] = o
	}
	return saved
}

func isSameJSON(a, b string) bool {
	var values [2]any
	for i, text := range []string{a, b} {
		decoder := json.NewDecoder(strings.NewReader(text))
		decoder.UseNumber() // a float would round large IDs
		if !json.Valid([]byte(text)) || decoder.Decode(&values[i]) != nil {
			return a == b
		}
	}
	dropNewZeros(values[0], values[1])
	return reflect.DeepEqual(values[0], values[1])
}

// dropNewZeros removes the fields that a struct has gained, because it reads the same without them.
func dropNewZeros(given, saved any) {
	fields, _ := given.(map[string]any)
	before, _ := saved.(map[string]any)
	for name, value := range fields {
		if old, ok := before[name]; ok {
			dropNewZeros(value, old)
		} else if value == nil || value == false || value == "" || value == json.Number("0") {
			delete(fields, name)
		}
	}
}

func (o rollbackOptions) summary() string {
	text := "no OnRollback"
	if o.onRollback != nil {
		text = "OnRollback to " + o.onRollback.Queue
	}
	if o.commit {
		return text + " and Commit"
	}
	return text + " and no Commit"
}
