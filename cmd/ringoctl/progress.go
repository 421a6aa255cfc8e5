package main

import (
	"fmt"
	"io"
	"strings"
	"time"
)

const (
	barWidth = 30
	// drawTime is how often a bar is drawn at most.
	drawTime = 100 * time.Millisecond
)

// progress is a bar on a terminal, and nothing elsewhere.
type progress struct {
	out         io.Writer
	what        string
	begun, last time.Time
	done        uint64
	resumedAt   uint64 // what an earlier run has done
}

func newProgress(out io.Writer, what string) *progress {
	if out = unfiltered(out); !isTerminal(out) {
		out = nil
	}
	return &progress{out: out, what: oneLine(what), begun: time.Now()}
}

// show draws how much is done.
func (p *progress) show(done, total uint64) {
	now := time.Now()
	if done < p.done { // a second phase, such as the conversion after an upload
		p.begun, p.resumedAt = now, 0
	}
	p.done = done
	if p.out == nil || total == 0 || done < total && now.Sub(p.last) < drawTime {
		return
	}
	p.last = now
	part := float64(min(done, total)) / float64(total)
	filled := int(part * barWidth)
	speed := float64(done-min(done, p.resumedAt)) / max(now.Sub(p.begun).Seconds(), 0.001)
	fmt.Fprintf(p.out, "\r%s [%s%s] %3.0f%%  %s of %s, %s/s%s \x1b[K", p.what,
		strings.Repeat("=", filled), strings.Repeat(" ", barWidth-filled), 100*part, human(done), human(total), human(speed), left(done, total, speed))
}

// left estimates the remaining time, unless it is negligible.
func left(done, total uint64, speed float64) string {
	if speed == 0 || done == 0 || done >= total {
		return ""
	}
	d := time.Duration(float64(total-done) / speed * float64(time.Second)).Round(time.Second)
	if d < time.Second {
		return ""
	}
	return fmt.Sprintf(", %v left", d)
}

// end leaves the bar's line.
func (p *progress) end() {
	if p.out != nil && !p.last.IsZero() {
		fmt.Fprintln(p.out)
	}
}
