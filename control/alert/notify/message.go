package notify

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/v1"
	"ringo/internal/limits"
	"ringo/node/health"
	"ringo/node/log"
)

const (
	maxTitle = 150
	// maxText is the size of a message's Text, which the usual chat services take.
	maxText = 1900
)

// Line makes a text one printable line of at most so many bytes.
func Line(s string, most int) string {
	return limits.Cut(strings.ReplaceAll(log.Printable(s), "\n", " "), most)
}

// NewMessage words one or more events, the oldest first. dropped says that earlier ones are lost.
func NewMessage(source string, events []v1.AlertEvent, dropped bool) v1.AlertMessage {
	m := v1.AlertMessage{Source: source, Dropped: dropped, Events: events}
	lead := slices.MaxFunc(events, func(a, b v1.AlertEvent) int { return urgency(a) - urgency(b) })
	m.Severity = []string{v1.SeverityInfo, string(health.Warning), string(health.Critical)}[urgency(lead)]
	m.Title = Line(fmt.Sprintf("[%s] %s", source, heading(lead)), maxTitle)
	if lead.Backups != nil {
		m.Title += ": " + outcome(lead.Backups)
	}
	if len(events) > 1 {
		m.Title += fmt.Sprintf(", and %d more", len(events)-1)
	}
	var text strings.Builder
	if dropped {
		text.WriteString(droppedNote + "\n")
	}
	for i, e := range events {
		line := Line(heading(e)+": "+e.Text, maxText/2)
		if text.Len()+len(line) > maxText-64 {
			fmt.Fprintf(&text, "and %d more; see ringoctl alert history", len(events)-i)
			break
		}
		text.WriteString(line + "\n")
	}
	m.Text = strings.TrimSpace(text.String())
	return m
}

const droppedNote = "Earlier events were dropped, because they could not be delivered in time. ringoctl alert list shows the open alerts."

// urgency ranks an event. The most urgent event determines the title and severity of a message.
func urgency(e v1.AlertEvent) int {
	switch {
	case e.Event == v1.AlertCleared, e.Severity == v1.SeverityInfo:
		return 0
	case e.Severity == string(health.Critical):
		return 2
	}
	return 1
}

// heading returns a line such as "CRITICAL path-lost, lun array/1 on node a".
func heading(e v1.AlertEvent) string {
	state, where := e.Severity, ""
	if e.Event == v1.AlertCleared {
		state = e.Event
	}
	if e.Node != "" && e.Object != "node "+e.Node {
		where = " on node " + e.Node
	}
	return fmt.Sprintf("%s %s, %s%s", strings.ToUpper(state), e.Kind, e.Object, where)
}

// body is the whole message as plain text.
func body(m v1.AlertMessage) string {
	const layout = "2006-01-02 15:04:05 UTC"
	var b strings.Builder
	if m.Dropped {
		b.WriteString(droppedNote + "\n\n")
	}
	for _, e := range m.Events {
		fmt.Fprintf(&b, "%s\n  %s\n", Line(heading(e), maxText), Line(e.Text, maxText))
		for _, v := range e.VMs {
			fmt.Fprintf(&b, "  %s\n", Line(v.Name+": from "+v.From+" to "+v.To, maxText))
		}
		if e.Backups != nil {
			writeBackups(&b, e.Backups)
		}
		if e.Event == v1.AlertCleared {
			fmt.Fprintf(&b, "  cleared at %s, after %v\n\n", e.Time.UTC().Format(layout), e.Time.Sub(e.Since).Round(time.Second))
		} else {
			fmt.Fprintf(&b, "  since %s\n\n", e.Since.UTC().Format(layout))
		}
	}
	return b.String()
}
