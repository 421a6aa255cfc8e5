package alertcmd

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringo/api/client"
	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

func ruleCommands() *cobra.Command {
	rules := cli.TableOf((*client.Client).Alerts, client.Alerts.Rules, []any{"NAME", "ABOVE", "FOR", "OF", "SEVERITY"}, ruleRow)
	return rules.Group("rule", "raise alerts on load", "list the rules",
		putRuleCommand(&cobra.Command{Use: "create NAME", Aliases: []string{"add"}, Short: "raise an alert when a load exceeds a threshold"}, false),
		putRuleCommand(&cobra.Command{Use: "set NAME", Short: "change a rule"}, true),
		cli.DeleteOf((*client.Client).Alerts, client.Alerts.DeleteRule, "delete a rule", "The rule $1 is deleted."))
}

func ruleRow(r *v1.AlertRule) []any {
	above, window, of := fmt.Sprintf("cpu %g %%", r.CPU), cli.Span(float64(r.For)), "VMs"
	switch {
	case r.Memory != 0:
		above = fmt.Sprintf("memory %g %%", r.Memory)
	case r.Latency != 0:
		above = fmt.Sprintf("latency %g ms", r.Latency)
	case r.Pool != 0:
		above, window, of = fmt.Sprintf("%g %% full", r.Pool), "", "pools"
	}
	if r.Nodes {
		of = "nodes"
	} else if r.Tag != "" {
		of += " with the tag " + r.Tag
	}
	return []any{r.Name, above, window, of, r.Severity}
}

func putRuleCommand(cmd *cobra.Command, exists bool) *cobra.Command {
	var given v1.AlertRule
	var window, latency time.Duration
	f := cmd.Flags()
	f.Float64Var(&given.CPU, "cpu", 0, "percent of a VM's vCPUs, or of a node's CPUs")
	f.Float64Var(&given.Memory, "memory", 0, "with --nodes: percent of a node's memory that its VMs use")
	f.DurationVar(&latency, "latency", 0, "of disk requests, such as 50ms")
	f.Float64Var(&given.Pool, "pool", 0, "percent of a pool's space")
	f.DurationVar(&window, "for", 0, "the time over which the load is averaged, up to 2h (default: 5m)")
	f.BoolVar(&given.Nodes, "nodes", false, "watch the nodes instead of the VMs")
	f.StringVar(&given.Tag, "tag", "", "watch only the VMs with this tag")
	f.StringVar(&given.Severity, "severity", "", "warning or critical (default: warning)")
	cmd.Args = cli.Exactly(1)
	cmd.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		all, err := c.Alerts().Rules(cmd.Context())
		if err != nil {
			return cli.NeedsUpdate(err)
		}
		var r v1.AlertRule
		switch i := slices.IndexFunc(all, func(r v1.AlertRule) bool { return r.Name == args[0] }); {
		case i >= 0 && !exists:
			return ruleError(errcode.Exists, "there is a rule "+args[0]+" already", "change it with ringoctl alert rule set")
		case i < 0 && exists:
			return ruleError(errcode.NotFound, "there is no rule "+args[0], "ringoctl alert rule list shows them")
		case exists:
			r = all[i]
		}
		given.Latency = float64(latency) / float64(time.Millisecond)
		if cmp.Or(given.CPU, given.Memory, given.Latency, given.Pool) != 0 {
			r.CPU = given.CPU
			r.Memory = given.Memory
			r.Latency = given.Latency
			r.Pool = given.Pool
		}
		f.Visit(func(flag *pflag.Flag) {
			switch flag.Name {
			case "for":
				r.For = int(window / time.Second)
			case "nodes":
				r.Nodes = given.Nodes
			case "tag":
				r.Tag = given.Tag
			case "severity":
				r.Severity = given.Severity
			}
		})
		return cli.Applied(cmd)(c.Alerts().PutRule(cmd.Context(), args[0], r))
	})
	return cmd
}

func ruleError(code errcode.Code, found, do string) error {
	return &v1.Error{Status: code.Status(), Code: code, Found: found, Do: do}
}
