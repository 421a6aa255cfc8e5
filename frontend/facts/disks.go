package facts

import (
	"fmt"
	"slices"
	"time"

	"ringo/api/v1"
)

// LUNState describes the state of a pool's LUN, with the progress of its evacuation.
func (w Writer) LUNState(l *v1.PoolLUN) string {
	text, e := l.State, l.Evacuation
	if e == nil {
		return text
	}
	if e.Successor != "" {
		text += ", being replaced by " + e.Successor
	}
	switch {
	case e.Left > 0:
		text += fmt.Sprintf("; %s of %s left to copy", w.Size(e.Left), w.Size(e.Total))
	case e.Successor == "":
		text += "; it has no copies, and can be removed"
	}
	if e.Obstacle != "" {
		text += "; stalled: " + e.Obstacle
	}
	return text
}

// Latency formats the latency of a disk. It returns "" if none was measured.
func Latency(io *v1.IO) string {
	if io == nil || io.Latency == 0 {
		return ""
	}
	d, unit := time.Duration(io.Latency*float64(time.Second)), time.Microsecond
	if d >= 10*time.Millisecond {
		unit = time.Millisecond
	}
	if io.Slow {
		return d.Round(unit).String() + " (slow)"
	}
	return d.Round(unit).String()
}

// LUNIO describes the direct routes to a LUN: their highest latency, and the
// sum of their errors.
func LUNIO(l *v1.PoolLUN) string {
	var sum v1.IO
	for _, r := range l.Routes {
		if r.IO != nil && r.Via == "" {
			sum.Latency, sum.Errors, sum.Slow = max(sum.Latency, r.IO.Latency), sum.Errors+r.IO.Errors, sum.Slow || r.IO.Slow
		}
	}
	switch {
	case sum.Latency > 0:
		return fmt.Sprintf("latency %s, errors %d", Latency(&sum), sum.Errors)
	case sum.Errors > 0:
		return fmt.Sprint("errors ", sum.Errors)
	}
	return ""
}

// SMARTVerdict returns "failing", "warning" or "passed", or "" for a disk
// without SMART data.
func SMARTVerdict(s *v1.SMART) string {
	switch {
	case s == nil:
		return ""
	case s.Failing:
		return "failing"
	case s.Findings != "":
		return "warning"
	}
	return "passed"
}

// SMARTValue formats a SMART attribute. It returns "" if the disk lacks the
// attribute.
func SMARTValue(s *v1.SMART, name, format string) string {
	if s == nil {
		return ""
	}
	if i := slices.IndexFunc(s.Attributes, func(a v1.SMARTAttribute) bool { return a.Name == name }); i >= 0 {
		return fmt.Sprintf(format, s.Attributes[i].Value)
	}
	return ""
}

// SMART lists the findings and the attributes of a disk.
func (w Writer) SMART(s *v1.SMART) {
	w.row("findings", s.Findings)
	for _, a := range s.Attributes {
		text := fmt.Sprint(a.Value)
		if a.ID != 0 {
			text += fmt.Sprintf(" (attribute %d, normalized %d, worst %d)", a.ID, a.Normalized, a.Worst)
		}
		w.row(a.Name, text)
	}
}
