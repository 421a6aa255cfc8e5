package node

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/node/log"
)

// reportEntries is how much of the log a report has from each end: what was found at the
// start, and what went wrong since.
const reportEntries = 200

// Report is what a user sends when something does not work (docs/reference/hardware.md). The log
// names VMs, disks and addresses, so it is there only if that is wanted, and never with the audit log.
func (n *Node) Report(withLog bool) string {
	var s strings.Builder
	if n.host.Report != nil {
		s.WriteString(n.host.Report())
	}
	s.WriteString("\nlog\n")
	if !withLog {
		s.WriteString("  left out: it names VMs, disks and addresses\n")
		return s.String()
	}
	entries := slices.DeleteFunc(n.Log.Since(0), func(e log.Entry) bool { return e.Audit })
	for i, e := range entries {
		if rest := len(entries) - reportEntries; i >= reportEntries && i < rest {
			if i == reportEntries {
				fmt.Fprintf(&s, "  %d entries are left out\n", rest-i)
			}
			continue
		}
		fmt.Fprintf(&s, "  %s %-5s %s\n", e.Time.UTC().Format(time.DateTime), e.Level, strings.ReplaceAll(e.Text, "\n", "\n      "))
	}
	return s.String()
}
