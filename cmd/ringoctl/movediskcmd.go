package main

import (
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
)

// moveDiskCommand moves a VM's disk to another backend.
func (r *remote) moveDiskCommand() *cobra.Command {
	var to v1.DiskMove
	cmd := &cobra.Command{
		Use: "move-disk NAME N", Args: exactly(2), ValidArgsFunction: r.vmNames(),
		Short: "move a VM's disk to a new volume, a LUN or a device, also while it runs",
		Long: "Copy disk N of a VM, counted from 0, and change the VM's definition. The guest runs on.\n" +
			"After a failure or Ctrl-C the VM has its old disk.",
	}
	cmd.Flags().StringVar(&to.Volume, "to", "", "the volume to create, as POOL/NAME")
	cmd.Flags().StringVar(&to.SAN, "to-lun", "", "a LUN, as SAN/NUMBER")
	cmd.Flags().StringVar(&to.Device, "to-device", "", "a disk of the machine, or a partition")
	cmd.Flags().BoolVar(&to.Erase, "erase", false, "allow a LUN or device that holds data, which is destroyed")
	cmd.Flags().BoolVar(&to.DeleteSource, "delete-source", false, "move the source volume to the trash afterwards")
	cmd.RunE = r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
		disk, err := strconv.Atoi(args[1])
		if err != nil || disk < 0 {
			return fmt.Errorf("%w: %q is not a disk number; the first one is 0", errUsage, args[1])
		}
		if min(len(to.Volume), 1)+min(len(to.SAN), 1)+min(len(to.Device), 1) != 1 {
			return fmt.Errorf("%w: give one of --to, --to-lun and --to-device", errUsage)
		}
		v, err := c.VMs().Get(cmd.Context(), args[0])
		if err != nil {
			return err
		}
		task, err := c.VMs().MoveDisk(cmd.Context(), args[0], v.Version, disk, to)
		if err != nil {
			return err
		}
		if err := follow(cmd, c, &task); err != nil {
			return err
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: disk %d is on %s\n", args[0], disk, oneLine(to.Volume+to.SAN+to.Device))
		return err
	})
	return cmd
}
