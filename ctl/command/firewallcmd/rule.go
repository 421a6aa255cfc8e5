package firewallcmd

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

// directionOf returns the direction that --in or --out selects, and the name of
// the flag that gives the peer for that direction.
func directionOf(cmd *cobra.Command) (direction, peer string, err error) {
	f := cmd.Flags()
	switch {
	case f.Changed("in") == f.Changed("out"):
		return "", "", fmt.Errorf("%w: give either --in or --out", cli.ErrUsage)
	case f.Changed("in") && f.Changed("to"):
		return "", "", fmt.Errorf("%w: --in is to the VM; the other end is --from", cli.ErrUsage)
	case f.Changed("out") && f.Changed("from"):
		return "", "", fmt.Errorf("%w: --out is from the VM; the other end is --to", cli.ErrUsage)
	case f.Changed("in"):
		return v1.FirewallIn, "from", nil
	}
	return v1.FirewallOut, "to", nil
}

func rulesOf(g *v1.FirewallGroup, direction string) *[]v1.FirewallRule {
	if direction == v1.FirewallIn {
		return &g.In
	}
	return &g.Out
}

func addRuleCommand(action string) *cobra.Command {
	var r v1.FirewallRule
	var position int
	cmd := &cobra.Command{Use: action + " NAME", Short: "add a rule to a group, to " + action + " some connections", Args: cli.Exactly(1)}
	f := cmd.Flags()
	f.StringSlice("in", nil, "services of the VM, such as tcp/443, udp/5000-5010, ping or any")
	f.StringSlice("out", nil, "services that the VM connects to")
	f.StringSliceVar(&r.From, "from", nil, "with --in: addresses, subnets, address sets or tag:NAME (default: any)")
	f.StringSliceVar(&r.To, "to", nil, "likewise, with --out")
	f.StringVar(&r.Comment, "comment", "", "is shown with the rule")
	f.IntVar(&position, "position", 0, "the rule's number in its direction, from 1 (default: the last)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		direction, peer, err := directionOf(cmd)
		if err != nil {
			return err
		}
		for _, name := range []string{direction, peer} { // an empty variable in a script must not mean any
			if values, _ := f.GetStringSlice(name); f.Changed(name) && len(values) == 0 {
				return fmt.Errorf("%w: --%s is empty; for no restriction write any", cli.ErrUsage, name)
			}
		}
		r.Deny, _ = f.GetStringSlice(direction)
		if action == "allow" {
			r.Allow, r.Deny = r.Deny, nil
		}
		first := false
		err = change(cmd, args, func(g *v1.FirewallGroup) error {
			rules := rulesOf(g, direction)
			first = len(*rules) == 0
			if !f.Changed("position") {
				position = len(*rules) + 1
			}
			if position < 1 || position > len(*rules)+1 {
				return fmt.Errorf("%w: --position: found %d, expected 1 to %d", cli.ErrUsage, position, len(*rules)+1)
			}
			*rules = slices.Insert(*rules, position-1, r)
			return nil
		})
		if err == nil && first {
			return cli.Say(cmd, "This is the group's first %sbound rule: %[1]sbound connections that no rule allows are dropped from now on.", direction)
		}
		return err
	}
	return cmd
}

func removeRuleCommand() *cobra.Command {
	cmd := &cobra.Command{Use: "remove-rule NAME", Short: "remove a rule from a group", Args: cli.Exactly(1)}
	cmd.Flags().Int("in", 0, "the number of an inbound rule, as firewall show has it")
	cmd.Flags().Int("out", 0, "the number of an outbound rule")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		direction, _, err := directionOf(cmd)
		if err != nil {
			return err
		}
		number, _ := cmd.Flags().GetInt(direction)
		last := false
		err = change(cmd, args, func(g *v1.FirewallGroup) error {
			rules := rulesOf(g, direction)
			if number < 1 || number > len(*rules) {
				return &v1.Error{Status: http.StatusNotFound, Found: fmt.Sprintf("--%s: there is no rule %d; the group has %s in that direction", direction, number, count(*rules))}
			}
			*rules = slices.Delete(*rules, number-1, number)
			last = len(*rules) == 0
			return nil
		})
		if err == nil && last {
			cli.Warn(cmd, []string{"that was the group's last " + direction + "bound rule, so it drops nothing in that direction any more"})
		}
		return err
	}
	return cmd
}

func testCommand() *cobra.Command {
	var p v1.FirewallProbe
	cmd := &cobra.Command{Use: "test VM", Short: "show which rule a new connection would meet; no packet is sent", Args: cli.Exactly(1)}
	f := cmd.Flags()
	f.StringVar(&p.Service, "in", "", "a service of the VM, such as tcp/22 or ping")
	f.StringVar(&p.Service, "out", "", "a service that the VM connects to")
	f.StringVar(&p.Peer, "from", "", "with --in: the IP address of the other end")
	f.StringVar(&p.Peer, "to", "", "likewise, with --out")
	f.IntVar(&p.NIC, "nic", 0, "the number of the VM's NIC")
	cmd.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
		var peer string
		if p.Direction, peer, err = directionOf(cmd); err != nil {
			return err
		}
		if p.Peer == "" {
			return fmt.Errorf("%w: --%s needs --%s, the IP address of the other end", cli.ErrUsage, p.Direction, peer)
		}
		x, err := c.Firewall().Test(cmd.Context(), args[0], p)
		if e, ok := errors.AsType[*v1.Error](err); ok && e.Status == http.StatusUnprocessableEntity {
			return &v1.Error{Status: e.Status, Code: e.Code, Found: strings.NewReplacer("service:", "--"+p.Direction+":", "peer:", "--"+peer+":", "nic:", "--nic:").Replace(e.Found)}
		} else if err != nil {
			return err
		}
		return cli.Show(cmd, x, func(row func(...any)) {
			if x.Allowed {
				row("allowed: " + x.Reason)
			} else {
				row("dropped: " + x.Reason)
			}
		})
	})
	return cmd
}
