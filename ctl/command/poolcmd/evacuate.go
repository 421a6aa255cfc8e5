package poolcmd

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

const (
	severalHelp  = "A LUN is named as pool show does. The name of a SAN or a node stands for all of its LUNs or disks."
	pollInterval = 500 * time.Millisecond
)

// lunChange is a request that returns the LUNs which it has changed.
type lunChange func(ctx context.Context, p client.Pools, pool string, luns []string) ([]v1.PoolLUN, error)

func evacuateCommand() *cobra.Command {
	return movesCopies(&cobra.Command{
		Use: "evacuate NAME LUN...", Short: "move all copies off disks or LUNs while VMs run", Args: cli.Between(2, 1+maxLUNs),
		Long: "Move all copies off disks or LUNs while VMs run, if the others have room. Each copy stays until its\n" +
			"replacement is current. pool activate cancels it.\n" + severalHelp,
	}, func(ctx context.Context, p client.Pools, pool string, luns []string) ([]v1.PoolLUN, error) {
		return p.Evacuate(ctx, pool, luns)
	})
}

func failCommand() *cobra.Command {
	return movesCopies(&cobra.Command{
		Use: "fail NAME LUN...", Short: "stop using disks or LUNs now, and rebuild their copies from the others", Args: cli.Between(2, 1+maxLUNs),
		Long: "Stop using disks or LUNs now, and rebuild their copies where there is room. Until then their volumes have a\n" +
			"copy less. It is refused if one would lose its last. pool activate takes it back.\n" + severalHelp,
	}, func(ctx context.Context, p client.Pools, pool string, luns []string) ([]v1.PoolLUN, error) {
		return p.Fail(ctx, pool, luns)
	})
}

func activateCommand() *cobra.Command {
	return &cobra.Command{
		Use: "activate NAME LUN...", Short: "use disks or LUNs again that are failed, evacuated or being replaced", Args: cli.Between(2, 1+maxLUNs),
		Long: "Use disks or LUNs again that are failed, evacuated or being replaced. Copies that have moved do not return.\n" + severalHelp,
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			luns, err := c.Pools().Activate(cmd.Context(), args[0], args[1:])
			if err != nil {
				return err
			}
			return showStates(cmd, luns, nil)
		}),
	}
}

func replaceCommand() *cobra.Command {
	var r v1.ReplaceLUN
	c := movesCopies(&cobra.Command{
		Use: "replace NAME LUN [NEW]", Short: "replace a living or dead disk or LUN while VMs run", Args: cli.Between(2, 3),
		Long: "Add NEW unless the pool has it, give it the copies of LUN, and then remove LUN. Without NEW, the\n" +
			"successor is the disk that has the name of LUN now.",
	}, func(ctx context.Context, p client.Pools, pool string, luns []string) ([]v1.PoolLUN, error) {
		r.LUN = luns[0]
		if len(luns) == 2 {
			r.New = luns[1]
		}
		return p.Replace(ctx, pool, r)
	})
	c.Flags().BoolVar(&r.Erase, "erase", false, "allow a successor that holds data, which is destroyed")
	return cli.Irreversible("All data on the successor of $2 is destroyed.", c, "erase")
}

func rebuildCommand() *cobra.Command {
	return movesCopies(&cobra.Command{
		Use: "rebuild NAME", Short: "rebuild the copies of unreachable disks or LUNs now, not after 10 minutes", Args: cli.Exactly(1),
	}, func(ctx context.Context, p client.Pools, pool string, _ []string) ([]v1.PoolLUN, error) {
		return p.Rebuild(ctx, pool)
	})
}

// movesCopies makes command run change, which starts to move copies. It adds --wait,
// which waits for the moves to end.
func movesCopies(command *cobra.Command, change lunChange) *cobra.Command {
	wait := command.Flags().Bool("wait", false, "show the progress until all copies have moved; Ctrl-C ends only the wait")
	command.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		luns, err := change(cmd.Context(), c.Pools(), args[0], args[1:])
		switch {
		case err != nil:
			return err
		case len(luns) == 0:
			return cli.Say(cmd, "%s: the old disk or LUN has left the pool; pool show lists the volumes that still lack a copy", args[0])
		case !*wait:
			return showStates(cmd, luns, nil)
		}
		now, err := awaitMoves(cmd, c, args[0], luns)
		if err != nil {
			return err
		}
		return showStates(cmd, now, slices.DeleteFunc(luns, func(l v1.PoolLUN) bool { return hasLUN(now, l.ID) }))
	})
	return command
}

func hasLUN(all []v1.PoolLUN, id string) bool {
	return slices.ContainsFunc(all, func(l v1.PoolLUN) bool { return l.ID == id })
}

func showStates(cmd *cobra.Command, luns, removed []v1.PoolLUN) error {
	return cli.Show(cmd, luns, func(row func(...any)) {
		for _, l := range luns {
			row(l.Name + ": " + cli.FactRows(row).LUNState(&l))
		}
		for _, l := range removed {
			row(l.Name + ": it has left the pool")
		}
	})
}

// awaitMoves waits until luns hold no more copies, and returns the ones that
// are still in the pool.
func awaitMoves(cmd *cobra.Command, c *client.Client, pool string, luns []v1.PoolLUN) ([]v1.PoolLUN, error) {
	progress := cli.NewProgress(cmd.ErrOrStderr(), "copying")
	defer progress.End()
	for {
		p, err := c.Pools().Get(cmd.Context(), pool)
		if err != nil {
			return nil, err
		}
		now := slices.DeleteFunc(p.LUNs, func(l v1.PoolLUN) bool { return !hasLUN(luns, l.ID) })
		var total, left uint64
		busy := false
		for _, l := range now {
			switch e := l.Evacuation; {
			case e == nil:
				return nil, &v1.Error{Status: http.StatusConflict, Found: l.Name + " is active again"}
			case e.Obstacle != "":
				return nil, &v1.Error{Status: http.StatusConflict, Found: fmt.Sprintf("%s is %s, and its copies wait: %s", l.Name, l.State, e.Obstacle)}
			default:
				total, left, busy = total+e.Total, left+e.Left, busy || e.Left > 0 || e.Successor != ""
			}
		}
		progress.Show(total-left, total)
		if !busy {
			return now, nil
		}
		select {
		case <-time.After(pollInterval):
		case <-cmd.Context().Done():
			return nil, cmd.Context().Err()
		}
	}
}
