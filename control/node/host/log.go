package host

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strconv"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/internal/limits"
	"ringo/node/log"
	"ringo/node/logstore"
)

// The size limits of a v1.LogPage.
const (
	pageEntries = 1024
	pageBytes   = 256 << 10
)

// DescribeEntry converts a log entry to its API form.
func DescribeEntry(e log.Entry) v1.LogEntry {
	return v1.LogEntry{Seq: e.Seq, Time: e.Time, Level: e.Level.String(), Text: e.Text, Audit: e.Audit, VMID: string(e.VM), Repeats: e.Repeats}
}

// Boots lists the boots for which the node has stored logs.
func (h *Host) Boots() v1.Boots {
	all, boots := v1.Boots{Warnings: h.logWarnings()}, h.Node.StoredLog.Boots()
	for i, b := range boots {
		x := v1.NodeBoot{Offset: i + 1 - len(boots), First: b.First, Last: b.Last, Entries: b.Kept, Missing: b.Missing, End: "unexpected"}
		if x.Offset == 0 {
			x.End = "running"
		} else if b.Closed {
			x.End = "shutdown"
		}
		all.Boots = append(all.Boots, x)
	}
	return all
}

func (h *Host) logWarnings() []string {
	if err := h.Node.StoredLog.Err(); err != nil {
		return []string{"the log is not stored across restarts: " + fault.Text(err.Error())}
	}
	return nil
}

// LogHistory returns the newest log entries that match a query. Audit entries are included only if audit is true.
func (h *Host) LogHistory(ctx context.Context, q v1.LogQuery, audit bool) (v1.LogPage, error) {
	p := logPage{Entries: []v1.LogEntry{}, Warnings: h.logWarnings(), audit: audit}
	if q.Level != "" {
		p.least = log.ParseLevel(bundle.LogLevel(q.Level))
	}
	boots := h.Node.StoredLog.Boots()
	wanted, err := strconv.Atoi(q.Boot)
	switch {
	case q.Boot != "" && (err != nil || wanted > 0):
		return p.LogPage, fault.Field("boot", "found %s, expected 0 for the current boot, -1 for the one before, and so on", limits.Quote(q.Boot))
	case wanted <= -len(boots) && p.Warnings != nil:
		return p.LogPage, errcode.NotFound.Suggest(fmt.Sprintf("there is no log of boot %d: %s", wanted, p.Warnings[0]), remedy.SendToSyslog)
	case wanted <= -len(boots):
		return p.LogPage, errcode.NotFound.Suggest(fmt.Sprintf("there is no log of boot %d", wanted), remedy.ListBoots)
	case !q.Until.IsZero() && q.Until.Before(q.Since):
		return p.LogPage, fault.Field("until", "it is earlier than since")
	}
	var lastBoot, before uint64 = math.MaxUint64, 0
	if _, err := fmt.Sscanf(q.Before, "%d-%d", &lastBoot, &before); q.Before != "" && err != nil {
		return p.LogPage, fault.Field("before", "found %s, expected the value of earlier in an answer", limits.Quote(q.Before))
	}
	for i, b := range slices.Backward(boots) {
		r := logstore.Range{Since: q.Since, Until: q.Until, Before: math.MaxUint64}
		if b.Number == lastBoot {
			r.Before = before
		}
		if offset := i + 1 - len(boots); p.Earlier == "" && b.Number <= lastBoot && (q.Boot == "" || offset == wanted) {
			p.collect(ctx, b, offset, r)
		}
	}
	slices.Reverse(p.Entries)
	return p.LogPage, ctx.Err()
}

// logPage collects one page of log entries, newest first.
type logPage struct {
	v1.LogPage
	least log.Level
	audit bool
	bytes int
}

func (p *logPage) collect(ctx context.Context, b *logstore.Boot, offset int, r logstore.Range) {
	if b.Missing > 0 && r.Overlaps(b.First, b.Last) {
		p.Warnings = append(p.Warnings, fmt.Sprintf("boot %d lacks entries that were overwritten, or came too fast to be stored", offset))
	}
	warned := false
	for e, err := range b.Backward(r) {
		switch {
		case ctx.Err() != nil:
			return
		case err != nil && !warned:
			p.Warnings, warned = append(p.Warnings, fmt.Sprintf("boot %d lacks entries that cannot be read: %s", offset, fault.Text(err.Error()))), true
		case err != nil || e.Level < p.least || e.Audit && !p.audit:
		case len(p.Entries) == pageEntries || p.bytes >= pageBytes:
			p.Earlier = fmt.Sprintf("%d-%d", b.Number, e.Seq+1)
			return
		default:
			x := DescribeEntry(e)
			x.Boot = offset
			p.Entries, p.bytes = append(p.Entries, x), p.bytes+len(e.Text)
		}
	}
}
