package trycmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"ringo/ctl/cli"
	"ringo/ctl/command/clustercmd"
	"ringo/ctl/try"
	"ringo/ctl/try/emulator"
)

func New() *cobra.Command {
	var o try.Options
	m := &o.Machine
	c := &cobra.Command{
		Use: "try [BUNDLE]", Short: "boot a bundle, or the demonstration, in this PC's QEMU; Ctrl-A, then x, ends it",
		Long: "Boots Ringo with a bundle, or with the demonstration, in this PC's QEMU. The terminal is the\n" +
			"machine's serial port. The node gets keys of its own, whatever keys the bundle has, and the\n" +
			"network in which its address is right. Its disks are nvme0n1 (for a VM), nvme1n1 (for\n" +
			"node.state) and nvme2n1 (a pool of volumes); they stay for the next time.\n" +
			"With --hardware server they are sda, sdb and sdc on a RAID controller, and those names\n" +
			"replace the others in the bundle. Controller and NIC then run in driver VMs.",
		Args: cli.Between(0, 1),
	}
	f := c.Flags()
	f.StringVar(&m.Image, "image", "", "Ringo's image (default: ringo beside ringoctl, or in share/ringo)")
	f.StringVar(&m.Program, "qemu", "", "QEMU (default: "+emulator.Program+")")
	m.Accel = emulator.Auto
	f.Var(&m.Accel, "accel", "kvm, tcg (emulation), or auto: KVM if this PC has nested virtualization and Ringo starts under it")
	m.Hardware = emulator.Basic
	f.Var(&m.Hardware, "hardware", "basic, or server: an IOMMU, and a RAID controller and a NIC that need driver VMs")
	f.StringVar(&o.Drivers, "drivers", "", "the driver pack for a server or for --files (default: ringo.drivers beside ringoctl, or in share/ringo)")
	f.BoolVar(&o.Files, "files", false, "give each node the driver pack and more memory, so that it can read the files in backups and snapshots")
	f.StringVar(&m.Options, "options", "", "Ringo's command line")
	f.StringVar(&m.Disks.First, "disk", "", "file of the first disk (default: disk.img in the folder of --data)")
	f.StringVar(&o.Data, "data", "", "folder of the node's disks and keys (default: one in the user's data folder, named as the bundle)")
	f.IntVar(&m.Ports.Page, "page", 0, fmt.Sprintf("port of this PC for Ringo's web page (default: %d, or a free one)", emulator.UsualPage))
	f.IntVar(&m.Ports.Web, "web", 0, fmt.Sprintf("port of this PC for the guest's web server (default: %d, or a free one)", emulator.UsualWeb))
	nodes := 1
	f.IntVar(&nodes, "nodes", 1, "boot a cluster of this many nodes, with two arrays; only with the demonstration")
	c.RunE = func(cmd *cobra.Command, args []string) error {
		o.Keys = cli.From(cmd).Folder
		o.In = cmd.InOrStdin()
		o.Out = cmd.OutOrStdout()
		o.Err = cmd.ErrOrStderr()
		if nodes != 1 {
			if nodes < 2 || nodes > try.MaxNodes || len(args) > 0 || m.Hardware == emulator.Server {
				return fmt.Errorf("%w: --nodes takes 2 to %d, and neither a bundle nor --hardware server", cli.ErrUsage, try.MaxNodes)
			}
			return try.Cluster(cmd.Context(), o, nodes, clustercmd.WriteCluster)
		}
		o.Out, o.Err = cli.Unfiltered(o.Out), cli.Unfiltered(o.Err) // the node's serial console, which filters its own output
		if len(args) > 0 {
			o.Source = args[0]
		}
		return try.Node(cmd.Context(), o)
	}
	return cli.TextOutput(c)
}
