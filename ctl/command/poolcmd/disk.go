package poolcmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/config/settings"
	"ringo/ctl/cli"
	"ringo/ctl/command/settingscmd"
	"ringo/frontend/facts"
)

func NewDisk() *cobra.Command {
	release := cli.Irreversible("The reservations of $1 are removed. A VM that still runs on it elsewhere can then damage its data.", &cobra.Command{
		Use: "release SAN/LUN", Short: "remove the reservation that a dead node or a former cluster has left on a LUN", Args: cli.Exactly(1),
		Long: "Removes all persistent reservations from a LUN. Make sure that the VM which had it no longer runs:\n" +
			"only VMs of this node and of its cluster are checked for.\n" +
			"While the node reports an unproven fence of the LUN, this only confirms that the array runs no old write any more.",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return c.Node().ReleaseLUN(cmd.Context(), args[0])
		}),
	})
	table := cli.TableOf((*client.Client).Node, client.Node.Disks,
		[]any{"NAME", "SIZE", "DRIVER", "USED BY", "WHAT", "STABLE NAMES"}, func(d *v1.Disk) []any {
			return []any{d.Name, cli.Size(d.Size), d.Driver, d.User, strings.Join(strings.Fields(d.Model+" "+d.Serial+" "+d.Label+" "+facts.Paths(d.Paths)), " "), strings.Join(d.Stable, " ")}
		})
	list := table.List("list", "list the machine's disks with their partitions, and the LUNs of its SANs")
	show := list.RunE
	list.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		sans, err := c.Node().SANs(cmd.Context()) // scan first, because the list does not wait for slow portals
		if err := show(cmd, args); err != nil {
			return err
		}
		warnOfScan(cmd, sans, err, "")
		return nil
	})
	return cli.Complete(cli.Group("disk", "list, inspect, locate and wipe the host's disks, and release LUNs", release, wipeCommand(), locateCommand(), healthCommand(), list, table.Show("show NAME", "show one disk, partition or LUN")), cli.Names{"NAME": cli.Disks})
}

func wipeCommand() *cobra.Command {
	return cli.AddYesFlag(&cobra.Command{
		Use: "wipe NAME", Args: cli.Exactly(1), Short: "destroy an old pool or old settings on a disk or partition, so that a VM can have it",
		Long: "Overwrites the headers of Ringo's pools and settings on a disk or partition that neither the node nor a VM uses.\n" +
			"This cannot be undone. It is no secure erase: a VM that gets the disk can read the old data.",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if err := confirmWipe(cmd, c, args[0]); err != nil {
				return err
			}
			return c.Node().WipeDisk(cmd.Context(), args[0])
		}),
	})
}

func locateCommand() *cobra.Command {
	var off bool
	cmd := &cobra.Command{
		Use: "locate NAME", Args: cli.Exactly(1), Short: "switch on the light at a disk's slot, so that you pull the right disk",
		Long: "The light stays on until you switch it off with --off. You can also name a disk that has failed or was removed.",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return c.Node().LocateDisk(cmd.Context(), args[0], !off)
		}),
	}
	cmd.Flags().BoolVar(&off, "off", false, "switch the light off")
	return cmd
}

// confirmWipe tells a person at a terminal which disk a name means, and asks.
func confirmWipe(cmd *cobra.Command, c *client.Client, name string) error {
	if !cli.Asks(cmd) {
		return nil
	}
	all, err := c.Node().Disks(cmd.Context())
	if err != nil {
		return err
	}
	for _, d := range all {
		if d.Name == name || slices.ContainsFunc(d.Stable, func(s string) bool { return strings.EqualFold(s, name) }) {
			name = fmt.Sprintf("%s (%s)", d.Name, strings.Join(strings.Fields(cli.Size(d.Size)+" "+d.Model+" "+d.Serial+" "+d.Label), " "))
			break
		}
	}
	return cli.Ask(cmd, "The pools, with all their volumes, and the settings on %s are lost for good.", name)
}

func NewSAN() *cobra.Command {
	add := settingscmd.CreateEntry("create NAME", "add a SAN, on all nodes of the cluster", "san", settings.SanFlags)
	set := settingscmd.SetEntry("change a SAN; open LUNs get new portals and secrets at once", "san", settings.SanFlags)
	add.PostRunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		sans, err := c.Node().SANs(cmd.Context())
		warnOfScan(cmd, sans, err, args[0])
		return nil
	})
	add.PreRunE, set.PostRunE = cli.OnNode(chooseTarget), add.PostRunE
	add.Long = "Without --target it takes the only target of the first portal, or lists the choices."
	remove := cli.Irreversible("The definition of the SAN $1 is deleted, with its CHAP secrets.", settingscmd.DeleteEntry("delete NAME", "delete a SAN that is not in use", "san"))
	add.Aliases, remove.Aliases = []string{"add"}, []string{"remove"}
	table := cli.TableOf((*client.Client).Node, client.Node.SANs, []any{"NAME", "PORTALS", "LUNS"}, func(s *v1.SANStatus) []any {
		var portals []string
		for _, p := range s.Portals {
			portals = append(portals, strings.TrimSuffix(p.Portal+" "+p.State+": "+p.Reason, ": "))
		}
		return []any{s.Name, strings.Join(portals, ", "), len(s.LUNs)}
	})
	return table.Group("san", "manage iSCSI, NVMe/TCP, Fibre Channel and SAS arrays; ringoctl disk list shows their LUNs", "list the SANs, with the state of their portals", add, set, remove, discoverCommand())
}

// warnOfScan warns of portals that fail and of SANs without a LUN. If name is
// set, it considers only that SAN. These are not errors, because the array may
// be set up later.
func warnOfScan(cmd *cobra.Command, all []v1.SANStatus, err error, name string) {
	if err != nil && !cli.LacksRoute(err) {
		cli.Warn(cmd, []string{"the SANs were not checked: " + err.Error()})
	}
	for _, s := range all {
		if name != "" && name != s.Name {
			continue
		}
		var warnings []string
		for _, p := range s.Portals {
			if p.State == "down" {
				warnings = append(warnings, fmt.Sprintf("SAN %s at %s: %s", s.Name, p.Portal, p.Reason))
			}
		}
		if len(s.LUNs) == 0 && len(warnings) < len(s.Portals) {
			warnings = append(warnings, fmt.Sprintf("SAN %s shows this node no LUN; map one to its initiator name on the array", s.Name))
		}
		cli.Warn(cmd, warnings)
	}
}
