package nodecmd

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/rolling"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

var errShutDownNeedsLive = fmt.Errorf("%w: --shut-down needs --live", cli.ErrUsage)

const shutDownHelp = "with --live: shut this VM down before the restart, and start it afterwards; may be repeated"

// checkLive prints the obstacles to a live restart, and fails if there are any.
func checkLive(cmd *cobra.Command, c *client.Client, shutDown []string) error {
	check, err := c.Node().CheckLive(cmd.Context(), shutDown...)
	if err != nil {
		return err
	}
	if len(check.Obstacles) == 0 && !cli.Structured(cmd) {
		return cli.Say(cmd, "the node can restart live")
	}
	err = cli.Show(cmd, check, func(row func(...any)) {
		row("KIND", "OBSTACLE")
		for _, o := range check.Obstacles {
			row(o.Kind, o.Text)
		}
	})
	if err == nil && len(check.Obstacles) > 0 {
		err = errors.New("the node cannot restart live")
	}
	return err
}

// restartLive restarts a node under its VMs, and says what has become of them.
func restartLive(cmd *cobra.Command, c *client.Client, shutDown []string) error {
	before, err := c.Node().Get(cmd.Context())
	if err != nil {
		return err
	}
	t, err := c.Node().RestartLive(cmd.Context(), before.Version, shutDown...)
	if err != nil {
		return err
	}
	if len(shutDown) > 0 {
		cli.Note(cmd, before.Name)("waiting for %s to shut down; ringoctl task cancel %s stops the restart", strings.Join(shutDown, ", "), t.ID)
	}
	after, err := c.Node().AwaitLiveStart(cmd.Context(), before.Version, t.ID)
	if err != nil {
		return err
	}
	s := after.LiveStart
	if err := rolling.CheckKept(s); err != nil {
		return fmt.Errorf("%s has restarted, but %w", after.Name, err)
	}
	switch {
	case s == nil:
		return fmt.Errorf("%s has restarted, but has not kept its VMs; ringoctl node log says why", after.Name)
	case s.FellBack:
		return fmt.Errorf("the new image has failed, so %s runs Ringo %s again, with all its VMs; ringoctl node log says why", after.Name, after.Software)
	case cli.Structured(cmd):
		return cli.Show(cmd, s, nil)
	}
	return cli.Say(cmd, "%s runs Ringo %s; %s", after.Name, after.Software, rolling.DescribeKept(s))
}

// describeLiveStart is the row of "node show".
func describeLiveStart(s *v1.LiveStart) string {
	text := rolling.DescribeKept(s)
	if s.FellBack {
		text += "; the new image has failed"
	}
	if err := rolling.CheckKept(s); err != nil {
		text += "; " + err.Error()
	}
	return text
}
