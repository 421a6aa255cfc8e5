package facts

import (
	"strings"

	"ringo/api/v1"
)

// Ping describes the result of a ping.
func (w Writer) Ping(p *v1.PingResult) {
	w.row("from", p.Source)
	w.row("gateway", p.Gateway)
	w.row("mac", strings.Join(p.MACs, ", "))
	w.row(p.Outcome, p.Text)
	w.row("fix", p.Fix)
}
