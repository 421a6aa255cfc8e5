package clustercmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

func finalizeCommand() *cobra.Command {
	var f v1.Finalize
	finalize := &cobra.Command{
		Use: "finalize", Args: cli.Exactly(0), Short: "make an upgrade final, also on a node without a cluster; until then it can be undone",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			if !f.DryRun && cli.Asks(cmd) {
				if err := confirmFinalize(cmd, c); err != nil {
					return err
				}
			}
			x, err := c.Cluster().Finalize(cmd.Context(), f)
			if err != nil {
				return err
			}
			return cli.Show(cmd, x, func(row func(...any)) {
				switch {
				case x.From == x.To:
					row("level", x.To+", final already")
				case f.DryRun:
					row("level", x.From+", can be raised to "+x.To)
				default:
					row("level", x.To+", raised from "+x.From)
				}
				for _, effect := range x.Effects {
					row("effect", effect)
				}
				if len(x.Behind) > 0 {
					row("not reached", cli.Commas(x.Behind)+"; each takes the level when it is back")
				}
			})
		}),
	}
	finalize.Flags().BoolVar(&f.DryRun, "dry-run", false, "only check, and list the effects")
	return cli.AddYesFlag(finalize)
}

// confirmFinalize lists the effects of finalizing, and asks for confirmation.
// It asks nothing if the upgrade is already final.
func confirmFinalize(cmd *cobra.Command, c *client.Client) error {
	plan, err := c.Cluster().Finalize(cmd.Context(), v1.Finalize{DryRun: true})
	if err != nil || plan.From == plan.To {
		return err
	}
	fmt.Fprintln(cmd.ErrOrStderr(), "This cannot be undone. Afterwards:")
	for _, effect := range plan.Effects {
		fmt.Fprintln(cmd.ErrOrStderr(), "  "+cli.OneLine(effect))
	}
	return cli.Confirm(cmd)
}
