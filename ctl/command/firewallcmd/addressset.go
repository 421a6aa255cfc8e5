package firewallcmd

import (
	"context"
	"math"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

func addressSetCommands() *cobra.Command {
	sets := cli.TableOf((*client.Client).Firewall, func(f client.Firewall, ctx context.Context) ([]v1.AddressSetStatus, error) {
		x, err := f.Local(ctx)
		return x.AddressSets, err
	}, []any{"NAME", "ADDRESSES", "GROUPS"}, func(s *v1.AddressSetStatus) []any {
		return []any{s.Name, strings.Join(s.Addresses, ", "), strings.Join(s.Groups, ", ")}
	})
	group := sets.Group("address-set", "name lists of addresses, for rules", "list the address sets",
		&cobra.Command{Use: "create NAME ADDRESS...", Short: "add an address set, on all nodes of the cluster", Args: cli.Between(2, math.MaxInt),
			RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
				return cli.Applied(cmd)(c.Firewall().CreateAddressSet(cmd.Context(), setOf(args)))
			})},
		&cobra.Command{Use: "set NAME ADDRESS...", Short: "replace the addresses of a set", Args: cli.Between(2, math.MaxInt),
			RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
				return cli.Applied(cmd)(c.Firewall().ChangeAddressSet(cmd.Context(), args[0], client.Any, setOf(args)))
			})},
		cli.DeleteOf((*client.Client).Firewall, client.Firewall.DeleteAddressSet, "delete an address set that no rule names", "The address set $1 is deleted."))
	return cli.Complete(group, cli.Names{"ADDRESS": cli.Fixed()})
}

// setOf builds an address set from the arguments: its name, and then addresses
// separated by spaces or commas.
func setOf(args []string) v1.AddressSet {
	return v1.AddressSet{Name: args[0], Addresses: append([]string{}, strings.Fields(strings.ReplaceAll(strings.Join(args[1:], " "), ",", " "))...)}
}
