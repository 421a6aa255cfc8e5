package facts

import (
	"fmt"
	"strings"
	"time"

	"ringo/api/v1"
	"ringo/internal/plural"
)

func localMinute(t *time.Time) string { return t.Local().Format("2006-01-02 15:04") }

// Integrity describes the checksums and the scrubs of a pool.
func (w Writer) Integrity(i *v1.Integrity) {
	checksums := map[bool]string{true: "on", false: "off"}[i.Checksums]
	if i.Unprotected > 0 {
		checksums += "; not complete for " + plural.Of(i.Unprotected, "volume")
	}
	if i.Why != "" && i.Checksums {
		checksums += ", such as " + i.Why
	}
	w.row("checksums", checksums)
	w.row("scrub", Scrub(&i.Scrub))
	if i.Scrub.Next != nil {
		w.row("next scrub", fmt.Sprintf("%s, every %s", localMinute(i.Scrub.Next), plural.Of(i.ScrubDays, "day")))
	} else if i.ScrubDays == 0 {
		w.row("next scrub", "none by itself")
	}
	w.row("damaged", strings.Join(i.Damaged, ", "))
}

// Scrub describes a scrub's progress and findings.
func Scrub(s *v1.Scrub) string {
	text := fmt.Sprintf("%s at %d%%", s.State, 100*s.Done/max(s.Total, 1))
	switch {
	case s.State == v1.ScrubNone:
		return "none yet"
	case s.Ended != nil:
		text = "done on " + localMinute(s.Ended)
	}
	text += fmt.Sprintf("; %s repaired, %d without a sound copy", plural.Of(int(s.Repaired), "block"), s.Lost)
	if s.Differing > 0 {
		text += fmt.Sprintf(", %d differing without a checksum", s.Differing)
	}
	if s.Waiting != "" {
		text += "; it waits for " + s.Waiting
	}
	return text
}

// BadBlocks describes a LUN's checksum errors and read errors. It returns "" if
// there were none.
func BadBlocks(l *v1.PoolLUN) string {
	if l.ChecksumErrors+l.ReadErrors == 0 {
		return ""
	}
	return plural.Of(int(l.ChecksumErrors), "checksum error") + ", " + plural.Of(int(l.ReadErrors), "read error")
}
