package poolcmd

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/frontend/facts"
	"ringo/internal/wait"
)

func scrubCommand() *cobra.Command {
	var request v1.ScrubRequest
	var waits bool
	scrub := &cobra.Command{
		Use: "scrub NAME", Short: "read all copies of a pool's volumes, and repair what is damaged", Args: cli.Exactly(1),
		Long: "Start a scrub, or go on with one that was stopped. It runs in the background, and gives way to guests.\n" +
			"ringoctl pool show has its progress and its findings.",
	}
	scrub.Flags().BoolVar(&request.Stop, "stop", false, "pause the running scrub")
	scrub.Flags().BoolVar(&waits, "wait", false, "wait for its end, and fail if data is lost")
	scrub.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		if request.Stop && waits {
			return fmt.Errorf("%w: --stop and --wait exclude each other", cli.ErrUsage)
		}
		i, err := c.Pools().Scrub(cmd.Context(), args[0], request)
		if err == nil && waits {
			i, err = awaitScrub(cmd, c, args[0], i)
		}
		if err == nil {
			err = cli.Show(cmd, i, func(row func(...any)) { row(args[0] + ": scrub " + facts.Scrub(&i.Scrub)) })
		}
		switch {
		case err != nil || !waits:
			return err
		case i.Scrub.State == v1.ScrubStopped:
			return errors.New("the scrub was stopped")
		case i.Scrub.Lost+i.Scrub.Differing > 0:
			return errors.New("some data is damaged; ringoctl pool show names the volumes")
		}
		return nil
	})
	return scrub
}

func awaitScrub(cmd *cobra.Command, c *client.Client, pool string, i v1.Integrity) (v1.Integrity, error) {
	progress, waiting := cli.NewProgress(cmd.ErrOrStderr(), pool), ""
	defer progress.End()
	for i.Scrub.State == v1.ScrubRunning {
		progress.Show(i.Scrub.Done, i.Scrub.Total)
		if i.Scrub.Waiting != "" && i.Scrub.Waiting != waiting {
			waiting = i.Scrub.Waiting
			cli.Warn(cmd, []string{"the scrub waits for " + waiting})
		}
		wait.Sleep(cmd.Context(), time.Second)
		p, err := c.Pools().Get(cmd.Context(), pool)
		if err != nil {
			return i, err
		}
		if p.Integrity == nil {
			return i, fmt.Errorf("pool %s: %s", pool, p.Problem)
		}
		i = *p.Integrity
	}
	return i, nil
}

func setCommand() *cobra.Command {
	var checksums string
	var days int
	set := &cobra.Command{Use: "set NAME", Short: "turn a pool's checksums on or off, or set how often it is scrubbed", Args: cli.Exactly(1)}
	set.Flags().StringVar(&checksums, "checksums", "", "on, or off for new volumes; those that have checksums keep them")
	set.Flags().IntVar(&days, "scrub-days", 0, "days between two scrubs; 0 for none by itself (a new pool has 30)")
	set.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		var s v1.IntegritySettings
		if cmd.Flags().Changed("scrub-days") {
			s.ScrubDays = &days
		}
		switch {
		case checksums == "on" || checksums == "off":
			s.Checksums = new(checksums == "on")
		case checksums != "":
			return fmt.Errorf("%w: --checksums is on or off, not %q", cli.ErrUsage, checksums)
		case s.ScrubDays == nil:
			return fmt.Errorf("%w: give --checksums or --scrub-days", cli.ErrUsage)
		}
		i, err := c.Pools().SetIntegrity(cmd.Context(), args[0], s)
		if err != nil {
			return err
		}
		return cli.Show(cmd, i, func(row func(...any)) { cli.FactRows(row).Integrity(&i) })
	})
	return set
}
