package nodecmd

import (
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
	"ringo/api/v1"
	"ringo/ctl/cli"
	"ringo/ctl/command/vmcmd"
	"ringo/frontend/facts"
)

func NewEvents() *cobra.Command {
	lines := 10
	c := &cobra.Command{Use: "events", Short: "print the node's events, until Ctrl-C", Args: cli.Exactly(0)}
	c.Flags().IntVar(&lines, "log", lines, "number of earlier log entries to print first")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		out := cli.Data(cmd)
		err := c.Events(cmd.Context(), lines, func(e client.Event) error {
			if cli.Structured(cmd) {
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
		fmt.Fprintf(out, "%s %-5s %s\n", time.Now().Format(clockLayout), kind, cli.OneLine(fmt.Sprintf(format, args...)))
	}
	switch e.Name {
	case v1.EventVM:
		var v v1.VM
		if err := json.Unmarshal(e.Data, &v); err != nil {
			return err
		}
		say("vm", "%s is %s", v.Name, strings.TrimSuffix(v.CurrentStatus().State+": "+vmcmd.Remark(&v), ": "))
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
		printEntry(out, &l, clockLayout)
	}
	return nil
}

func NewTop() *cobra.Command {
	once := false
	c := &cobra.Command{Use: "top", Short: "show the load of one node's VMs, until Ctrl-C; --on chooses the node", Args: cli.Exactly(0)}
	c.Flags().BoolVar(&once, "once", false, "show it once")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, _ []string) error {
		done := fmt.Errorf("shown")
		err := c.Events(cmd.Context(), 0, func(e client.Event) error {
			if e.Name != v1.EventLoad {
				return nil
			}
			var l v1.Loads
			if err := json.Unmarshal(e.Data, &l); err != nil {
				return err
			}
			if !once && !cli.Structured(cmd) {
				fmt.Fprint(cli.Unfiltered(cmd.OutOrStdout()), "\x1b[H\x1b[J")
			}
			if !cli.Structured(cmd) {
				for _, text := range l.Warnings {
					fmt.Fprintf(cmd.OutOrStdout(), "warning: %s\n", cli.OneLine(text))
				}
			}
			if err := cli.Show(cmd, l, func(row func(...any)) { LoadRows(&l, row) }); err != nil || !once {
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

// LoadRows lists the VMs by CPU use, highest first. It adds memory columns if
// any VM is dynamic.
func LoadRows(l *v1.Loads, row func(...any)) {
	extended := func(more []string, iops, latency string, cells ...any) {
		for i := 0; l.Node.Dynamic != nil && i < len(more); i++ {
			cells = append(cells, more[i])
		}
		row(append(cells, iops, latency)...)
	}
	extended(facts.MemoryColumns(), "IOPS", "LATENCY", "NAME", "CPU", "MEMORY", "READ/S", "WRITTEN/S", "RECEIVED/S", "SENT/S")
	line := func(name string, x v1.Load) {
		extended(facts.MemoryCells(x.Dynamic, cli.Size[uint64]), fmt.Sprintf("%.0f", x.IOPS), fmt.Sprintf("%.2f ms", 1000*x.Latency),
			name, fmt.Sprintf("%.0f%%", x.CPU), cli.Size(x.Memory), cli.Size(x.Read), cli.Size(x.Written), cli.Size(x.Received), cli.Size(x.Sent))
	}
	names := slices.Sorted(maps.Keys(l.VMs))
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(l.VMs[b].CPU, l.VMs[a].CPU) })
	for _, name := range names {
		line(name, l.VMs[name])
	}
	line("all", l.Node)
}

func NewTask() *cobra.Command {
	var all bool
	tasks := func(t client.Tasks, ctx context.Context) ([]v1.Task, error) { return t.ListCluster(ctx, all) }
	history := func(t client.Tasks, ctx context.Context) ([]v1.Task, error) { return t.ListCluster(ctx, true) }
	table := cli.TableOf((*client.Client).Tasks, tasks,
		[]any{"ID", "WHAT", "USER", "STATE", "DONE", "STARTED", "NODE", "REASON"}, func(t *v1.Task) []any {
			done := ""
			if t.Total > 0 {
				done = fmt.Sprintf("%.0f%%", 100*float64(t.Done)/float64(t.Total))
			}
			reason := ""
			if t.Error != nil {
				reason = t.Error.Found
			}
			return []any{t.ID, t.What, t.User, t.State, done, t.Started.Local().Format(time.DateTime), t.Node, reason}
		})
	list := table.List("list", "list the tasks of the whole cluster, the newest first")
	list.Flags().BoolVar(&all, "all", false, "include tasks that ended long ago, or before a restart")
	show := cli.TableOf((*client.Client).Tasks, history, table.Head, table.Row).Show("show ID", "show one task")
	return cli.Complete(cli.Group("task", "list and cancel tasks", list, show,
		&cobra.Command{Use: "cancel ID", Short: "end a task", Args: cli.Exactly(1), RunE: cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
			return c.Tasks().Cancel(cmd.Context(), args[0])
		})}), cli.Names{"ID": table.Names})
}
