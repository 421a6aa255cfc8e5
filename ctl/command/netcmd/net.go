package netcmd

import (
	"cmp"
	"fmt"
	"net/http"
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

func New() *cobra.Command {
	return cli.Complete(cli.Group("net", "create, change, list and show the networks",
		warnOfVLANs(warnOfTargets(settingscmd.CreateEntry("create NAME", "add a network, on all nodes of the cluster", "networks", settings.NetworkFlags))),
		warnOfVLANs(setCommand()),
		cli.Irreversible("The network $1 is deleted, with the addresses that nodes have on it.", settingscmd.DeleteEntry("delete NAME", "delete a network that no VM uses", "networks")),
		&cobra.Command{Use: "list", Short: "list the networks of the whole cluster and their ports; with --on, those of one node", Args: cli.Exactly(0), RunE: cli.OnNode(listNetworks)},
		renameCommand(),
		pingCommand(),
		captureCommand(),
		&cobra.Command{Use: "show NAME", Short: "show a network with its bond and the state of each uplink", Args: cli.Exactly(1), RunE: cli.OnNode(showNetwork)}),
		cli.Names{"NAME": cli.Networks, "create NAME": cli.Fixed(), "HOST": cli.Fixed(), "NEW": cli.Fixed()})
}

func listNetworks(cmd *cobra.Command, c *client.Client, _ []string) error {
	all, err := c.Node().ClusterNetworks(cmd.Context())
	if err != nil {
		return err
	}
	inCluster := slices.ContainsFunc(all, func(n v1.Network) bool { return n.Node != "" })
	return cli.Show(cmd, all, func(write func(...any)) {
		row := func(node string, cells ...any) {
			if inCluster {
				cells = append(cells, node)
			}
			write(cells...)
		}
		row("NODE", "NETWORK", "PORT", "LINK", "SENT", "RECEIVED", "DROPPED", "ON", "VLAN", "MTU", "ROLES")
		for _, n := range all {
			node := n.Node
			if n.Cluster {
				node = "(all)"
			}
			row(node, n.Name, "uplinks: "+strings.Join(n.Uplinks, ", "), "", n.Outside.Sent, n.Outside.Received, n.Outside.Dropped,
				n.On, facts.VLANOf(&n), n.MTU, strings.Join(n.Roles, ","))
			for _, p := range n.Ports {
				row(p.Node, n.Name, p.Name, cli.UpDown(p.Up), p.Traffic.Sent, p.Traffic.Received, p.Traffic.Dropped, "", "", "", "")
			}
		}
	})
}

// showNetwork shows the first network of a name. That is the connected node's, if it has one.
func showNetwork(cmd *cobra.Command, c *client.Client, args []string) error {
	all, err := c.Node().ClusterNetworks(cmd.Context())
	if err != nil {
		return err
	}
	for _, n := range all {
		if n.Name == args[0] {
			return cli.Show(cmd, n, func(row func(...any)) { cli.FactRows(row).Network(&n) })
		}
	}
	return &v1.Error{Status: http.StatusNotFound, Found: fmt.Sprintf("there is no network %q", args[0]), Do: "ringoctl net list shows them"}
}

func NewNIC() *cobra.Command {
	table := cli.TableOf((*client.Client).Node, client.Node.NICs,
		[]any{"NAME", "ADDRESS", "LINK", "DRIVER", "NETWORK", "SPEED"}, func(n *v1.NIC) []any {
			speed := ""
			if n.Speed > 0 {
				speed = fmt.Sprint(n.Speed, " Mbit/s")
			}
			return []any{n.Name, n.MAC, cli.UpDown(n.Up), n.Driver, n.Network, speed}
		})
	return table.Group("nic", "list the host's NICs and their neighbours", "list the machine's NICs", neighbours())
}

func neighbours() *cobra.Command {
	return &cobra.Command{Use: "neighbours", Short: "list the switches and ports that the cables lead to", Args: cli.Exactly(0),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			all, err := c.Node().NICs(cmd.Context())
			if err != nil {
				return err
			}
			return cli.Show(cmd, all, func(row func(...any)) {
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
