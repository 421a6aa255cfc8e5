package console

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"ringo/api/bundle"
	"ringo/frontend/facts"
	"ringo/hv"
	"ringo/node/vm"
)

// listVMs is "vm list".
func listVMs(_ context.Context, k *Console, _ []string) (result, error) {
	vms := k.cfg.Control().VMs()
	if len(vms) == 0 {
		return result{text: "this node has no VMs\n"}, nil
	}
	text := table(func(w *tabwriter.Writer) {
		fmt.Fprintln(w, "NAME\tSTATE\tVCPUS\tMEMORY\tUPTIME\tREMARK")
		for _, v := range vms {
			fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\t%s\n", v.Name, v.CurrentStatus().State, v.Definition.VCPUs, size(v.Definition.Memory),
				orNone(facts.Uptime(&v)), facts.Remark(&v, facts.Console, size))
		}
	})
	return result{text: text}, nil
}

// table lines up columns.
func table(f func(*tabwriter.Writer)) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	f(w)
	_ = w.Flush() // a strings.Builder takes everything
	lines := strings.Split(b.String(), "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " ")
	}
	return strings.Join(lines, "\n")
}

// uptime is how long a VM has been running.
func uptime(s vm.Status) string {
	if !isOn(s) {
		return "-"
	}
	return seconds(s.Uptime)
}

// isOn reports whether the VM is running or paused.
func isOn(s vm.Status) bool { return s.State == hv.StateRunning || s.State == hv.StatePaused }

// seconds is a duration in whole seconds.
func seconds(d time.Duration) string { return d.Round(time.Second).String() }

// size formats a number of bytes.
func size(n uint64) string { return bundle.FormatSize(n) }

// showVM is "vm show".
func showVM(_ context.Context, k *Console, args []string) (result, error) {
	v, err := k.cfg.Control().VMDetails(args[0])
	if err != nil {
		return result{}, err
	}
	return result{text: table(func(w *tabwriter.Writer) { memoryFacts(w).VM(&v, facts.Console) }) + v.Report}, nil
}

func orNone(s string) string { return cmp.Or(s, "-") }
