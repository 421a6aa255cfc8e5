package check

import (
	"fmt"
	"slices"
	"strings"

	"ringo/api/v1"
	"ringo/node/log"
)

// report collects the findings about a survey.
type report struct {
	*survey
	check    string // that is running
	findings []v1.Finding
	broken   map[string]bool // the networks on which a path between nodes fails
}

// judge turns a survey into findings.
func judge(s *survey) v1.ClusterCheck {
	r := &report{survey: s, findings: []v1.Finding{}, broken: map[string]bool{}}
	for _, c := range []struct {
		name string
		// run returns what it has tested, for the finding if all is well; "" if nothing applies.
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
		Nodes: names(s.nodes), Findings: r.findings,
	}
}

// add makes a finding, once. Its texts may come from other nodes.
func (r *report) add(state, node, fix, format string, args ...any) {
	f := v1.Finding{State: state, Check: r.check, Node: node, Text: log.Printable(fmt.Sprintf(format, args...)), Fix: log.Printable(fix)}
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

// counted is the text for a number of tests that have passed; "" for none.
func counted(what string, n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("%s: %d", what, n)
}

// differences describes the values of nodes, as "9000 on a, b; 1500 on c"; "" if all are equal. A node with
// the value "" does not count.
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
