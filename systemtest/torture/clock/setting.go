package clock

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"
)

// Setting describes the error of a clock. Use Right for a correct clock.
type Setting struct {
	Offset time.Duration `json:"offset_ns"` // offset at Since
	Speed  float64       `json:"speed"`     // clock seconds per real second, above 0
	Since  time.Time     `json:"since"`
}

// Right returns the setting of a correct clock.
func Right() Setting { return Setting{Speed: 1} }

// At returns the time of the clock at a real time. The result has no monotonic reading, so
// differences include jumps.
func (s Setting) At(real time.Time) time.Time {
	strayed := time.Duration((s.Speed - 1) * float64(real.Sub(s.Since)))
	if s.Speed == 1 {
		strayed = 0 // the difference is inexact if Since is too long ago
	}
	return real.Round(0).Add(s.Offset + strayed)
}

// Write atomically replaces the file that controls a clock. The clock follows within 10 ms.
func Write(path string, s Setting) error {
	b, err := json.Marshal(s)
	if err != nil {
		return fmt.Errorf("write clock setting: %w", err)
	}
	temp := path + ".new"
	if err := os.WriteFile(temp, b, 0o600); err != nil {
		return fmt.Errorf("write clock setting: %w", err)
	}
	if err := os.Rename(temp, path); err != nil {
		return fmt.Errorf("write clock setting: %w", err)
	}
	return nil
}

// read returns the setting in a file, or Right if it does not exist.
func read(path string) (Setting, error) {
	b, err := os.ReadFile(path)
	if errors.Is(err, os.ErrNotExist) {
		return Right(), nil
	}
	if err != nil {
		return Setting{}, err
	}
	var s Setting
	if err := json.Unmarshal(b, &s); err != nil {
		return Setting{}, fmt.Errorf("%s: %w", path, err)
	}
	if !(s.Speed > 0) { // also true for NaN
		return Setting{}, fmt.Errorf("%s: the speed is %g", path, s.Speed)
	}
	return s, nil
}
