package client

import "fmt"

// PanicError is the error of a job that has panicked.
type PanicError struct {
	Value any    // of the panic
	Stack []byte // of the job's goroutine
}

// Error returns the value and the stack.
func (e *PanicError) Error() string { return fmt.Sprintf("panic: %v\n\n%s", e.Value, e.Stack) }
