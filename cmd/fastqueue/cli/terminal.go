package cli

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/fastqueue/fastqueue/internal/logbuffer"
)

// Terminal shows control characters as escapes such as \u001b, so that message bodies and other
// foreign texts cannot control the user's terminal. Newlines and tabs stay, and JSON keeps its
// meaning.
type Terminal struct{ File *os.File }

// Write implements io.Writer.
func (t Terminal) Write(p []byte) (int, error) {
	if _, err := t.File.Write(EscapeControls(p)); err != nil {
		return 0, fmt.Errorf("terminal: %w", err)
	}
	return len(p), nil
}

// isControl reports whether a character can break a line, control a terminal, or change the direction of a text.
func isControl(r rune) bool {
	if r <= unicode.MaxLatin1 { // the tables would take a quarter of the time of a long list
		return unicode.IsControl(r)
	}
	return unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}

// OneLine quotes a foreign text that could forge another line or column, also in a pipe.
func OneLine(text string) string {
	if strings.ContainsFunc(text, isControl) {
		return strconv.Quote(text)
	}
	return text
}

func EscapeControls(p []byte) []byte {
	out := make([]byte, 0, len(p))
	for len(p) > 0 {
		r, size := utf8.DecodeRune(p)
		if isControl(r) && r != '\n' && r != '\t' {
			out = fmt.Appendf(out, `\u%04x`, r)
		} else {
			out = append(out, p[:size]...)
		}
		p = p[size:]
	}
	return out
}

// Protected returns a writer that escapes control characters if f is a terminal. Files and pipes
// get every byte unchanged.
func Protected(f *os.File) io.Writer {
	if term.IsTerminal(int(f.Fd())) {
		return Terminal{f}
	}
	return f
}

// Unprotected undoes Protected and BufferErrors for a command of the user, which may print colors,
// and must lose no output to a slow reader.
func Unprotected(w io.Writer) io.Writer {
	if t, ok := w.(Terminal); ok {
		return t.File
	}
	if buffer, ok := w.(*logbuffer.Buffer); ok {
		return buffer.To
	}
	return w
}

// askPassword asks for a password on the terminal without showing it. It does not read from pipes:
// instead names the flags and variables for programs.
func askPassword(c *cobra.Command, question, instead string) (string, error) {
	stdin, ok := c.InOrStdin().(*os.File)
	if !ok || !term.IsTerminal(int(stdin.Fd())) {
		return "", Usage(fmt.Errorf("the command cannot ask for a password, because standard input is not a terminal: give %s", instead))
	}
	c.PrintErr(question + ": ")
	password, err := term.ReadPassword(int(stdin.Fd()))
	c.PrintErrln()
	if err != nil {
		return "", fmt.Errorf("password: %w", err)
	}
	if len(password) == 0 {
		return "", Usage(errors.New("the password is empty, so nothing was changed"))
	}
	return string(password), nil
}

// NewPasswordFlag is the flag of commands that set a password.
type NewPasswordFlag struct {
	file string
}

func (n *NewPasswordFlag) AddFlag(c *cobra.Command) {
	c.Flags().StringVar(&n.file, "new-password-file", "", "file with the new password (or $"+NewPasswordVariable+"); without it, the command asks")
}

// Take returns the new password from the file or the variable. Without them it asks for the
// password twice.
func (n *NewPasswordFlag) Take(c *cobra.Command, username string) (string, error) {
	if n.file != "" {
		return SecretOf("--new-password-file", n.file)
	}
	if password, err := PasswordOfVariable(NewPasswordVariable); password != "" || err != nil {
		return password, err
	}
	instead := "--new-password-file or $" + NewPasswordVariable
	password, err := askPassword(c, "New password of "+username, instead)
	if err != nil {
		return "", err
	}
	again, err := askPassword(c, "Repeat the new password", instead)
	if err == nil && again != password {
		err = Usage(errors.New("the two passwords are different, so nothing was changed"))
	}
	return password, err
}

// AddYesFlag adds the flag that skips confirm.
func AddYesFlag(c *cobra.Command, yes *bool) {
	c.Flags().BoolVar(yes, "yes", false, "do not ask for confirmation")
}

// Confirm makes the user type a name before the command does something that cannot be undone. what
// completes "This will ...".
func Confirm(c *cobra.Command, what, name string) error {
	fmt.Fprintf(c.ErrOrStderr(), "This will %s. Type %s to continue: ", what, name)
	answer, err := bufio.NewReader(c.InOrStdin()).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("confirmation: %w", err)
	}
	if strings.TrimSpace(answer) != name {
		return Usage(fmt.Errorf("not confirmed, so nothing was changed: type %s when asked, or give --yes", name))
	}
	return nil
}
