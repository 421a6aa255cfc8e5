package check

import (
	"fmt"
	"slices"
	"strings"

	"ringo/api/advice"
	"ringo/api/errcode"
	"ringo/api/v1"
	"ringo/node/log"
)

// report collects the findings about a survey.
type report struct {
	*survey
	check    string // the name of the check that is running
	findings []v1.Finding
	broken   map[string]bool // the networks on which a path between nodes fails
}

// judge turns a survey into findings.
func judge(s *survey) v1.ClusterCheck {
	r := &report{survey: s, findings: []v1.Finding{}, broken: map[string]bool{}}
	for _, c := range []struct {
		name string
		// run adds its findings. It returns a summary of what it tested, which is reported if it found nothing
		// wrong, or "" if the check does not apply.
		run func() string
	}{
		{"nodes", r.members}, {"uplinks", r.uplinks}, {"addresses", r.duplicates}, {"paths", r.paths}, {"vlans", r.vlans}, {"networks", r.networks},
		{"gateways", r.gateways}, {"storage", r.storage}, {"witness", r.witnesses},
		{"clocks", r.clocks}, {"versions", r.versions}, {"processors", r.processors},
	} {
		before := len(r.findings)
		r.check = c.name
		if tested := c.run(); tested != "" && len(r.findings) == before {
			r.add(v1.CheckPassed, "", "", "%s", tested)
		}
	}
	order := []string{v1.CheckFailed, v1.CheckSkipped, v1.CheckWarning, v1.CheckPassed}
	slices.SortStableFunc(r.findings, func(a, b v1.Finding) int { return slices.Index(order, a.State) - slices.Index(order, b.State) })
	return v1.ClusterCheck{
		OK:    !slices.ContainsFunc(r.findings, func(f v1.Finding) bool { return f.State == v1.CheckFailed || f.State == v1.CheckSkipped }),
		Nodes: names(s.nodes), Findings: r.findings, Hardening: hardening(s),
	}
}

// add records a finding, unless it is a duplicate. It makes the texts printable, because they may come from other
// nodes.
func (r *report) add(state, node, fix, format string, args ...any) {
	r.record(v1.Finding{State: state, Node: node, Text: fmt.Sprintf(format, args...), Fix: fix})
}

// suggest adds a finding whose fix is a named remedy.
func (r *report) suggest(state, node string, fix errcode.Remedy, format string, args ...any) {
	r.record(v1.Finding{State: state, Node: node, Text: fmt.Sprintf(format, args...), Fix: advice.For(fix), Remedy: fix})
}

// record adds a finding to the current check, unless the report has it already.
func (r *report) record(f v1.Finding) {
	f.Check, f.Text, f.Fix = r.check, log.Printable(f.Text), log.Printable(f.Fix)
	f.Remedy = f.Remedy.ForItem(log.Printable(f.Remedy.Subject), log.Printable(f.Remedy.Item))
	if !slices.Contains(r.findings, f) {
		r.findings = append(r.findings, f)
	}
}

func names(nodes []*nodeInfo) (all []string) {
	for _, n := range nodes {
		all = append(all, n.name)
	}
	return all
}

func list(nodes []*nodeInfo) string { return strings.Join(names(nodes), ", ") }

// counted returns the summary for n passed tests, or "" if n is 0.
func counted(what string, n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("%s: %d", what, n)
}

// differences describes how a value differs between nodes, such as "9000 on a, b; 1500 on c". It returns "" if all
// values are equal. Nodes whose value is "" are ignored.
func differences(nodes []*nodeInfo, value func(*nodeInfo) string) string {
	var values, parts []string
	by := map[string][]*nodeInfo{}
	for _, n := range nodes {
		if v := value(n); v != "" {
			if by[v] == nil {
				values = append(values, v)
			}
			by[v] = append(by[v], n)
		}
	}
	if len(values) < 2 {
		return ""
	}
	for _, v := range values {
		parts = append(parts, v+" on "+list(by[v]))
	}
	return strings.Join(parts, "; ")
}
