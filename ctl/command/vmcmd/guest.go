package vmcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/internal/wait"
)

func passwordCommand() *cobra.Command {
	c := &cobra.Command{Use: "password NAME USER", Short: "set the password of a user in a guest, by its agent", Args: cli.Exactly(2)}
	file := c.Flags().String("password-file", "-", "a file with the password; - asks for it, or reads the standard input")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		password, err := readGuestPassword(cmd, *file)
		if err != nil {
			return err
		}
		if err := c.VMs().SetGuestPassword(cmd.Context(), args[0], v1.GuestPassword{User: args[1], Password: password}); err != nil {
			return err
		}
		return cli.Say(cmd, "%s: the password of %s is set", args[0], args[1])
	})
	return c
}

func trimCommand() *cobra.Command {
	return &cobra.Command{
		Use: "trim NAME", Short: "give the free space of a guest's file systems back to the pool, by its agent", Args: cli.Exactly(1),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return cli.NeedsUpdate(cli.FollowStarted(cmd, c)(c.VMs().Trim(cmd.Context(), args[0])))
		}),
	}
}

func execCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "exec NAME -- COMMAND...", Short: "run a program in a guest, by its agent", Args: cli.Between(2, 257),
		Long: "Runs a program as the agent's user, without a shell, and prints its output when it has ended.\n" +
			"The exit code is the program's; with -o it is in the result instead.",
		Example: "  ringoctl vm exec web -- sh -c 'df -h | grep vda'\n  ringoctl vm exec web --stdin setup.sh -- sh",
	}
	stdin := c.Flags().String("stdin", "", "a file with the program's standard input; - is that of ringoctl")
	timeout := c.Flags().Duration("timeout", 5*time.Minute, "stop waiting after this time; the program keeps running")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
		command := v1.GuestCommand{Command: args[1:]}
		if *stdin != "" {
			if command.Stdin, err = cli.ReadInput(cmd, *stdin, v1.MaxGuestInput); err != nil {
				return fmt.Errorf("--stdin: %w", err)
			}
		}
		p, err := c.VMs().StartInGuest(cmd.Context(), args[0], command)
		if err == nil {
			p, err = awaitExit(cmd.Context(), c, args[0], p.PID, *timeout)
		}
		switch {
		case err != nil:
			return err
		case cli.Structured(cmd):
			return cli.Show(cmd, p, nil)
		}
		return printExit(cmd, &p)
	})
	return c
}

// awaitExit polls a process in a guest until it exits. It keeps polling while
// the agent is busy, as it is during a snapshot.
func awaitExit(ctx context.Context, c *client.Client, name string, pid int64, timeout time.Duration) (v1.GuestProcess, error) {
	for end, pause := time.Now().Add(timeout), 20*time.Millisecond; wait.Sleep(ctx, pause); pause = min(2*pause, time.Second) {
		p, err := c.VMs().GuestProcess(ctx, name, pid)
		switch late := time.Now().After(end); {
		case err != nil && (late || v1.CodeOf(err).Status() < http.StatusTooManyRequests):
			return p, fmt.Errorf("the result of process %d is unknown: %w", pid, err)
		case p.Exited:
			return p, nil
		case late:
			return p, fmt.Errorf("process %d has not ended in %s, and keeps running in the guest", pid, timeout)
		}
	}
	return v1.GuestProcess{}, ctx.Err()
}

// printExit prints the output of a process. It returns an error if the output
// is truncated, or if the exit code is not 0.
func printExit(cmd *cobra.Command, p *v1.GuestProcess) error {
	_, out := guestOutput(cmd.OutOrStdout()).Write(p.Stdout)
	_, errOut := guestOutput(cmd.ErrOrStderr()).Write(p.Stderr)
	var err error
	if p.Truncated {
		err = fmt.Errorf("the output is cut at %d KiB; write it to a file, and fetch that with vm copy", v1.MaxGuestOutput>>10)
	}
	err = errors.Join(out, errOut, err)
	switch {
	case p.Signal != 0:
		return errors.Join(err, cli.ProgramError{Code: 128 + p.Signal, Text: fmt.Sprintf("the program was ended by signal %d", p.Signal)})
	case p.ExitCode != 0:
		return errors.Join(err, cli.ProgramError{Code: p.ExitCode, Text: fmt.Sprintf("the program has exited with code %d", p.ExitCode)})
	}
	return err
}

// guestOutput passes a guest's bytes unchanged to a file or a pipe, and only as text to a terminal.
func guestOutput(w io.Writer) io.Writer {
	if cli.IsTerminal(w) {
		return cli.TextOnly(w)
	}
	return cli.Unfiltered(w)
}
