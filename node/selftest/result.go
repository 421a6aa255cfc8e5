package selftest

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"ringo/node/log"
)

// Result is the outcome of a self-test.
type Result struct {
	Findings []Finding
	Took     time.Duration
	// Summary has the verdict and the findings, the worst first. Details has what developers need beside
	// the hardware report. Both are printable ASCII.
	Summary, Details string
}

// Status returns the status of the worst finding.
func (r *Result) Status() Status { return worst(r.Findings) }

// Verdict is the result in a few words.
func (r *Result) Verdict() string {
	return [...]string{Passed: "PASSED", Warning: "PASSED with warnings", Skipped: "INCOMPLETE", Failed: "FAILED"}[r.Status()]
}

// textColumn is where the text of a finding begins.
const textColumn = 19

func (f Finding) line() string {
	return fmt.Sprintf("%-*s%s\n", textColumn, fmt.Sprintf("  %-4v %s", f.Status, f.Check), strings.ReplaceAll(f.Text, "\n", "; "))
}

func (r *Result) summary() string {
	var s strings.Builder
	fmt.Fprintf(&s, "Ringo self-test: %s (%v)\n", r.Verdict(), r.Took.Round(time.Second))
	for _, f := range slices.SortedStableFunc(slices.Values(r.Findings), func(a, b Finding) int { return cmp.Compare(b.Status, a.Status) }) {
		s.WriteString(f.line())
	}
	return s.String()
}

func (r *Result) details(entries []log.Entry) string {
	var s strings.Builder
	section := func(title, lines string) {
		if lines = strings.TrimRight(lines, "\r\n"); lines != "" {
			fmt.Fprintf(&s, "\n%s\n  | %s\n", title, strings.ReplaceAll(lines, "\n", "\n  | "))
		}
	}
	for _, f := range r.Findings {
		section("details of "+f.Check, f.Detail)
	}
	var logged strings.Builder
	for _, e := range entries {
		if e.Level >= log.LevelWarn {
			fmt.Fprintf(&logged, "%s %-5s %s\n", e.Time.UTC().Format(time.TimeOnly), e.Level, e.Text)
		}
	}
	wwn := regexp.MustCompile(`(\b|x)[125][[:xdigit:]]{15}\b`) // as Linux prints SAS addresses and WWPNs
	section("warnings and errors of the log", wwn.ReplaceAllString(logged.String(), "$1..."))
	return s.String()
}

// minSerial is the length below which a serial number identifies nothing, and would match other text.
const minSerial = 6

// redact removes what identifies the machine from a text, and all but printable ASCII.
func (m *Machine) redact(text string) string {
	for _, d := range m.Node.Disks.List() {
		for _, id := range []string{d.Info().Serial, d.Info().WWN} {
			if len(id) >= minSerial {
				text = strings.ReplaceAll(text, id, "...")
			}
		}
	}
	text = regexp.MustCompile(`\b((?:[[:xdigit:]]{2}:){3})(?:[[:xdigit:]]{2}:){2,}[[:xdigit:]]{2}\b`).ReplaceAllString(text, "$1...")
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\r':
			return -1
		case r == '\t':
			return ' '
		case r != '\n' && (r < ' ' || r > '~'):
			return '?'
		}
		return r
	}, text)
}
