package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
)

func command(ctx context.Context, dir, name string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, name, args...)
	c.Dir = dir
	return c
}

// output runs a program and returns its trimmed output.
func output(ctx context.Context, dir, name string, args ...string) (string, error) {
	return printed(command(ctx, dir, name, args...))
}

// runAll runs commands in turn, until one fails.
func runAll(ctx context.Context, commands ...[]string) error {
	for _, c := range commands {
		if text, err := command(ctx, ".", c[0], c[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", strings.Join(c, " "), err, text)
		}
	}
	return nil
}

func printed(c *exec.Cmd) (string, error) {
	text, err := c.Output()
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		err = fmt.Errorf("%w: %s", err, exit.Stderr)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", strings.Join(c.Args, " "), err)
	}
	return strings.TrimSpace(string(text)), nil
}
