package vmcmd

import (
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
)

// protectFlags are the priority and the placement rules of an HA VM.
type protectFlags struct {
	v1.Protect
	nodes []string
	set   *pflag.FlagSet
}

func newProtectFlags() *protectFlags {
	p := &protectFlags{set: pflag.NewFlagSet("", pflag.ContinueOnError)}
	p.set.IntVar(&p.Priority, "priority", 0, "VMs with a higher priority restart first after a failover")
	p.set.StringSliceVar(&p.nodes, "nodes", nil, "the nodes on which the VM runs if one is up and has room")
	p.set.BoolVar(&p.Strict, "strict", false, "the VM never runs on a node that is not among --nodes")
	p.set.StringVar(&p.Together, "together", "", "name of a group whose VMs run on one node where possible")
	p.set.StringVar(&p.Site, "site", "", "the site in which the VM runs if a node there has room")
	p.set.StringVar(&p.Apart, "anti-affinity", "", "name of a group whose VMs run on different nodes where possible")
	p.set.StringVar(&p.Apart, "apart", "", "the same as --anti-affinity")
	return p
}

// applyTo changes what the user has given, and reports whether there was any.
func (p *protectFlags) applyTo(x v1.Protect) (_ v1.Protect, given bool) {
	p.set.VisitAll(func(f *pflag.Flag) {
		if !f.Changed {
			return
		}
		given = true
		switch f.Name {
		case "priority":
			x.Priority = p.Priority
		case "nodes":
			x.Nodes = v1.NamesOf(p.nodes...)
			x.Strict = x.Strict && x.Nodes != ""
		case "strict":
			x.Strict = p.Strict
		case "together":
			x.Together = p.Together
		case "site":
			x.Site = p.Site
		default:
			x.Apart = p.Apart
		}
	})
	return x, given
}

// apply turns HA on, or changes the rules of an HA VM.
func (p *protectFlags) apply(cmd *cobra.Command, c *client.Client, name string) error {
	rules, given := p.applyTo(v1.Protect{})
	if now, absent := c.VMs().Protection(cmd.Context(), name); absent == nil && given {
		rules, _ = p.applyTo(now)
		if err := c.VMs().SetProtection(cmd.Context(), name, rules); err != nil {
			return err
		}
		return cli.Say(cmd, "%s: has %s; ringoctl cluster balance moves running VMs by their rules", name, cli.OneLine(strings.Join(ProtectWords(rules), " ")))
	}
	if err := c.VMs().Protect(cmd.Context(), name, client.Any, rules); err != nil {
		return err
	}
	return cli.Say(cmd, "%s: belongs to the cluster, and fails over when its node is lost", name)
}

// ProtectWords returns the flags of vm protect that reproduce p.
func ProtectWords(p v1.Protect) []string {
	words := []string{"--priority", strconv.Itoa(p.Priority)}
	for _, f := range [][2]string{{"--anti-affinity", p.Apart}, {"--site", p.Site}, {"--together", p.Together}, {"--nodes", strings.Join(p.Nodes.List(), ",")}} {
		if f[1] != "" {
			words = append(words, f[:]...)
		}
	}
	if p.Strict {
		words = append(words, "--strict")
	}
	return words
}

// protectCommands turn high availability on and off for a VM.
func protectCommands() []*cobra.Command {
	flags, tolerance := newProtectFlags(), &faultToleranceFlags{}
	protect := &cobra.Command{
		Use: "protect NAME", Args: cli.Exactly(1),
		Short: "turn HA on, also for a running VM: it fails over when its node is lost; or change the rules of an HA VM",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if !tolerance.given(cmd) {
				return flags.apply(cmd, c, args[0])
			}
			v, err := c.VMs().Get(cmd.Context(), args[0])
			if _, rules := flags.applyTo(v1.Protect{}); err == nil && (rules || tolerance.on && !v.Protected) {
				err = flags.apply(cmd, c, args[0])
			}
			if err != nil {
				return err
			}
			return tolerance.apply(cmd, c, &v)
		}),
	}
	protect.Flags().AddFlagSet(flags.set)
	tolerance.addTo(protect)
	unprotect := &cobra.Command{
		Use: "unprotect NAME", Args: cli.Exactly(1), Short: "turn HA off; a VM that is off stays on this node",
		RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if err := c.VMs().Unprotect(cmd.Context(), args[0], client.Any); err != nil {
				return err
			}
			return cli.Say(cmd, "%s: is the node's own, and does not fail over", args[0])
		}),
	}
	return []*cobra.Command{protect, unprotect}
}
