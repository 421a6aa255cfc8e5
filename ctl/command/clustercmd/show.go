package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/command/vmcmd"
	"ringo/frontend/facts"
	"ringo/hv/cpuid"
)

func showCluster(cmd *cobra.Command, c *client.Client, _ []string) error {
	x, err := c.Cluster().Get(cmd.Context())
	if err != nil {
		return err
	}
	if cli.Structured(cmd) {
		return cli.Show(cmd, x, nil)
	}
	return WriteCluster(cmd.OutOrStdout(), &x)
}

// Nodes is the table of the cluster's members. For a standalone node it has one
// row.
var Nodes = cli.TableOf(func(c *client.Client) *client.Client { return c }, members,
	[]any{"NODE", "STATE", "CPUS", "CPU", "FREE", "OF", "REMARK"}, func(m *v1.Member) []any {
		if m.Problem != "" {
			return []any{m.Name, "silent", m.CPUs, "", "", "", memberRemark(m)}
		}
		return []any{m.Name, "up", m.CPUs, fmt.Sprintf("%.0f%%", m.Load.CPU), cli.Size(m.Memory.Free), cli.Size(m.Memory.Total), memberRemark(m)}
	})

func members(c *client.Client, ctx context.Context) ([]v1.Member, error) {
	x, err := c.Cluster().Get(ctx)
	if e, ok := errors.AsType[*v1.Error](err); !ok || e.Status != http.StatusNotFound && e.Status != http.StatusNotImplemented {
		return x.Members, err
	}
	n, err := c.Node().Get(ctx)
	return []v1.Member{{Name: n.Name, CPUs: n.Machine.GuestCPUs, Load: n.Load, Memory: n.Memory, Health: n.Health}}, err
}

// WriteCluster prints a cluster for people.
func WriteCluster(out io.Writer, x *v1.Cluster) error {
	err := cli.WriteTable(out, func(row func(...any)) {
		row(Nodes.Head...)
		for i := range x.Members {
			row(Nodes.Row(&x.Members[i])...)
		}
	})
	if err == nil {
		fmt.Fprintln(out)
		err = cli.WriteTable(out, func(row func(...any)) {
			row("VM", "STATE", "NODE", "PROTECTED", "VCPUS", "MEMORY", "UPTIME", "REMARK")
			for _, v := range x.VMs {
				status := v.CurrentStatus()
				remark := status.Reason
				if len(v.Barred) > 0 {
					remark = strings.TrimPrefix(remark+", until its next start not to "+strings.Join(v.Barred, ", "), ", ")
				}
				if remark == "" && v.FaultTolerance != nil {
					remark = "fault-tolerant: " + facts.FaultTolerance(v.FaultTolerance)
				}
				row(v.Name, status.State, v.Node, cli.YesNo(v.Protected), v.VCPUs, cli.Size(v.Memory), cli.Span(v.Uptime), remark)
			}
		})
	}
	if err == nil {
		err = writeSites(out, x)
	}
	if err == nil {
		WriteProcessors(out, x)
		if x.Failover > 0 {
			fmt.Fprintf(out, "\n%s\n", failoverCapacity(x))
		}
		if x.Suspension != nil {
			fmt.Fprintf(out, "\n%s\n", describeHA(x.Suspension))
		}
		writeRules(out, x)
	}
	if warning := singlePointOfFailure(x.Members); err == nil && warning != "" {
		_, err = fmt.Fprintf(out, "\n%s\n", warning)
	}
	if err == nil {
		err = WriteLinks(out, x.Links, time.Now())
	}
	return err
}

func memberRemark(m *v1.Member) string {
	var all []string
	for _, x := range []struct {
		is   bool
		text string
	}{
		{m.Leads, "leads"}, {m.Votes && !m.Leads, "votes"}, {m.Witness, "witness"}, {m.Away, "in maintenance mode"},
		{m.Problem != "", m.Problem}, {!m.Health.OK && m.Problem == "" && !m.Witness, "unhealthy: see ringoctl node show"},
	} {
		if x.is {
			all = append(all, x.text)
		}
	}
	return strings.Join(all, ", ")
}

// ThirdVote is the advice for a cluster that has only two votes.
const ThirdVote = "Add a third node, a witness (ringoctl witness) or a quorum disk (ringoctl cluster quorum-disk)."

// singlePointOfFailure names a single point of failure: a node whose loss costs the cluster its quorum.
func singlePointOfFailure(members []v1.Member) string {
	var votes []string
	for _, m := range members {
		if m.Votes {
			votes = append(votes, m.Name)
		}
	}
	if len(members) < 2 || len(votes) != 1 {
		return ""
	}
	return fmt.Sprintf("Only %s votes: if it is lost, quorum is lost and all HA VMs are paused. %s", cli.OneLine(votes[0]), ThirdVote)
}

// maxLinks is how many links are all printed. If there are more, only the unhealthy ones are.
const maxLinks = 60

// WriteLinks prints how the nodes of a cluster reach each other.
func WriteLinks(out io.Writer, all []v1.Link, now time.Time) error {
	if len(all) == 0 {
		return nil
	}
	shown, good := all, 0
	if len(all) > maxLinks {
		shown = slices.DeleteFunc(slices.Clone(all), func(l v1.Link) bool { return l.State == v1.LinkUp && l.Loss == 0 })
		good = len(all) - len(shown)
	}
	fmt.Fprintln(out)
	if len(shown) > 0 {
		err := cli.WriteTable(out, func(row func(...any)) {
			row("LINK", "TO", "ADDRESS", "NETWORK", "STATE", "RTT", "JITTER", "LOSS", "FOR")
			for i := range shown {
				l := &shown[i]
				trip, jitter, loss := "", "", ""
				if l.State == v1.LinkUp {
					trip, jitter, loss = fmt.Sprintf("%.1f ms", l.RoundTrip), fmt.Sprintf("%.1f ms", l.Jitter), fmt.Sprintf("%.0f%%", l.Loss)
				}
				row(l.Node, l.Peer, l.Address, l.Network, l.State, trip, jitter, loss, cli.Span(now.Sub(l.Since).Seconds()))
			}
		})
		if err != nil {
			return err
		}
	}
	if good > 0 {
		_, err := fmt.Fprintf(out, "%d links are up and lose nothing; -o json lists them\n", good)
		return err
	}
	return nil
}

// writeSites prints the sites of a cluster, if it has any.
func writeSites(out io.Writer, x *v1.Cluster) error {
	members, votes := map[string][]string{}, map[string]int{}
	for _, m := range x.Members {
		members[m.Site] = append(members[m.Site], m.Name)
		if m.Votes {
			votes[m.Site]++
		}
	}
	if len(members[""]) == len(x.Members) {
		return nil
	}
	fmt.Fprintln(out)
	return cli.WriteTable(out, func(row func(...any)) {
		row("SITE", "PREFERRED", "VOTES", "NODES")
		for _, site := range slices.Sorted(maps.Keys(members)) {
			row(cmp.Or(site, "(none)"), cli.YesNo(site != "" && site == x.PreferredSite), votes[site], strings.Join(members[site], ", "))
		}
	})
}

// writeRules names the HA VMs that are bound to nodes or to each other, and says whether the cluster balances them.
func writeRules(out io.Writer, x *v1.Cluster) {
	var lines []string
	for _, v := range x.VMs {
		if p := v.Protection; p != nil && (p.Nodes != "" || p.Together != "") {
			lines = append(lines, cli.OneLine(v.Name+": "+strings.Join(vmcmd.ProtectWords(*p), " ")))
		}
	}
	if x.AutoBalance {
		lines = append(lines, balancing[true])
	}
	if len(lines) > 0 {
		fmt.Fprintf(out, "\n%s\n", strings.Join(lines, "\n"))
	}
}

// WriteProcessors prints the cluster's CPU baseline, and which nodes lack features that others
// have.
func WriteProcessors(out io.Writer, x *v1.Cluster) {
	if p := x.Processor; p != nil {
		fmt.Fprintf(out, "\nVMs of the cluster see: %s\n", cli.OneLine(DescribeProcessor(p)))
	} else if silent := silentNodes(x.Members); len(silent) > 0 {
		fmt.Fprintf(out, "\n%s\n", tooOld(silent))
	}
	for i := range x.Members {
		if m := &x.Members[i]; len(m.Lacks) > 0 {
			fmt.Fprintf(out, "The processor of %s lacks what all others have: %s\n", m.Name, words(m.Lacks))
		}
	}
}

// WriteArrival prints how a new member's CPU affects the cluster's baseline.
func WriteArrival(out io.Writer, x *v1.Cluster) {
	if silent := silentNodes(x.Members); len(silent) > 0 {
		fmt.Fprintln(out, tooOld(silent))
	}
	for i := range x.Members {
		if m := &x.Members[i]; m.Name == x.Self && len(m.Lacks) > 0 {
			fmt.Fprintf(out, "Its processor lacks what the others have: %s. VMs of the cluster do not see that any more from their next start on.\n", words(m.Lacks))
		}
	}
	var stay []string
	for i := range x.VMs {
		if v := &x.VMs[i]; slices.Contains(v.Barred, x.Self) {
			stay = append(stay, v.Name)
		}
	}
	if len(stay) > 0 {
		fmt.Fprintf(out, "These run on with what they have seen, and cannot go to %s before they are stopped and started: %s\n", x.Self, words(stay))
	}
}

func words(list []string) string { return cli.OneLine(strings.Join(list, ", ")) }

// silentNodes returns the nodes that have not reported their CPU features.
func silentNodes(members []v1.Member) (names []string) {
	for i := range members {
		if m := &members[i]; m.Processor == nil && !m.Witness {
			names = append(names, m.Name)
		}
	}
	return names
}

func tooOld(nodes []string) string {
	return "VMs of the cluster see the processor of their node, and can only go where it is the same, until these nodes are updated and say what theirs have: " + words(nodes)
}

// DescribeProcessor names the highest level that a CPU supports, and its further features.
func DescribeProcessor(p *v1.Processor) string {
	text, rest := fmt.Sprintf("%s, %d address bits", p.Vendor, p.AddressBits), p.Features
	for _, name := range []string{"x86-64-v3", "x86-64-v2"} {
		level, _ := cpuid.Level(name)
		has := func(f string) bool { return slices.Contains(p.Features, f) }
		if !slices.ContainsFunc(level.Features, func(f string) bool { return !has(f) }) {
			text += ", " + name
			rest = slices.DeleteFunc(slices.Clone(rest), func(f string) bool { return slices.Contains(level.Features, f) })
			break
		}
	}
	if len(rest) > 0 {
		text += ", " + strings.Join(rest, " ")
	}
	return text
}
