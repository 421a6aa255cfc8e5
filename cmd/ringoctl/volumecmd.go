package main

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
)

func (r *remote) createVolumeCommand() *cobra.Command {
	var n v1.NewVolume
	create := &cobra.Command{Use: "create POOL/NAME SIZE", Short: "create an empty volume; it takes space as it is written", Args: exactly(2), ValidArgsFunction: r.volumeNames()}
	create.Flags().IntVar(&n.Copies, "copies", 0, "copies in a cluster pool: 1 to 3 (default: the pool's)")
	create.RunE = r.on(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
		if n.Size, err = bundle.ParseSize(args[1]); err != nil {
			return fmt.Errorf("%w: %w", errUsage, err)
		}
		if err := checkCopiesFlag(cmd, n.Copies); err != nil {
			return err
		}
		n.Name = args[0]
		return c.Volumes().CreateWith(cmd.Context(), n)
	})
	return create
}

// checkCopiesFlag refuses --copies 0, which a request could not tell from no flag.
func checkCopiesFlag(cmd *cobra.Command, copies int) error {
	if cmd.Flags().Changed("copies") && copies < 1 {
		return fmt.Errorf("%w: --copies: want at least 1, not %d", errUsage, copies)
	}
	return nil
}

func (r *remote) cloneVolumeCommand() *cobra.Command {
	var to v1.VolumeClone
	clone := &cobra.Command{Use: "clone FROM TO", Short: "copy a volume, or make a linked clone of a template", Args: exactly(2), ValidArgsFunction: r.volumeNames()}
	clone.Flags().BoolVar(&to.Full, "full", false, "copy the data of a template too; a clone in another pool is always full")
	clone.RunE = r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
		to.Name = args[1]
		t, err := c.Volumes().Clone(cmd.Context(), args[0], to)
		if err != nil {
			return err
		}
		return follow(cmd, c, &t)
	})
	return clone
}

func salvage(cmd *cobra.Command, c *client.Client, args []string) error {
	t, err := c.Volumes().Salvage(cmd.Context(), args[0], args[1])
	if err != nil {
		return err
	}
	return follow(cmd, c, &t)
}

func setCopies(cmd *cobra.Command, c *client.Client, args []string) error {
	n, err := strconv.Atoi(args[1])
	if err != nil {
		return fmt.Errorf("%w: %q is not a number of copies", errUsage, args[1])
	}
	return c.Volumes().SetCopies(cmd.Context(), args[0], client.Any, n)
}

func makeTemplate(cmd *cobra.Command, c *client.Client, args []string) error {
	v, err := c.Volumes().Get(cmd.Context(), args[0])
	if err != nil {
		return err
	}
	if v.Copies > 0 && !v.InUse && !v.Template && asks(cmd) { // the node refuses others, or has nothing to do
		fmt.Fprintf(cmd.ErrOrStderr(), "%s will be read-only. This cannot be undone.\n", v.Name)
		if v.UsedBy != "" {
			fmt.Fprintf(cmd.ErrOrStderr(), "VMs that use it, and cannot start if they write to it: %s.\n", oneLine(strings.Join(v.UsedBy.List(), ", ")))
		}
		if err := confirm(cmd); err != nil {
			return err
		}
	}
	return c.Volumes().MakeTemplate(cmd.Context(), args[0], v.Version)
}

func (r *remote) showVolume(cmd *cobra.Command, c *client.Client, args []string) error {
	v, err := c.Volumes().Details(cmd.Context(), args[0])
	if err != nil {
		return err
	}
	return r.show(cmd, v, func(row func(...any)) { factRows(row).Volume(&v) })
}
