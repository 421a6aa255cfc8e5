package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/internal/limits"
)

func (r *remote) clusterCommands() *cobra.Command {
	create := &cobra.Command{
		Use: "create [NAME]", Args: atMost(0, 1), Short: "create a cluster with this node as its only member; others join it with ringoctl node join",
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
			name := "ringo"
			if len(args) > 0 {
				name = args[0]
			}
			if err := c.Cluster().Create(cmd.Context(), name); err != nil {
				return err
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s: created; join the other nodes with: ringoctl --node OTHER node join ADDRESS\n", name)
			return err
		}),
	}
	remove := &cobra.Command{
		Use: "remove NODE", Args: exactly(1), ValidArgsFunction: r.memberNames(), Short: "remove a dead node; a live one leaves by ringoctl node leave",
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
			if err := c.Cluster().Remove(cmd.Context(), args[0]); err != nil {
				return err
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s: is no member any more\n", args[0])
			return err
		}),
	}
	update := &cobra.Command{
		Use: "update FILE", Args: exactly(1), Short: "rolling update: install an image of Ringo on one node after the other, each drained first",
		Long: "Install an image of Ringo on all nodes, one at a time. Each moves its VMs to others and\n" +
			"restarts, and must run well for a minute before the next one follows.",
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
			image, err := readFile(cmd.Context(), args[0], limits.ImageFile)
			if err != nil {
				return err
			}
			pack, err := readDrivers(cmd)
			if err != nil {
				return err
			}
			return adviseOnImage(c.UpdateCluster(cmd.Context(), append(image, pack...), func(format string, a ...any) {
				fmt.Fprintln(cmd.OutOrStdout(), oneLine(fmt.Sprintf(format, a...)))
			}))
		}),
	}
	return group("cluster", "manage the failover cluster", create, r.clusterExportCommand(), r.clusterApplyCommand(),
		&cobra.Command{Use: "show", Args: exactly(0), Short: "show the nodes of the cluster, the VMs of all of them, and the links between them", RunE: r.on(r.showCluster)}, r.balanceCommand(), r.preferSiteCommand(), r.clusterSetCommand(), r.clusterShutdownCommand(), remove, addDriversFlag(update),
		&cobra.Command{
			Use: "quorum-disk LUN", Aliases: []string{"tiebreak"}, Args: exactly(1),
			Short: "give a cluster of two nodes a quorum disk, such as array/2, so that either node can be lost",
			Long: "Give a cluster of two nodes a quorum disk, such as array/2, so that either node can be lost.\n" +
				"Both must reach the LUN by this name. It holds zeros, and nobody else uses it; a megabyte is enough.",
			RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
				if err := c.Cluster().SetQuorumDisk(cmd.Context(), args[0]); err != nil {
					return err
				}
				_, err := fmt.Fprintln(cmd.OutOrStdout(), "each node goes on without the other from now on")
				return err
			}),
		})
}

func (r *remote) showCluster(cmd *cobra.Command, c *client.Client, _ []string) error {
	x, err := c.Cluster().Get(cmd.Context())
	if err != nil {
		return err
	}
	if r.output != "table" {
		return r.show(cmd, x, nil)
	}
	return writeCluster(cmd.OutOrStdout(), &x)
}

// writeCluster prints a cluster for people.
func writeCluster(out io.Writer, x *v1.Cluster) error {
	err := writeTable(out, func(row func(...any)) {
		row("NODE", "STATE", "CPUS", "CPU", "FREE", "OF", "REMARK")
		for i := range x.Members {
			m := &x.Members[i]
			state, load := "up", fmt.Sprintf("%.0f%%", m.Load.CPU)
			if m.Problem != "" {
				state, load = "silent", ""
			}
			row(m.Name, state, m.CPUs, load, human(m.Memory.Free), human(m.Memory.Total), memberRemark(m))
		}
	})
	if err == nil {
		fmt.Fprintln(out)
		err = writeTable(out, func(row func(...any)) {
			row("VM", "STATE", "NODE", "PROTECTED", "VCPUS", "MEMORY", "UPTIME", "REMARK")
			for _, v := range x.VMs {
				remark := cmp.Or(v.Reason, v.Waiting)
				if len(v.Barred) > 0 {
					remark = strings.TrimPrefix(remark+", until its next start not to "+strings.Join(v.Barred, ", "), ", ")
				}
				row(v.Name, v.State, v.Node, yesNo(v.Protected), v.VCPUs, size(v.Memory), span(v.Uptime), remark)
			}
		})
	}
	if err == nil {
		err = writeSites(out, x)
	}
	if err == nil {
		writeProcessors(out, x)
		if x.Failover > 0 {
			fmt.Fprintf(out, "\n%s\n", failoverCapacity(x))
		}
		writeRules(out, x)
	}
	if warning := fragile(x.Members); err == nil && warning != "" {
		_, err = fmt.Fprintf(out, "\n%s\n", warning)
	}
	if err == nil {
		err = writeLinks(out, x.Links, time.Now())
	}
	return err
}

func memberRemark(m *v1.Member) string {
	var all []string
	for _, x := range []struct {
		is   bool
		text string
	}{
		{m.Leads, "leads"}, {m.Votes && !m.Leads, "votes"}, {m.Witness, "only votes"}, {m.Away, "in maintenance mode"},
		{m.Problem != "", m.Problem}, {!m.Health.OK && m.Problem == "" && !m.Witness, "unhealthy: see ringoctl node show"},
	} {
		if x.is {
			all = append(all, x.text)
		}
	}
	return strings.Join(all, ", ")
}

// fragile names a single point of failure: a node whose loss costs the cluster its quorum.
func fragile(members []v1.Member) string {
	var votes []string
	for _, m := range members {
		if m.Votes {
			votes = append(votes, m.Name)
		}
	}
	if len(members) < 2 || len(votes) != 1 {
		return ""
	}
	return fmt.Sprintf("Only %s votes: if it is lost, quorum is lost and all HA VMs are paused. Add a third node, or a quorum disk: ringoctl cluster quorum-disk.", oneLine(votes[0]))
}

func (r *remote) memberNames() cobra.CompletionFunc {
	return r.complete(func() ([]string, error) {
		c, err := r.connect()
		if err != nil {
			return nil, err
		}
		defer c.Close()
		x, err := c.Cluster().Get(context.Background())
		var names []string
		for _, m := range x.Members {
			names = append(names, m.Name)
		}
		return names, err
	})
}

// memberCommands join a node to a cluster, control its maintenance mode, and remove it.
func (r *remote) memberCommands() []*cobra.Command {
	var d v1.Drain
	drain := &cobra.Command{
		Use: "drain", Args: exactly(0), Short: "enter maintenance mode: migrate the node's HA VMs away, and place none on it until node resume",
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			task, err := c.Cluster().Drain(cmd.Context(), d)
			if err != nil {
				return err
			}
			if err := followResult(cmd, c, &task); err != nil {
				return err
			}
			said := "the node has no VMs of the cluster, and gets none until: ringoctl node resume"
			if d.Check {
				said = "all VMs of the cluster can migrate to other nodes"
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), said)
			return err
		}),
	}
	var l v1.LeaveCluster
	leave := &cobra.Command{
		Use: "leave", Args: exactly(0), Short: "leave the cluster; the node must have no HA VMs",
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			if err := c.Cluster().Leave(cmd.Context(), l); err != nil {
				return err
			}
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "the node is in no cluster any more")
			return err
		}),
	}
	leave.Flags().BoolVar(&l.Force, "force", false, "leave even if the cluster does not answer")
	drain.Flags().BoolVar(&d.Check, "check", false, "only run the precheck of each migration")
	drain.Flags().BoolVar(&d.Force, "force", false, "let --check pass although a disk of the node has the only current copy of a volume")
	return []*cobra.Command{
		drain,
		{
			Use: "resume", Args: exactly(0), Short: "leave maintenance mode",
			RunE: r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
				if err := c.Cluster().Resume(cmd.Context()); err != nil {
					return err
				}
				_, err := fmt.Fprintln(cmd.OutOrStdout(), "the node takes HA VMs again")
				return err
			}),
		},
		{
			Use: "join MEMBER", Args: exactly(1), Short: "join the node to another node's cluster",
			Long: "Join the node to another node's cluster. MEMBER is any node of the cluster: a name of\n" +
				"ringoctl context list, or an address at which this node reaches it.",
			RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
				to := args[0]
				if address, err := r.addressOf(to); err == nil {
					to = address
				}
				if err := c.Cluster().Join(cmd.Context(), to); err != nil {
					return err
				}
				x, err := c.Cluster().Get(cmd.Context())
				if err != nil {
					return err
				}
				out := cmd.OutOrStdout()
				fmt.Fprintf(out, "%s: has joined the cluster %s\n", x.Self, x.Name)
				writeArrival(out, &x)
				if len(x.Members) == 2 {
					fmt.Fprintln(out, "With two nodes only one of them votes: if that one is lost, quorum is lost and the HA VMs on the other one are paused too. Add a third node, or a quorum disk: ringoctl cluster quorum-disk.")
				}
				return nil
			}),
		},
		leave,
	}
}
