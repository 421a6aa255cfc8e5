package cli

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/internal/limits"
)

// ErrDeclined says that the user has not confirmed a command.
var ErrDeclined = errors.New("nothing was changed")

// AddYesFlag adds --yes to a command.
func AddYesFlag(c *cobra.Command) *cobra.Command {
	c.Flags().BoolP("yes", "y", false, "do not ask; without a terminal nothing is asked anyway")
	return c
}

func IsTerminal(stream any) bool {
	if w, ok := stream.(textWriter); ok {
		stream = w.raw
	}
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// Asks reports whether to prompt: the input is a terminal, and --yes is not given.
func Asks(cmd *cobra.Command) bool {
	yes, _ := cmd.Flags().GetBool("yes")
	return !yes && IsTerminal(cmd.InOrStdin()) && IsTerminal(cmd.ErrOrStderr())
}

// Ask prints a warning, and asks whether to continue. It does nothing if Asks
// is false.
func Ask(cmd *cobra.Command, format string, args ...any) error {
	if !Asks(cmd) {
		return nil
	}
	fmt.Fprintln(cmd.ErrOrStderr(), fmt.Sprintf(format, args...))
	return Confirm(cmd)
}

// Irreversible adds --yes to a command, and makes it ask for confirmation
// before it runs. If flags names boolean flags, it asks only when one of them
// is set. It never asks with --dry-run. In warning, $1 and $2 stand for the
// command's arguments.
func Irreversible(warning string, c *cobra.Command, flags ...string) *cobra.Command {
	c.PreRunE = func(cmd *cobra.Command, args []string) error {
		isSet := func(name string) bool { return cmd.Flag(name) != nil && cmd.Flag(name).Value.String() == "true" }
		if len(flags) > 0 && !slices.ContainsFunc(flags, isSet) || isSet("dry-run") {
			return nil
		}
		args = slices.Concat(args, []string{"", ""})
		return Ask(cmd, "%s", OneLine(strings.NewReplacer("$1", args[0], "$2", args[1]).Replace(warning)))
	}
	return AddYesFlag(c)
}

// Confirm asks whether to go on.
func Confirm(cmd *cobra.Command) error {
	fmt.Fprint(cmd.ErrOrStderr(), "Continue? [y/N] ")
	answer := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n') // no answer is no
		answer <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case a := <-answer:
		if a == "y" || a == "yes" {
			return nil
		}
	case <-cmd.Context().Done():
	}
	return ErrDeclined
}

// ReadSecret reads a file, or asks at a terminal without echo. The line break at the end is not part of the secret.
func ReadSecret(cmd *cobra.Command, file, prompt string) (string, error) {
	in, _ := cmd.InOrStdin().(*os.File)
	if file != "-" || in == nil || !term.IsTerminal(int(in.Fd())) {
		text, err := ReadInput(cmd, file, 2*v1.MaxSecret+2) // it may be in UTF-16
		return strings.TrimRight(string(bundle.ToUTF8(text)), "\r\n"), err
	}
	if before, err := term.GetState(int(in.Fd())); err == nil {
		defer term.Restore(int(in.Fd()), before) // also after an interrupt
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "%s: ", prompt)
	defer fmt.Fprintln(cmd.ErrOrStderr())
	text, err := Interruptible(cmd.Context(), func() ([]byte, error) { return term.ReadPassword(int(in.Fd())) })
	return string(text), err
}

// ReadLine prompts for a line, and reads it. It consumes no input beyond the
// line break.
func ReadLine(cmd *cobra.Command, prompt string) (string, error) {
	fmt.Fprintf(cmd.ErrOrStderr(), "%s: ", prompt)
	line, err := Interruptible(cmd.Context(), func() (line []byte, err error) {
		for c := make([]byte, 1); err == nil && c[0] != '\n' && len(line) < limits.OVFValue; line = append(line, c[0]) {
			_, err = cmd.InOrStdin().Read(c)
		}
		return line, err
	})
	return strings.TrimRight(string(line), "\r\n"), err
}
