package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
)

func (r *remote) wipeCommand() *cobra.Command {
	return addYesFlag(&cobra.Command{
		Use: "wipe NAME", Args: exactly(1), Short: "destroy an old pool or old settings on a disk or partition, so that a VM can have it",
		Long: "Overwrites the headers of Ringo's pools and settings on a disk or partition that neither the node nor a VM uses.\n" +
			"This cannot be undone. It is no secure erase: a VM that gets the disk can read the old data.",
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if err := confirmWipe(cmd, c, args[0]); err != nil {
				return err
			}
			return c.Node().WipeDisk(cmd.Context(), args[0])
		}),
	})
}

// confirmWipe tells a person at a terminal which disk a name means, and asks.
func confirmWipe(cmd *cobra.Command, c *client.Client, name string) error {
	if !asks(cmd) {
		return nil
	}
	all, err := c.Node().Disks(cmd.Context())
	if err != nil {
		return err
	}
	for _, d := range all {
		if d.Name == name || slices.ContainsFunc(d.Stable, func(s string) bool { return strings.EqualFold(s, name) }) {
			name = fmt.Sprintf("%s (%s)", d.Name, strings.Join(strings.Fields(size(d.Size)+" "+d.Model+" "+d.Serial+" "+d.Label), " "))
			break
		}
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "The pools, with all their volumes, and the settings on %s are lost for good.\n", name)
	return confirm(cmd)
}
