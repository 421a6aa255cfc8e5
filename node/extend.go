package node

import (
	"reflect"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/node/log"
)

// extend applies a changed ringo.yaml, except for its VMs. New networks and pools are made at once.
// Changes to existing ones wait for the node's next start, because VMs may use them.
func (n *Node) extend(last, next *bundle.Bundle) {
	var later []string
	networks, changed := added(last.Networks, next.Networks, func(w bundle.Network) string { return w.Name })
	for _, name := range changed {
		later = append(later, "network "+name)
	}
	pools, changed := added(last.Pools, next.Pools, func(p bundle.Pool) string { return p.Name })
	for _, name := range changed {
		later = append(later, "pool "+name)
	}
	for _, err := range []error{n.Networks.Add(networks), n.Pools.Add(pools)} {
		if err != nil {
			n.Log.Errorf("%v", err)
		}
	}
	if len(later) > 0 {
		n.Log.Infof("changed from the next start of the node on: %s", strings.Join(later, ", "))
	}
	n.Log.SetLevel(log.ParseLevel(next.Node.LogLevel))
	n.startSyslog()
}

// added gives the entries that only next has, and the names of those that it changes or lacks.
func added[T any](last, next []T, name func(T) string) (more []T, changed []string) {
	for _, x := range next {
		if !slices.ContainsFunc(last, func(o T) bool { return name(o) == name(x) }) {
			more = append(more, x)
		}
	}
	for _, o := range last {
		if !slices.ContainsFunc(next, func(x T) bool { return reflect.DeepEqual(o, x) }) {
			changed = append(changed, name(o))
		}
	}
	return more, changed
}
