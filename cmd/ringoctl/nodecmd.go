package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/frontend/facts"
)

func (r *remote) nodeCommands() *cobra.Command {
	all := &cobra.Command{Use: "node", Short: "adopt, install, show, drain, update, restart or power off a node"}
	level := ""
	log := &cobra.Command{Use: "log", Short: "print the node's log", Args: exactly(0)}
	log.Flags().StringVar(&level, "level", "info", "least important level: debug, info, warn or error")
	_ = log.RegisterFlagCompletionFunc("level", cobra.FixedCompletions([]string{"debug", "info", "warn", "error"}, cobra.ShellCompDirectiveNoFileComp))
	log.RunE = r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		entries, err := c.Node().Log(cmd.Context(), level)
		if err != nil {
			return err
		}
		if r.output != "table" {
			return r.show(cmd, entries, nil)
		}
		for i := range entries {
			printEntry(cmd.OutOrStdout(), &entries[i])
		}
		return nil
	})
	all.AddCommand(log, r.reportCommand(), &cobra.Command{Use: "show", Short: "show the node, its machine and its health", Args: exactly(0), RunE: r.on(r.showNode)})
	all.AddCommand(addDriversFlag(&cobra.Command{
		Use: "update FILE", Short: "install an image of Ringo on the node's boot disk", Args: exactly(1),
		Long: "Install an image of Ringo in the boot disk's other slot.\n" +
			"The next boot tries it. If it is healthy for a minute it is kept; otherwise the boot\n" +
			"after that uses the old image again.",
		RunE: r.on(func(cmd *cobra.Command, c *client.Client, args []string) error {
			f, err := openImage(args[0])
			if err != nil {
				return err
			}
			defer f.Close()
			i, err := f.Stat()
			if err != nil {
				return err
			}
			pack, err := readDrivers(cmd)
			if err != nil {
				return err
			}
			if err := c.Node().Update(cmd.Context(), io.MultiReader(f, bytes.NewReader(pack)), i.Size()+int64(len(pack))); err != nil {
				return adviseOnImage(err)
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), "the new image is started by: ringoctl node restart")
			return err
		}),
	}))
	all.AddCommand(r.adoptCommand(), r.installCommand())
	all.AddCommand(r.memberCommands()...)
	for _, a := range []struct {
		word, about  string
		start, force func(client.Node, context.Context, string) (v1.Task, error)
	}{
		{"poweroff", "turn the machine off, after its guests have shut down", client.Node.PowerOff, client.Node.ForcePowerOff},
		{"restart", "restart the machine, after its guests have shut down", client.Node.Restart, client.Node.ForceRestart},
	} {
		force := false
		down := &cobra.Command{Use: a.word, Short: a.about, Args: exactly(0), RunE: r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			n, err := c.Node().Get(cmd.Context())
			if err != nil {
				return err
			}
			start := a.start
			if force {
				start = a.force
			}
			t, err := start(c.Node(), cmd.Context(), n.Version)
			if err != nil {
				return err
			}
			if r.output != "table" {
				return r.show(cmd, t, nil)
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: the guests are asked to shut down; ringoctl task cancel %s keeps the node on\n", n.Name, t.ID)
			return err
		})}
		down.Flags().BoolVar(&force, "force", false, "go on although a disk of the node has the only current copy of a volume")
		all.AddCommand(down)
	}
	return all
}

// printEntry prints an entry of the log; further lines of it are indented.
func printEntry(out io.Writer, e *v1.LogEntry) {
	at := e.Time.Local().Format("15:04:05.000")
	for line := range strings.SplitSeq(e.Text, "\n") {
		fmt.Fprintf(out, "%s %-5s %s\n", at, oneLine(e.Level), oneLine(line))
		at = strings.Repeat(" ", len(at))
	}
	if e.Repeats > 0 {
		fmt.Fprintf(out, "%s       (%d times more)\n", at, e.Repeats)
	}
}

func (r *remote) showNode(cmd *cobra.Command, c *client.Client, _ []string) error {
	n, err := c.Node().Get(cmd.Context())
	if err != nil {
		return err
	}
	return r.show(cmd, n, func(row func(...any)) {
		row("name", n.Name)
		row("software", "Ringo "+n.Software)
		if n.Slot != "" {
			row("started from", "image "+n.Slot+" of the disk")
		}
		row("processor", fmt.Sprintf("%s, %d CPUs at %d MHz, %d for VMs", n.Machine.Processor, n.Machine.CPUs, n.Machine.MHz, n.Machine.GuestCPUs))
		if m := n.Machine.Microcode; m != nil {
			row("microcode", strings.TrimSuffix(m.Revision+", "+m.Note, ", "))
		}
		row("backend", n.Machine.Backend)
		if len(n.WWPNs) > 0 {
			row("WWPNs", commas(n.WWPNs))
		}
		if n.Machine.IOMMU != "" {
			row("IOMMU", n.Machine.IOMMU)
		}
		for _, m := range n.Machine.Mitigations {
			row("mitigation", m)
		}
		row("memory", size(n.Machine.Memory))
		for i, p := range n.Machine.NUMA {
			row(fmt.Sprintf("NUMA node %d", i), fmt.Sprintf("%s, CPUs %s, distances %s", size(p.Memory), numbers(p.CPUs), numbers(p.Distance)))
		}
		row("for VMs", fmt.Sprintf("%s, %s free", human(n.Memory.Total), human(n.Memory.Free)))
		if h := n.HostMemory; h.Limit > 0 {
			row("for Ringo", fmt.Sprintf("%s of %s at most: VMs %s, pools %s, network %s, API %s, other %s",
				human(h.Used), human(h.Limit), human(h.VMs), human(h.Pools), human(h.Network), human(h.API), human(h.Other)))
		}
		factRows(row).Overcommit(n.Memory, n.Load.Dynamic)
		if n.UPS != "" {
			row("UPS", n.UPS)
		}
		row("uptime", span(n.Uptime))
		row("clock", n.Time.Local().Format(time.DateTime))
		row("load", fmt.Sprintf("%.0f%% of one CPU", n.Load.CPU))
		if n.Health.OK {
			row("health", "good")
		}
		for _, p := range n.Health.Problems {
			row("problem", p)
		}
	})
}

func (r *remote) eventsCommand() *cobra.Command {
	lines := 10
	c := &cobra.Command{Use: "events", Short: "print the node's events, until Ctrl-C", Args: exactly(0)}
	c.Flags().IntVar(&lines, "log", lines, "number of earlier log entries to print first")
	c.RunE = r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		out := cmd.OutOrStdout()
		err := c.Events(cmd.Context(), lines, func(e client.Event) error {
			if r.output != "table" {
				_, err := fmt.Fprintf(out, "{\"event\":%q,\"data\":%s}\n", e.Name, e.Data) // one line is YAML too
				return err
			}
			return printEvent(out, e)
		})
		if cmd.Context().Err() != nil {
			return nil // interrupted by the user
		}
		return cmp.Or(err, io.ErrUnexpectedEOF)
	})
	return c
}

// printEvent prints an event for people, in one line but for reports in the log.
func printEvent(out io.Writer, e client.Event) error {
	say := func(kind, format string, args ...any) {
		fmt.Fprintf(out, "%s %-5s %s\n", time.Now().Format("15:04:05.000"), kind, oneLine(fmt.Sprintf(format, args...)))
	}
	switch e.Name {
	case v1.EventVM:
		var v v1.VM
		if err := json.Unmarshal(e.Data, &v); err != nil {
			return err
		}
		say("vm", "%s is %s", v.Name, strings.TrimSuffix(v.State+": "+remark(&v), ": "))
	case v1.EventGone:
		var g v1.Gone
		if err := json.Unmarshal(e.Data, &g); err != nil {
			return err
		}
		say("vm", "%s is deleted", g.VM)
	case v1.EventTask:
		var t v1.Task
		if err := json.Unmarshal(e.Data, &t); err != nil {
			return err
		}
		say("task", "%s: %s, %d of %d", t.What, t.State, t.Done, t.Total)
	case v1.EventLog:
		var l v1.LogEntry
		if err := json.Unmarshal(e.Data, &l); err != nil {
			return err
		}
		printEntry(out, &l)
	}
	return nil
}

func (r *remote) topCommand() *cobra.Command {
	once := false
	c := &cobra.Command{Use: "top", Short: "show the load of the VMs, until Ctrl-C", Args: exactly(0)}
	c.Flags().BoolVar(&once, "once", false, "show it once")
	c.RunE = r.on(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		done := fmt.Errorf("shown")
		err := c.Events(cmd.Context(), 0, func(e client.Event) error {
			if e.Name != v1.EventLoad {
				return nil
			}
			var l v1.Loads
			if err := json.Unmarshal(e.Data, &l); err != nil {
				return err
			}
			if !once && r.output == "table" {
				fmt.Fprint(unfiltered(cmd.OutOrStdout()), "\x1b[H\x1b[J")
			}
			if r.output == "table" {
				for _, text := range l.Warnings {
					fmt.Fprintf(cmd.OutOrStdout(), "warning: %s\n", oneLine(text))
				}
			}
			if err := r.show(cmd, l, func(row func(...any)) { loadRows(&l, row) }); err != nil || !once {
				return err
			}
			return done
		})
		if err == done || cmd.Context().Err() != nil {
			return nil
		}
		return cmp.Or(err, io.ErrUnexpectedEOF)
	})
	return c
}

// loadRows lists the VMs by CPU use, highest first. More columns follow if one of them is dynamic.
func loadRows(l *v1.Loads, row func(...any)) {
	extended := func(more []string, cells ...any) {
		for i := 0; l.Node.Dynamic != nil && i < len(more); i++ {
			cells = append(cells, more[i])
		}
		row(cells...)
	}
	extended(facts.MemoryColumns(), "NAME", "CPU", "MEMORY", "READ/S", "WRITTEN/S", "RECEIVED/S", "SENT/S")
	line := func(name string, x v1.Load) {
		extended(facts.MemoryCells(x.Dynamic, human[uint64]),
			name, fmt.Sprintf("%.0f%%", x.CPU), human(x.Memory), human(x.Read), human(x.Written), human(x.Received), human(x.Sent))
	}
	names := slices.Sorted(maps.Keys(l.VMs))
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(l.VMs[b].CPU, l.VMs[a].CPU) })
	for _, name := range names {
		line(name, l.VMs[name])
	}
	line("all", l.Node)
}

// numbers joins numbers by blanks.
func numbers(all []int) string { return strings.Trim(fmt.Sprint(all), "[]") }
