// Package clock lets a test change the wall clock of a running node. A file makes the clock jump, run fast or run slow. Only
// binaries with the build tag "faultclock" use it. Timers and measured durations stay correct, as on a machine whose clock is
// set wrong.
package clock
