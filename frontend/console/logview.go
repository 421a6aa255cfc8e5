package console

import (
	"fmt"
	"strings"
	"time"

	"ringo/node/log"
)

const (
	// maxBurst limits how many log lines are shown unasked at once.
	maxBurst = 50
	// burstPause is the pause after such a burst.
	burstPause = time.Second
)

// logLine formats an entry; the time, in UTC, is in the layout given.
func logLine(e *log.Entry, layout string) string {
	text := strings.ReplaceAll(e.Text, "\n", "\n    ")
	if e.Repeats > 0 {
		text += fmt.Sprintf(" (%d times more", e.Repeats)
		if e.Until.Sub(e.Time) >= time.Second {
			text += ", until " + e.Until.UTC().Format("15:04:05")
		}
		text += ")"
	}
	return fmt.Sprintf("%s %-5s %s\n", e.Time.UTC().Format(layout), e.Level, text)
}

// news returns the log lines since the last call, at or above a level.
func (k *Console) news(least log.Level) string {
	var lines []string
	for _, e := range k.cfg.Node.Log.Since(k.seen) {
		k.seen = e.Seq + 1
		if e.Level >= least && !e.Audit { // audit entries would repeat each command
			lines = append(lines, logLine(&e, "15:04:05"))
		}
	}
	skipped := ""
	if n := len(lines) - maxBurst; n > 0 {
		lines = lines[n:]
		skipped = fmt.Sprintf("(%d earlier lines; see log)\n", n)
	}
	return skipped + strings.Join(lines, "")
}
