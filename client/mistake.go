package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path"
	"runtime"
	"slices"
	"strings"
)

// errStrict is in the errors of strict mode, which must never make a job dead at once.
var errStrict = errors.New("FASTQUEUE_STRICT is set")

// neverErrors are the warnings that a correct program can get, so strict mode only logs them.
var neverErrors = []string{"call_items_changed", "call_order", "pause_mixed_groups"}

// processWarnings has the mistakes that belong to no client.
var processWarnings warningLog

// mistake logs a likely mistake in the user's program, once for each code and subject. In strict
// mode, it also returns an error each time. at is the place to name if the stack has no user's code.
func (l *warningLog) mistake(code, subject, at, text string, attributes ...any) error {
	isStrict := slices.Contains([]string{"1", "true"}, strings.ToLower(os.Getenv("FASTQUEUE_STRICT")))
	return l.logMistake(isStrict && !slices.Contains(neverErrors, code), code, subject, at, text, attributes)
}

// suspicion logs what may be a mistake, but can also be correct. Strict mode does not fail it.
func (l *warningLog) suspicion(code, subject, text string, attributes ...any) {
	_ = l.logMistake(false, code, subject, "", text, attributes)
}

func (l *warningLog) logMistake(isStrict bool, code, subject, at, text string, attributes []any) (err error) {
	if isSilenced(code) || !isStrict && !l.isFirst(subject, code) {
		return nil
	}
	at, level := cmp.Or(userPlace(), at), slog.LevelWarn
	if isStrict {
		e := entryError(code, fmt.Sprintf("%s [%s at %s]", text, code, at))
		e.Err, err, level = errStrict, e, slog.LevelError // another failure of the job can hide err
	}
	l.log().Log(context.Background(), level, "fastqueue: "+text, append(attributes, "code", code, "at", at)...)
	return err
}

func isSilenced(code string) bool {
	return slices.Contains(strings.Fields(strings.ReplaceAll(os.Getenv("FASTQUEUE_SILENCE"), ",", " ")), code)
}

// userPlace returns FILE:LINE of the first caller outside this library, or "".
func userPlace() string {
	var callers [32]uintptr
	_, thisFile, _, _ := runtime.Caller(0)
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for f, more := frames.Next(); more; f, more = frames.Next() { // the last one is runtime.goexit
		// A closure that the compiler inlines gets the name of the user's package, but keeps its file.
		isOurs := strings.HasPrefix(f.File, path.Dir(thisFile)+"/")
		if strings.HasSuffix(f.File, "_test.go") || !isOurs && !strings.HasPrefix(f.Function, "runtime.") {
			return fmt.Sprintf("%s:%d", f.File, f.Line)
		}
	}
	return ""
}
