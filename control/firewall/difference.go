package firewall

import (
	"fmt"
	"slices"
	"strings"

	v1 "ringo/api/v1"
)

// GroupDifference describes for the audit log how a group would change, such as "+in 2 allow tcp/443 from admins".
func (m *Manager) GroupDifference(next v1.FirewallGroup) string {
	var last v1.FirewallGroup
	if g := findGroup(m.Definitions.Current(), next.Name); g != nil {
		last = describeGroup(g)
	}
	return groupDifference(last, next)
}

// SetDifference describes for the audit log how an address set would change.
func (m *Manager) SetDifference(next v1.AddressSet) string {
	var last v1.AddressSet
	if s := findSet(m.Definitions.Current(), next.Name); s != nil {
		last = describeSet(s)
	}
	return strings.Join(slices.Concat(marked("-", last.Addresses, next.Addresses), marked("+", next.Addresses, last.Addresses)), " ")
}

func groupDifference(last, next v1.FirewallGroup) string {
	parts := slices.Concat(marked("-tag ", last.Tags, next.Tags), marked("+tag ", next.Tags, last.Tags))
	if last.Priority != next.Priority {
		parts = append(parts, fmt.Sprint("priority=", next.Priority))
	}
	if last.Log != next.Log {
		parts = append(parts, fmt.Sprint("log=", next.Log))
	}
	return strings.Join(slices.Concat(parts, ruleChanges("in", last.In, next.In), ruleChanges("out", last.Out, next.Out)), "; ")
}

// marked returns the items of a list that another lacks, each after a mark.
func marked(mark string, list, other []string) (all []string) {
	for _, item := range list {
		if !slices.Contains(other, item) {
			all = append(all, mark+item)
		}
	}
	return all
}

// ruleChanges lists the rules between the unchanged beginning and the unchanged end of a list. So it also shows a new order.
func ruleChanges(direction string, last, next []v1.FirewallRule) (all []string) {
	before, after := ruleTexts(last), ruleTexts(next)
	same := 0
	for same < min(len(before), len(after)) && before[same] == after[same] {
		same++
	}
	before, after = before[same:], after[same:]
	for len(before) > 0 && len(after) > 0 && before[len(before)-1] == after[len(after)-1] {
		before, after = before[:len(before)-1], after[:len(after)-1]
	}
	for i, text := range before {
		all = append(all, fmt.Sprintf("-%s %d %s", direction, same+i+1, text))
	}
	for i, text := range after {
		all = append(all, fmt.Sprintf("+%s %d %s", direction, same+i+1, text))
	}
	return all
}

func ruleTexts(rules []v1.FirewallRule) (all []string) {
	for _, r := range rules {
		var words []string
		for _, part := range []struct {
			word  string
			items []string
		}{{"allow", r.Allow}, {"deny", r.Deny}, {"from", r.From}, {"to", r.To}} {
			if len(part.items) > 0 {
				words = append(words, part.word, strings.Join(part.items, ","))
			}
		}
		if r.Comment != "" {
			words = append(words, fmt.Sprintf("(%s)", r.Comment))
		}
		all = append(all, strings.Join(words, " "))
	}
	return all
}
