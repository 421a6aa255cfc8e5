package usercmd

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

// NewSession returns the commands for the sessions of logins.
func NewSession() *cobra.Command {
	table := &cli.Table[v1.ListedSession]{
		Head: []any{"ID", "USER", "NODE", "FROM", "BEGUN", "USED", "STREAMS", "CLIENT"},
		Row: func(s *v1.ListedSession) []any {
			return []any{s.ID, s.User, s.Node, s.From, cli.LocalTime(s.Begun), cli.LocalTime(s.Used), s.Streams, s.Client}
		},
		Fetch: func(cmd *cobra.Command, args []string) (sessions []v1.ListedSession, err error) {
			err = cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
				all, err := c.Access().Sessions(cmd.Context())
				cli.Warn(cmd, all.Warnings)
				sessions = all.Sessions
				return err
			})(cmd, args)
			return sessions, err
		},
	}
	return table.Group("session", "list and end the logins of browsers and of ringoctl login",
		"list your sessions on all nodes; for an administrator, those of all users", endSessionCommand())
}

func endSessionCommand() *cobra.Command {
	end := &cobra.Command{Use: "end [ID]", Aliases: []string{"delete"}, Short: "end a session, with its consoles and event streams", Args: cli.Between(0, 1)}
	user := end.Flags().String("of-user", "", "end all sessions of this `USER`, except the one of this command")
	end.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
		var done v1.EndedSessions
		switch {
		case len(args) == 1 && *user == "":
			done, err = c.Access().EndSession(cmd.Context(), args[0])
		case len(args) == 0 && *user != "":
			done, err = c.Access().EndSessionsOf(cmd.Context(), *user)
		default:
			return fmt.Errorf("%w: give either the ID of a session, or --of-user", cli.ErrUsage)
		}
		if err != nil {
			return err
		}
		cli.Warn(cmd, done.Warnings)
		err = cli.Show(cmd, done.Ended, func(row func(...any)) {
			for _, s := range done.Ended {
				row(fmt.Sprintf("%s: the session of %s at %s has ended", s.ID, s.User, s.Node))
			}
			if len(done.Ended) == 0 {
				row("no session has ended")
			}
		})
		if err == nil && len(args) == 0 && len(done.Warnings) > 0 {
			return fmt.Errorf("%s may still have sessions; repeat this when all nodes answer", *user)
		}
		return err
	})
	return end
}

// showBanner prints the text that precedes a login. It comes from a node, so it must not command the terminal.
func showBanner(cmd *cobra.Command, config client.Config) error {
	c := client.New(config)
	defer c.Close()
	banner, err := c.Access().Banner(cmd.Context())
	if _, refused := errors.AsType[*v1.Error](err); refused { // as by a release without banners
		return nil
	}
	if err != nil || banner.Text == "" {
		return err
	}
	for line := range strings.SplitSeq(banner.Text+"\n", "\n") {
		fmt.Fprintln(cmd.ErrOrStderr(), cli.OneLine(line))
	}
	return nil
}
