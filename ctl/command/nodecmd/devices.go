package nodecmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/frontend/facts"
)

func NewPCI() *cobra.Command {
	var e v1.PCIEntry
	var vfs int
	set := &cobra.Command{
		Use: "set DEVICE", Args: cli.Exactly(1), Short: "name a device in node.pci, which takes it from Ringo's driver, or give it virtual functions",
		Long: "DEVICE is an address of pci list, or a name that the device has already.",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if cmd.Flags().Changed("vfs") {
				e.VFs = &vfs
			}
			err := c.Node().SetPCI(cmd.Context(), args[0], e)
			if err == nil && e.VFs != nil {
				fmt.Fprintf(cmd.ErrOrStderr(), "%s has %d virtual functions from the node's next start on\n", args[0], vfs)
			}
			return err
		}),
	}
	set.Flags().StringVar(&e.Name, "name", "", "what VMs call it")
	set.Flags().StringVar(&e.Use, "use", "", "vm (the default), driver-vm, none, or node (the default with --vfs)")
	set.Flags().IntVar(&vfs, "vfs", 0, "its number of virtual functions (SR-IOV), from the node's next start on")
	unset := &cobra.Command{
		Use: "unset DEVICE", Args: cli.Exactly(1), Short: "remove a device from node.pci; its driver gets it at the node's next start",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return c.Node().UnsetPCI(cmd.Context(), args[0])
		}),
	}
	table := cli.TableOf((*client.Client).Node, client.Node.PCI,
		anys(facts.PCIHead), func(d *v1.PCIDevice) []any { return anys(facts.PCIRow(d)) })
	return cli.Complete(table.Group("pci", "list the host's PCI devices, and reserve them for VMs", "list the machine's PCI devices, their owners, and why VMs cannot have them", set, unset), cli.Names{"DEVICE": table.Names})
}

func anys(texts []string) (all []any) {
	for _, s := range texts {
		all = append(all, s)
	}
	return all
}

func NewDriver() *cobra.Command {
	restart := &cobra.Command{
		Use: "restart NAME", Args: cli.Exactly(1), Short: "destroy a driver VM as a crash would, and start a new one",
		Long: "Destroys a driver VM, resets its card and starts a new one. Its links are down meanwhile, and its disks wait.",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return c.Node().RestartDriverVM(cmd.Context(), args[0])
		}),
	}
	table := cli.TableOf((*client.Client).Node, client.Node.DriverVMs,
		[]any{"NAME", "STATE", "DRIVER", "DEVICES", "FAILURES", "LAST FAILURE"}, func(v *v1.DriverVM) []any {
			state := "starting"
			if v.Ready {
				state = "ready"
			}
			return []any{v.Name, state, strings.Join(slices.Compact(slices.Clone(v.Drivers)), " "), strings.Join(v.Devices, " "), v.Failures, v.LastFailure}
		})
	return table.Group("driver", "list and restart driver VMs", "list the driver VMs", restart)
}
