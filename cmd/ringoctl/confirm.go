package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"
)

// errDeclined says that the user has not confirmed a command.
var errDeclined = errors.New("nothing was changed")

// addYesFlag adds --yes to a command.
func addYesFlag(c *cobra.Command) *cobra.Command {
	c.Flags().BoolP("yes", "y", false, "do not ask; without a terminal nothing is asked anyway")
	return c
}

func isTerminal(stream any) bool {
	if w, ok := stream.(textWriter); ok {
		stream = w.raw
	}
	f, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// asks reports whether to prompt: the input is a terminal, and --yes is not given.
func asks(cmd *cobra.Command) bool {
	yes, _ := cmd.Flags().GetBool("yes")
	return !yes && isTerminal(cmd.InOrStdin()) && isTerminal(cmd.ErrOrStderr())
}

// confirm asks whether to go on.
func confirm(cmd *cobra.Command) error {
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
	return errDeclined
}
