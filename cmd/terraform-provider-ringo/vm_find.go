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

// findVM finds a VM wherever it has moved; nil if it certainly does not exist. It goes by the ID. For a state without
// one it goes by the name and the UUID, or else by the UUID alone.
func findVM(o *operation, state object) (*placedVM, error) {
	search := searchVM
	if state.text("id") != "" {
		search = searchByID
	}
	v, err := search(o, state)
	if v == nil && err == nil { // it may have passed the search during a migration
		v, err = search(o, state)
	}
	if v == nil && err == nil && state.text("id") == "" && state.text("uuid") != "" {
		return searchRenamed(o, state)
	}
	return v, err
}

// searchByID finds a VM under any name, and never takes a namesake or a copy for it.
func searchByID(o *operation, state object) (*placedVM, error) {
	all, err := o.cluster(o.ctx)
	if err != nil {
		return nil, err
	}
	id := state.text("id")
	var elsewhere *placedVM
	for _, node := range nodesToAsk(o, all, func(v v1.ClusterVM) bool { return v.ID == id }) {
		v, err := getOn(o, all, node, "id:"+id)
		switch {
		case notFound(err):
		case err != nil:
			return nil, fmt.Errorf("node %s: %w", node, err)
		case v.Protected || node == state.text("node"):
			return &placedVM{v, node}, nil
		default:
			elsewhere = &placedVM{v, node}
		}
	}
	if elsewhere != nil {
		return elsewhere, nil
	}
	return nil, checkAbsent(all, state.text("node"))
}

// nodesToAsk returns the nodes that have a wanted VM. The last is the provider's own, since every member answers for
// an HA VM that is off, or whose node is lost.
func nodesToAsk(o *operation, all v1.Cluster, wanted func(v1.ClusterVM) bool) []string {
	nodes := []string{o.self()}
	for _, v := range all.VMs {
		if wanted(v) && v.Node != "" && v.State != v1.StateUnknown && v.Node != o.self() {
			nodes = slices.Insert(nodes, 0, v.Node)
		}
	}
	return nodes
}

// getOn asks one node for a VM.
func getOn(o *operation, all v1.Cluster, node, name string) (v1.VM, error) {
	api := o.on(node)
	if len(all.Members) > 1 {
		api = api.On(node) // otherwise the connected node would answer for another node's VM
	}
	return api.VMs().Get(o.ctx, name)
}

// searchRenamed looks for a VM under another name. A copy may have the UUID too, such as a replica or a
// restored backup, so the VM must also have the disks of the state.
func searchRenamed(o *operation, state object) (*placedVM, error) {
	all, err := o.cluster(o.ctx)
	if err != nil {
		return nil, err
	}
	every, err := listVMs(o, all)
	if err != nil {
		return nil, err
	}
	found := slices.DeleteFunc(every, func(v placedVM) bool {
		return v.Latest().UUID != state.text("uuid") || !sharesDisk(state, definedObject(v.Latest()))
	})
	switch len(found) {
	case 0:
		return nil, nil
	case 1:
		return &found[0], nil
	}
	return nil, fmt.Errorf("the VMs %s and %s both have its UUID; remove it from the state, and import one", found[0].Name, found[1].Name)
}

// listVMs returns the VMs of all nodes, and the HA VMs that are on none.
func listVMs(o *operation, all v1.Cluster) (every []placedVM, err error) {
	placed := map[string]bool{}
	for _, m := range all.Members {
		list, err := o.on(m.Name).VMs().List(o.ctx)
		if err != nil {
			return nil, fmt.Errorf("node %s: %w", m.Name, err)
		}
		for _, v := range list {
			every, placed[v.Name] = append(every, placedVM{v, m.Name}), placed[v.Name] || v.Protected
		}
	}
	for _, x := range all.VMs {
		if !x.Protected || placed[x.Name] {
			continue
		}
		if v, err := o.on("").VMs().Get(o.ctx, x.Name); err == nil {
			every = append(every, placedVM{v, o.self()})
		} else if !notFound(err) {
			return nil, err
		}
	}
	return every, nil
}

// sharesDisk reports whether two VMs have a disk in common, or the first has none.
func sharesDisk(a, b object) bool {
	for _, x := range a.child("disks") {
		for _, y := range b.child("disks") {
			if backendOf(asObject(x)) == backendOf(asObject(y)) {
				return true
			}
		}
	}
	return len(a.child("disks")) == 0
}

func searchVM(o *operation, state object) (*placedVM, error) {
	name, uuid, last := state.text("name"), state.text("uuid"), state.text("node")
	all, err := o.cluster(o.ctx)
	if err != nil {
		return nil, err
	}
	var found []placedVM
	for _, node := range nodesToAsk(o, all, func(v v1.ClusterVM) bool { return v.Name == name }) {
		v, err := getOn(o, all, node, name)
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
