//go:build !linux

package sandbox

import (
	"errors"
	"io"
)

func runInside([]string, io.Writer) error { return errors.New("a sandbox needs Linux") }
