package volumecmd

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/ctl/cli"
	"ringo/ctl/nbdbridge"
)

func nbdCommand() *cobra.Command {
	var write bool
	c := cli.AddYesFlag(&cobra.Command{
		Use:   "nbd POOL/NAME [-- PROGRAM...]",
		Short: "serve a volume by NBD on this PC; with --write, for a restore by another backup program",
		Long: "Serves the volume while the program runs, or else until Ctrl-C. Nothing else can use the volume meanwhile.\n" +
			"The program finds the NBD URI in $RINGO_NBD_URI. If the command succeeds, all that was written is stable.",
	})
	c.Flags().BoolVar(&write, "write", false, "allow writes")
	return nbdbridge.Command(c, func(ctx context.Context, s *nbdbridge.Session, node *client.Client, name string) error {
		if write {
			if err := confirmOverwrite(c, node, name); err != nil {
				return err
			}
		}
		return s.ServeVolume(ctx, node, name, write)
	})
}

// confirmOverwrite asks before a VM's disk is opened for writing.
func confirmOverwrite(cmd *cobra.Command, c *client.Client, name string) error {
	v, err := c.Volumes().Get(cmd.Context(), name)
	if users := v.UsedBy.List(); err == nil && len(users) > 0 {
		return cli.Ask(cmd, "%s is a disk of the VM %s. What is overwritten does not go to the trash.", name, cli.OneLine(strings.Join(users, ", ")))
	}
	return err
}
