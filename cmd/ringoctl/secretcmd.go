package main

import (
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
)

func (r *remote) secretCommands() *cobra.Command {
	all := &cobra.Command{Use: "secret", Short: "the passwords and keys with which the nodes reach other servers"}
	var file string
	set := &cobra.Command{
		Use: "set NAME", Short: "store a secret on all nodes; it can never be read back", Args: exactly(1),
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
			value, err := readSecret(cmd, file, "value of "+args[0])
			if err != nil {
				return err
			}
			return applied(cmd)(c.Secrets().Set(cmd.Context(), args[0], value))
		}),
	}
	set.Flags().StringVarP(&file, "file", "f", "-", "the file with the value; - is the standard input")
	all.AddCommand(
		set,
		listOf(r, (*client.Client).Secrets, client.Secrets.List, "list the secrets, without their values",
			[]any{"NAME", "CHANGED", "BY"}, func(s *v1.Secret) []any { return []any{s.Name, s.Changed.Local().Format(time.DateTime), s.User} }),
		&cobra.Command{
			Use: "delete NAME", Short: "delete a secret that is not in use", Args: exactly(1),
			RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
				return applied(cmd)(c.Secrets().Delete(cmd.Context(), args[0]))
			}),
		},
	)
	return all
}

// applied prints the warnings of a change, and returns its error.
func applied(cmd *cobra.Command) func(v1.Applied, error) error {
	return func(done v1.Applied, err error) error {
		warn(cmd, done.Warnings)
		return err
	}
}

// readSecret reads a file, or asks at a terminal without echo. The line break at the end is not part of the secret.
func readSecret(cmd *cobra.Command, file, prompt string) (string, error) {
	in, _ := cmd.InOrStdin().(*os.File)
	if file != "-" || in == nil || !term.IsTerminal(int(in.Fd())) {
		text, err := readInput(cmd, file, 2*v1.MaxSecret+2) // it may be in UTF-16
		return strings.TrimRight(string(bundle.ToUTF8(text)), "\r\n"), err
	}
	if before, err := term.GetState(int(in.Fd())); err == nil {
		defer term.Restore(int(in.Fd()), before) // also after an interrupt
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "%s: ", prompt)
	defer fmt.Fprintln(cmd.ErrOrStderr())
	text, err := interruptible(cmd.Context(), func() ([]byte, error) { return term.ReadPassword(int(in.Fd())) })
	return string(text), err
}
