package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	v1 "ringo/api/v1"
)

// placedVM is a VM with the node that answers for it.
type placedVM struct {
	v1.VM
	node string
}

// on reports whether the VM runs, or the cluster is about to start it.
func (v *placedVM) on() bool {
	switch v.State {
	case v1.StateRunning, v1.StatePaused:
		return true
	case v1.StateCreated:
		return v.Protected
	}
	return v.RestartAt != nil || v.Protected && v.Starts == 0 && v.Reason != ""
}

// findVM finds a VM by name and UUID wherever it has moved; nil if it certainly does not exist.
func findVM(o *operation, state object) (*placedVM, error) {
	v, err := searchVM(o, state)
	if v == nil && err == nil { // it may have passed the search during a migration
		return searchVM(o, state)
	}
	return v, err
}

func searchVM(o *operation, state object) (*placedVM, error) {
	name, uuid, last := state.text("name"), state.text("uuid"), state.text("node")
	all, err := o.cluster(o.ctx)
	if err != nil {
		return nil, err
	}
	nodes := []string{o.self()} // every member answers for an HA VM that is off, or whose node is lost
	for _, v := range all.VMs {
		if v.Name == name && v.Node != "" && v.State != v1.StateUnknown && v.Node != o.self() {
			nodes = slices.Insert(nodes, 0, v.Node)
		}
	}
	var found []placedVM
	for _, node := range nodes {
		v, err := o.on(node).VMs().Get(o.ctx, name)
		switch {
		case notFound(err):
		case err != nil:
			return nil, fmt.Errorf("node %s: %w", node, err)
		case uuid != "" && v.Latest().UUID != uuid:
		case v.Protected || node == last:
			return &placedVM{v, node}, nil
		case uuid != "" || last == "" || state["memory"] != nil: // not in an import of NODE:NAME
			found = append(found, placedVM{v, node})
		}
	}
	switch {
	case len(found) > 1:
		return nil, fmt.Errorf("the nodes %s and %s both have such a VM; import it as NODE:NAME", found[0].node, found[1].node)
	case len(found) == 0:
		return nil, checkAbsent(all, last)
	case uuid == "" && last != "": // a namesake must not stand in for a VM whose node is down
		return &found[0], checkAbsent(all, last)
	}
	return &found[0], nil
}

// withVM calls a function with the current state of a VM, again if that has changed meanwhile.
func withVM(o *operation, state object, f func(*placedVM) error) error {
	return retryStale(o.ctx, func() error {
		v, err := findVM(o, state)
		if v == nil || err != nil {
			return cmp.Or(err, errors.New("it exists no more"))
		}
		return f(v)
	})
}
