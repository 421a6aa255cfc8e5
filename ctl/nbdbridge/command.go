package nbdbridge

import (
	"context"
	"encoding/json"
	"fmt"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/ctl/cli"
)

// Command completes a command whose arguments are a name and, after two dashes, a program. It adds --socket.
func Command(c *cobra.Command, serve func(ctx context.Context, s *Session, c *client.Client, name string) error) *cobra.Command {
	var socket string
	c.Flags().StringVar(&socket, "socket", "", "the path of the Unix socket (default: a temporary one, which needs a program)")
	c.Args = func(cmd *cobra.Command, args []string) error {
		if dash := cmd.ArgsLenAtDash(); len(args) == 0 || dash != 1 && len(args) > 1 || dash == 0 {
			return fmt.Errorf("%w: found the arguments %q, expected one name, and a program only after --", cli.ErrUsage, args)
		}
		if len(args) == 1 && socket == "" {
			return fmt.Errorf("%w: give --socket, or a program after --", cli.ErrUsage)
		}
		return nil
	}
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		ctx, stop := signal.NotifyContext(cmd.Context(), syscall.SIGTERM) // as a service manager or timeout sends it
		defer stop()
		s := &Session{
			Socket: socket, Program: args[1:], Stdin: cmd.InOrStdin(), Stderr: cli.Unfiltered(cmd.ErrOrStderr()), Note: cli.Note(cmd, args[0]),
			Print: func(description any) error { return show(cmd, description) },
		}
		return serve(ctx, s, c, args[0])
	})
	return c
}

// show prints a description as JSON, unless -o asks for YAML. It is for programs, so there is no table.
func show(cmd *cobra.Command, description any) error {
	if cli.Structured(cmd) {
		return cli.Show(cmd, description, nil)
	}
	text, err := json.MarshalIndent(description, "", "  ")
	if err != nil {
		return err
	}
	return cli.Say(cmd, "%s", text)
}
