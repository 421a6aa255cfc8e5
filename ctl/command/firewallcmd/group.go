package firewallcmd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

var groups = func() *cli.Table[v1.FirewallGroupStatus] {
	t := cli.TableOf((*client.Client).Firewall, func(f client.Firewall, ctx context.Context) ([]v1.FirewallGroupStatus, error) {
		x, err := f.Get(ctx)
		return x.Groups, err
	}, []any{"NAME", "TAGS", "IN", "OUT", "LOG", "VMS", "PRIORITY"}, func(g *v1.FirewallGroupStatus) []any {
		return []any{g.Name, strings.Join(g.Tags, ", "), count(g.In), count(g.Out), cli.YesNo(g.Log), len(g.VMs), g.Priority}
	})
	t.Notes = func(cmd *cobra.Command, g *v1.FirewallGroupStatus) {
		for _, w := range g.Warnings {
			cli.Warn(cmd, []string{g.Name + ": " + w})
		}
	}
	return t
}()

func count(rules []v1.FirewallRule) string {
	switch len(rules) {
	case 0:
		return "no rules"
	case 1:
		return "1 rule"
	}
	return fmt.Sprint(len(rules), " rules")
}

// New returns ringoctl firewall.
func New() *cobra.Command {
	return cli.Complete(cli.Group("firewall", "filter the connections of VMs, by groups of rules",
		groups.List("list", "list the firewall groups"),
		&cobra.Command{Use: "show NAME", Short: "show a group with its rules, their hits, and its VMs", Args: cli.Exactly(1), RunE: show},
		createCommand(), setCommand(),
		cli.DeleteOf((*client.Client).Firewall, client.Firewall.DeleteGroup, "delete a group that no NIC names", "The VMs with a tag of the group $1 lose its rules."),
		addRuleCommand("allow"), addRuleCommand("deny"), removeRuleCommand(), testCommand(), addressSetCommands(),
	), cli.Names{"NAME": groups.Names, "create NAME": cli.Fixed()})
}

func show(cmd *cobra.Command, args []string) error {
	g, err := groups.Find(cmd, args, args[0])
	if err != nil {
		return err
	}
	defer groups.Notes(cmd, g)
	err = cli.Show(cmd, g, func(row func(...any)) {
		row("name", g.Name)
		row("tags", strings.Join(g.Tags, ", "))
		if g.Priority != 0 {
			row("priority", g.Priority)
		}
		row("log", cli.YesNo(g.Log))
		row("vms", strings.Join(g.VMs, ", "))
	})
	if err != nil || cli.Structured(cmd) {
		return err
	}
	fmt.Fprintln(cmd.OutOrStdout())
	return cli.WriteTable(cmd.OutOrStdout(), func(row func(...any)) {
		row("DIRECTION", "RULE", "ACTION", "SERVICES", "PEERS", "HITS", "COMMENT")
		ruleRows(row, v1.FirewallIn, g.In, g.InHits)
		ruleRows(row, v1.FirewallOut, g.Out, g.OutHits)
	})
}

func ruleRows(row func(...any), direction string, rules []v1.FirewallRule, hits []uint64) {
	for i, r := range rules {
		action, peers, n := "allow", append(r.From, r.To...), uint64(0)
		if len(r.Allow) == 0 {
			action = "deny"
		}
		if len(peers) == 0 {
			peers = []string{"any"}
		}
		if i < len(hits) {
			n = hits[i]
		}
		row(direction, i+1, action, strings.Join(append(r.Allow, r.Deny...), ","), strings.Join(peers, ","), n, r.Comment)
	}
	if len(rules) > 0 {
		row(direction, "", "deny", "any", "any", "", "unless a later group of the NIC allows it")
	} else {
		row(direction, "", "allow", "any", "any", "", "unless another group of the NIC has rules")
	}
}

func groupFlags(cmd *cobra.Command, g *v1.FirewallGroup) {
	cmd.Flags().StringSliceVar(&g.Tags, "tag", nil, "the group applies to all NICs of the VMs with this tag")
	cmd.Flags().BoolVar(&g.Log, "log", false, "log some of the dropped packets")
	cmd.Flags().IntVar(&g.Priority, "priority", 0, "of a NIC's groups, those with a higher priority come first; 0 to 1000")
}

func createCommand() *cobra.Command {
	var g v1.FirewallGroup
	cmd := &cobra.Command{Use: "create NAME", Short: "add a group without rules, on all nodes of the cluster", Args: cli.Exactly(1),
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			g.Name = args[0]
			return byFlags(cli.Applied(cmd)(c.Firewall().CreateGroup(cmd.Context(), g)))
		})}
	groupFlags(cmd, &g)
	return cmd
}

func setCommand() *cobra.Command {
	var given v1.FirewallGroup
	cmd := &cobra.Command{Use: "set NAME", Short: "change a group's tags, priority or logging", Args: cli.Exactly(1),
		Long: "Changes what the flags say. In a cluster, a group that only this node defines becomes one of all nodes.",
		RunE: func(cmd *cobra.Command, args []string) error {
			return change(cmd, args, func(g *v1.FirewallGroup) error {
				if cmd.Flags().Changed("tag") {
					g.Tags = given.Tags
				}
				if cmd.Flags().Changed("log") {
					g.Log = given.Log
				}
				if cmd.Flags().Changed("priority") {
					g.Priority = given.Priority
				}
				return nil
			})
		}}
	groupFlags(cmd, &given)
	return cmd
}

// change applies edit to the group that the first argument names. It fails if
// somebody else changes the group meanwhile.
func change(cmd *cobra.Command, args []string, edit func(*v1.FirewallGroup) error) error {
	return cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		all, err := c.Firewall().Local(cmd.Context())
		if err != nil {
			return err
		}
		for _, g := range all.Groups {
			if g.Name != args[0] {
				continue
			}
			if err := edit(&g.FirewallGroup); err != nil {
				return err
			}
			return byFlags(cli.Applied(cmd)(c.Firewall().ChangeGroup(cmd.Context(), g.Name, g.Version, g.FirewallGroup)))
		}
		return &v1.Error{Status: http.StatusNotFound, Found: fmt.Sprintf("there is no firewall group %q", args[0]), Do: "ringoctl firewall create adds one"}
	})(cmd, args)
}

var fieldsAsFlags = []struct {
	field *regexp.Regexp
	flag  string
}{
	{regexp.MustCompile(`(?m)^(in|out)\[\d+\]\.(allow|deny)(\[\d+\])?:`), "--$1:"},
	{regexp.MustCompile(`(?m)^(in|out)\[\d+\]\.(from|to|comment)(\[\d+\])?:`), "--$2:"},
	{regexp.MustCompile(`(?m)^tags(\[\d+\])?:`), "--tag:"},
	{regexp.MustCompile(`(?m)^priority:`), "--priority:"},
}

// byFlags rewrites a node's validation error so that it names flags instead of
// API fields.
func byFlags(err error) error {
	e, ok := errors.AsType[*v1.Error](err)
	if !ok || e.Status != http.StatusUnprocessableEntity {
		return err
	}
	found := e.Found
	for _, x := range fieldsAsFlags {
		found = x.field.ReplaceAllString(found, x.flag)
	}
	return &v1.Error{Status: e.Status, Code: e.Code, Found: found, Do: e.Do}
}
