package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/facts"
)

// listOf makes a command that prints a list of the node's.
func listOf[API, T any](r *remote, api func(*client.Client) API, list func(API, context.Context) ([]T, error), about string, head []any, line func(*T) []any) *cobra.Command {
	return &cobra.Command{Use: "list", Short: about, Args: exactly(0), RunE: r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		all, err := list(api(c), cmd.Context())
		if err != nil {
			return err
		}
		return r.show(cmd, all, func(row func(...any)) {
			row(head...)
			for i := range all {
				row(line(&all[i])...)
			}
		})
	})}
}

func group(use, about string, below ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: use, Short: about}
	c.AddCommand(below...)
	return c
}

func (r *remote) diskCommands() *cobra.Command {
	release := &cobra.Command{
		Use: "release SAN/LUN", Short: "remove the reservation that a dead node or a former cluster has left on a LUN", Args: exactly(1),
		Long: "Removes all persistent reservations from a LUN. Make sure that the VM which had it no longer runs:\n" +
			"only VMs of this node and of its cluster are checked for.\n" +
			"While the node reports an unproven fence of the LUN, this only confirms that the array runs no old write any more.",
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return c.Node().ReleaseLUN(cmd.Context(), args[0])
		}),
	}
	list := listOf(r, (*client.Client).Node, client.Node.Disks, "list the machine's disks with their partitions, and the LUNs of its SANs",
		[]any{"NAME", "SIZE", "DRIVER", "USED BY", "WHAT", "STABLE NAMES"}, func(d *v1.Disk) []any {
			return []any{d.Name, size(d.Size), d.Driver, d.User, strings.Join(strings.Fields(d.Model+" "+d.Serial+" "+d.Label+" "+facts.Paths(d.Paths)), " "), strings.Join(d.Stable, " ")}
		})
	show := list.RunE
	list.RunE = r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
		sans, err := c.Node().SANs(cmd.Context()) // first, since the list does not wait for slow portals
		if err := show(cmd, args); err != nil {
			return err
		}
		warnOfScan(cmd, sans, err, "")
		return nil
	})
	return group("disk", "list and wipe the host's disks, and release LUNs", release, r.wipeCommand(), list)
}

func (r *remote) nicCommands() *cobra.Command {
	return group("nic", "list the host's NICs and their neighbours", listOf(r, (*client.Client).Node, client.Node.NICs, "list the machine's NICs",
		[]any{"NAME", "ADDRESS", "LINK", "DRIVER", "NETWORK"}, func(n *v1.NIC) []any {
			return []any{n.Name, n.MAC, upDown(n.Up), n.Driver, n.Network}
		}), r.neighbours())
}

func (r *remote) neighbours() *cobra.Command {
	return &cobra.Command{Use: "neighbours", Short: "list the switches and ports that the cables lead to", Args: exactly(0),
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			all, err := c.Node().NICs(cmd.Context())
			if err != nil {
				return err
			}
			return r.show(cmd, all, func(row func(...any)) {
				row("NAME", "NEIGHBOUR", "PORT", "VLAN", "WHAT")
				for _, n := range all {
					for _, o := range n.Neighbours {
						vlan := ""
						if o.VLAN != 0 {
							vlan = fmt.Sprint(o.VLAN)
						}
						row(n.Name, cmp.Or(o.Name, o.Chassis), o.Port, vlan, o.About)
					}
				}
			})
		})}
}

func upDown(up bool) string {
	if up {
		return "up"
	}
	return "down"
}

func (r *remote) netCommands() *cobra.Command {
	return group("net", "create, change, list and show the networks",
		r.defineCommand("create NAME", "add a network, on all nodes of the cluster", "networks", networkFlags),
		r.redefineCommand("change a network at once; what cuts the node off is rolled back", "networks", networkFlags),
		r.undefineCommand("delete NAME", "delete a network that no VM uses", "networks"),
		&cobra.Command{Use: "list", Short: "list the networks and their ports", Args: exactly(0),
			RunE: r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
				all, err := c.Node().Networks(cmd.Context())
				if err != nil {
					return err
				}
				return r.show(cmd, all, func(row func(...any)) {
					row("NETWORK", "PORT", "LINK", "SENT", "RECEIVED", "DROPPED")
					for _, n := range all {
						row(n.Name, "uplinks: "+strings.Join(n.Uplinks, ", "), "", n.Outside.Sent, n.Outside.Received, n.Outside.Dropped)
						for _, p := range n.Ports {
							row(n.Name, p.Name, upDown(p.Up), p.Traffic.Sent, p.Traffic.Received, p.Traffic.Dropped)
						}
					}
				})
			})},
		&cobra.Command{Use: "show NAME", Short: "show a network with its bond and the state of each uplink", Args: exactly(1), RunE: r.on(r.showNetwork)})
}

func (r *remote) showNetwork(cmd *cobra.Command, c *client.Client, args []string) error {
	all, err := c.Node().Networks(cmd.Context())
	if err != nil {
		return err
	}
	for _, n := range all {
		if n.Name == args[0] {
			return r.show(cmd, n, func(row func(...any)) { factRows(row).Network(&n) })
		}
	}
	return &v1.Error{Status: http.StatusNotFound, Found: fmt.Sprintf("there is no network %q", args[0]), Do: "ringoctl net list shows them"}
}

func (r *remote) fileCommands() *cobra.Command {
	return group("file", "list the bundle's files", listOf(r, (*client.Client).Node, client.Node.Files, "list the files of the bundle that the node has booted with",
		[]any{"FILE", "SIZE"}, func(f *v1.File) []any { return []any{f.Name, human(f.Size)} }))
}

func (r *remote) taskCommands() *cobra.Command {
	var all bool
	tasks := func(t client.Tasks, ctx context.Context) ([]v1.Task, error) {
		if all {
			return t.History(ctx)
		}
		return t.List(ctx)
	}
	list := listOf(r, (*client.Client).Tasks, tasks, "list the tasks, the newest first",
		[]any{"ID", "WHAT", "USER", "STATE", "DONE", "STARTED"}, func(t *v1.Task) []any {
			done := ""
			if t.Total > 0 {
				done = fmt.Sprintf("%.0f%%", 100*float64(t.Done)/float64(t.Total))
			}
			return []any{t.ID, t.What, t.User, t.State, done, t.Started.Local().Format(time.DateTime)}
		})
	list.Flags().BoolVar(&all, "all", false, "include tasks that ended long ago, or before a restart")
	return group("task", "list and cancel tasks", list,
		&cobra.Command{Use: "cancel ID", Short: "end a task", Args: exactly(1), RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return c.Tasks().Cancel(cmd.Context(), args[0])
		})})
}

func (r *remote) volumeCommands() *cobra.Command {
	change := func(use, about string, n int, f func(*cobra.Command, *client.Client, []string) error) *cobra.Command {
		return &cobra.Command{Use: use, Short: about, Args: exactly(n), ValidArgsFunction: r.volumeNames(), RunE: r.on(f)}
	}
	var format imageFormat
	return group("volume", "create, upload, download and delete volumes",
		listOf(r, (*client.Client).Volumes, client.Volumes.List, "list the volumes", []any{"VOLUME", "SIZE", "TAKES", "IN USE", "USED BY", "COPIES", "KIND"}, func(v *v1.Volume) []any {
			return []any{v.Name, size(v.Size), human(v.Used), yesNo(v.InUse), strings.Join(v.UsedBy.List(), ","), facts.Copies(v), facts.Kind(v)}
		}),
		r.createVolumeCommand(), r.cloneVolumeCommand(),
		change("show POOL/NAME", "show a volume with its copies, snapshots and linked clones", 1, r.showVolume),
		change("copies POOL/NAME N", "set how many copies a volume of a cluster pool has", 2, setCopies),
		addYesFlag(change("template POOL/NAME", "make a volume of a cluster pool a template for linked clones, for good", 1, makeTemplate)),
		change("salvage FROM TO", "make a new volume from a stale copy, when the current copies are lost", 2, salvage),
		addYesFlag(change("resize POOL/NAME SIZE", "change a volume's size; before a shrink it is copied to the trash", 2, resizeVolume)),
		addYesFlag(change("delete POOL/NAME", "delete a volume, which goes to the trash", 1, deleteVolume)),
		r.trashCommand(), r.restoreCommand(),
		format.flag(change("import POOL/NAME FILE", "import a raw or qcow2 image from the node's bundle as a volume", 2, func(cmd *cobra.Command, c *client.Client, args []string) error {
			t, err := c.Volumes().Import(cmd.Context(), v1.Import{Volume: args[0], File: args[1], Format: format.asked()})
			if err != nil {
				return err
			}
			p := newProgress(cmd.ErrOrStderr(), args[0])
			defer p.end()
			return c.Wait(cmd.Context(), t.ID, p.show)
		})),
		r.uploadCommand(),
		change("download POOL/NAME FILE", "write a volume's content into a file on this PC", 2, download),
	)
}

func resizeVolume(cmd *cobra.Command, c *client.Client, args []string) error {
	n, err := bundle.ParseSize(args[1])
	if err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	v, err := c.Volumes().Get(cmd.Context(), args[0])
	if err == nil && n < v.Size {
		err = confirmLoss(cmd, c, &v, fmt.Sprintf("All behind its first %s will be cut off.", size(n)), shrinkCaveat)
	}
	if err != nil {
		return err
	}
	return c.Volumes().Resize(cmd.Context(), args[0], v.Version, n)
}

func deleteVolume(cmd *cobra.Command, c *client.Client, args []string) error {
	v, err := c.Volumes().Get(cmd.Context(), args[0])
	if err == nil && !v.InUse { // the node refuses one that is
		err = confirmLoss(cmd, c, &v, "It will be deleted.", "")
	}
	if err != nil {
		return err
	}
	return c.Volumes().Delete(cmd.Context(), args[0], v.Version)
}

// download writes a volume to a file, and leaves no partial file behind.
func download(cmd *cobra.Command, c *client.Client, args []string) (err error) {
	f, err := os.OpenFile(args[1], os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() {
		if closed := f.Close(); err == nil {
			err = closed
		}
		if err != nil {
			os.Remove(args[1])
		}
	}()
	p := newProgress(cmd.ErrOrStderr(), args[0])
	defer p.end()
	return c.DownloadFile(cmd.Context(), args[0], f, p.show)
}
