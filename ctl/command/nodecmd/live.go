package nodecmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/internal/plural"
	"ringo/internal/wait"
)

const (
	// livePoll is between two looks at a node that restarts. Each may take liveAskTime, since its connections end silently.
	livePoll    = 200 * time.Millisecond
	liveAskTime = 2 * time.Second
	// liveSilence is how long the node may give no answer.
	liveSilence = 5 * time.Minute
)

// checkLive prints the obstacles to a live restart, and fails if there are any.
func checkLive(cmd *cobra.Command, c *client.Client) error {
	check, err := c.Node().CheckLive(cmd.Context())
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
func restartLive(cmd *cobra.Command, c *client.Client) error {
	before, err := c.Node().Get(cmd.Context())
	if err != nil {
		return err
	}
	t, err := c.Node().RestartLive(cmd.Context(), before.Version)
	if err != nil {
		return err
	}
	after, err := awaitNextStart(cmd.Context(), c, before.Version, t.ID)
	if err != nil {
		return err
	}
	s := after.LiveStart
	switch {
	case s == nil:
		return fmt.Errorf("%s has restarted, but has not kept its VMs; ringoctl node log says why", after.Name)
	case len(s.Lost) > 0:
		return fmt.Errorf("%s has restarted, but not all VMs continue:\n%s", after.Name, strings.Join(s.Lost, "\n"))
	case s.FellBack:
		return fmt.Errorf("the new image has failed, so %s runs Ringo %s again, with all its VMs; ringoctl node log says why", after.Name, after.Software)
	case cli.Structured(cmd):
		return cli.Show(cmd, s, nil)
	}
	return cli.Say(cmd, "%s runs Ringo %s; %s kept, with a pause of %.0f ms", after.Name, after.Software, plural.Of(s.Kept, "VM"), 1000*s.Pause)
}

// awaitNextStart returns the node once it has another version, or the error of the task that was to restart it.
func awaitNextStart(ctx context.Context, c *client.Client, version, task string) (v1.Node, error) {
	for heard := time.Now(); wait.Sleep(ctx, livePoll); {
		asking, cancel := context.WithTimeout(ctx, liveAskTime)
		n, err := c.Node().Get(asking)
		var t v1.Task
		if err == nil && n.Version == version {
			t, err = client.Get[v1.Task](asking, c, "/v1/tasks/"+task)
		}
		cancel()
		switch {
		case err != nil && time.Since(heard) > liveSilence:
			return n, fmt.Errorf("the node does not answer after its restart: %w", err)
		case err != nil:
		case n.Version != version:
			return n, nil
		case t.Error != nil:
			return n, t.Error
		case t.State != v1.TaskRunning:
			return n, errors.New("the live restart was canceled")
		default:
			heard = time.Now()
		}
	}
	return v1.Node{}, ctx.Err()
}
