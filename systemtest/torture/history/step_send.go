package history

import "time"

// StepTry is one execution of the step of a saga.
type StepTry struct {
	Turn     int      // the number of restarts before it
	Value    string   // unique
	Sends    []string // unique bodies
	TimedOut bool
}

// StepSave is what the step of a saga has returned in one run. The value is saved by then.
type StepSave struct {
	At    time.Time
	Turn  int
	Value string
}

// AddStepTry records an execution of a step before its function returns.
func (h *History) AddStepTry(id string, t StepTry) {
	h.changeSaga(id, func(s *saga) { s.tries = append(s.tries, t) })
}

// AddStepSave records the saved value of a step.
func (h *History) AddStepSave(id string, save StepSave) {
	h.changeSaga(id, func(s *saga) { s.saves = append(s.saves, save) })
}

// AddRepeatedSave records that the cluster has twice confirmed the save of a step with sends.
func (h *History) AddRepeatedSave() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.repeatedSaves++
}

// checkStepSends checks that the sends of the saved try exist once, and those of other tries do not
// (I36). A worker can die before it learns of its save, but the next run then reports the value.
func (c *check) checkStepSends(s *saga) {
	saves := map[int]StepSave{}
	for _, save := range s.saves {
		if first, known := saves[save.Turn]; !known {
			saves[save.Turn] = save
		} else if first.Value != save.Value {
			c.add(StepRanAgain, "%s has saved a step with %s and with %s", s.id, first.Value, save.Value)
			return
		}
	}
	for _, try := range s.tries {
		save, known := saves[try.Turn]
		isSaved := save.Value == try.Value && save.At.Before(c.h.outbox.Start)
		isDropped := known && save.Value != try.Value
		for _, body := range try.Sends {
			switch n := c.h.outbox.Sends[body]; {
			case n > 1:
				c.add(StepSendTwice, "%s has sent %s %d times", s.id, body, n)
			case isSaved && n == 0:
				c.add(StepSendLost, "%s has saved %s, but %s is missing", s.id, try.Value, body)
			case isDropped && n == 1:
				c.add(StepSendUnsaved, "%s has sent %s, but has saved %s", s.id, body, save.Value)
			case isSaved:
				c.cases.StepSends++
			case isDropped:
				c.cases.DroppedSends++
			}
		}
		if try.TimedOut {
			c.cases.StepTimeouts++
		}
	}
}
