package historycmd

import (
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/ctl/cli"
)

// Ranges are the values of --range.
var Ranges = []string{v1.RangeHours, v1.RangeWeek, v1.RangeMonth, v1.RangeYear}

func withRange(c *cobra.Command, run func(cmd *cobra.Command, c *client.Client, args []string, rangeName string) error) *cobra.Command {
	rangeName := c.Flags().String("range", v1.RangeHours, "hours (two, every 10 s), week (every 15 min), month (every 4 h) or year (every day)")
	c.RunE = cli.OnNode(func(cmd *cobra.Command, c *client.Client, args []string) error {
		if !slices.Contains(Ranges, *rangeName) {
			return fmt.Errorf("%w: --range: found %q, expected hours, week, month or year", cli.ErrUsage, *rangeName)
		}
		return run(cmd, c, args, *rangeName)
	})
	return c
}

// OfNode returns the command node history.
func OfNode() *cobra.Command {
	c := &cobra.Command{Use: "history", Short: "print the past load of the node's VMs, and the node's own", Args: cli.Exactly(0)}
	return withRange(c, func(cmd *cobra.Command, c *client.Client, _ []string, rangeName string) error {
		h, err := c.Node().History(cmd.Context(), rangeName, "")
		if err != nil {
			return err
		}
		return cli.Show(cmd, h, func(row func(...any)) { writeTable(row, &h, &h.Node) })
	})
}

// OfVM returns the command vm history.
func OfVM() *cobra.Command {
	c := &cobra.Command{Use: "history NAME", Short: "print a VM's past load, on whichever nodes it has run", Args: cli.Exactly(1)}
	return withRange(c, func(cmd *cobra.Command, c *client.Client, args []string, rangeName string) error {
		h, name, err := historyOfVM(cmd, c, args[0], rangeName)
		if err != nil {
			return err
		}
		return cli.Show(cmd, h, func(row func(...any)) { writeTable(row, &h, new(h.VMs[name])) })
	})
}

// writeTable has a row for each sample, with the time at which that begins.
func writeTable(row func(...any), h *v1.History, s *v1.Series) {
	head := []any{"TIME", "CPU", "MEMORY", "READ", "WRITTEN", "IOPS", "LATENCY", "RECEIVED", "SENT"}
	if h.Own != nil {
		head = append(head, "RINGO CPU", "RINGO MEMORY", "DRIVERS CPU", "DRIVERS MEMORY")
	}
	row(head...)
	for i := range s.CPU {
		percent := func(list []float32) string { return fmt.Sprintf("%.1f%%", at(list, i)) }
		size := func(list []float32) string { return cli.Size(at(list, i)) }
		cells := []any{
			timeText(h, len(s.CPU)-1-i), percent(s.CPU), size(s.Memory), size(s.Read) + "/s", size(s.Written) + "/s",
			fmt.Sprintf("%.0f", at(s.IOPS, i)), fmt.Sprintf("%.2f ms", 1000*at(s.Latency, i)), size(s.Received) + "/s", size(s.Sent) + "/s",
		}
		if o := h.Own; o != nil {
			cells = append(cells, percent(o.CPU), size(o.Memory), percent(o.DriverCPU), size(o.DriverMemory))
		}
		row(cells...)
	}
}

// timeText returns the time of the sample that is so many steps before the newest. Days are those of UTC.
func timeText(h *v1.History, age int) string {
	step := stepOf(h)
	t := h.Until.Truncate(step).Add(-time.Duration(age) * step)
	if step >= 24*time.Hour {
		return t.UTC().Format(time.DateOnly)
	}
	return t.Local().Format(time.DateTime)
}

func stepOf(h *v1.History) time.Duration { return max(time.Duration(h.Step)*time.Second, time.Second) }

// at returns 0 for a list that an earlier release does not send.
func at(list []float32, i int) float64 {
	if i < 0 || i >= len(list) {
		return 0
	}
	return float64(list[i])
}
