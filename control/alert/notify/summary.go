package notify

import (
	"cmp"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"ringo/api/v1"
)

// Size returns a number of bytes for people, such as 1.5 GiB.
func Size(bytes uint64) string {
	n, units := float64(bytes)/(1<<20), []string{"MiB", "GiB", "TiB"}
	for n >= 1024 && len(units) > 1 {
		n, units = n/1024, units[1:]
	}
	return fmt.Sprintf("%.1f %s", n, units[0])
}

// outcome returns a run's result in a few words, for the subject of a mail.
func outcome(s *v1.BackupSummary) string {
	return fmt.Sprintf("%d of %d made", s.Succeeded, s.Succeeded+s.Failed+s.Unfinished)
}

// writeBackups writes the table of a run's VMs.
func writeBackups(to io.Writer, s *v1.BackupSummary) {
	if len(s.VMs) == 0 {
		return
	}
	table := tabwriter.NewWriter(to, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "\n  VM\tNODE\tSTATE\tTIME\tADDED\tBACKUP OR PROBLEM\n")
	for _, vm := range s.VMs {
		took, added := "-", "-"
		if vm.Backup != "" {
			took, added = (time.Duration(vm.Seconds) * time.Second).String(), Size(vm.Stored)
		}
		fmt.Fprintf(table, "  %s\t%s\t%s\t%s\t%s\t%s\n", Line(vm.VM, maxTitle), Line(vm.Node, maxTitle), Line(vm.State, maxTitle), took, added,
			Line(cmp.Or(vm.Problem, vm.Backup), maxText))
	}
	_ = table.Flush() // a mail's body is in memory
	if more := s.Succeeded + s.Failed + s.Unfinished - len(s.VMs); more > 0 {
		fmt.Fprintf(to, "  and %d more, none in a worse state\n", more)
	}
	fmt.Fprintln(to)
}
