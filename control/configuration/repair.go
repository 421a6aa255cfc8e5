package configuration

import (
	"fmt"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/config/settings"
	"ringo/control/version"
	"ringo/node"
	"ringo/node/health"
	"ringo/node/install"
)

// NetworkRepair is a change to a network that a user makes at the node's console.
type NetworkRepair struct {
	Name   string
	Create bool
	Values settings.Values
}

// Apply makes the change immediately, with no trial period and no rollback. The user at the console cannot be
// locked out, and a rollback might restore the settings that cut the node off. shared reports that the cluster
// defines the network; see settings.Tree.Override.
func (r NetworkRepair) Apply(n *node.Node, locks *version.Locks) (shared bool, err error) {
	defer locks.Lock("settings")()
	err = repeatIfChanged(func() (err error) {
		shared, err = r.apply(n)
		return err
	})
	return shared, err
}

func (r NetworkRepair) apply(n *node.Node) (shared bool, err error) {
	const list = "networks"
	text, seen, err := n.Config.Text()
	if err != nil {
		return false, err
	}
	t, err := settings.Read(text)
	if err != nil {
		return false, err
	}
	keys, err := r.Values.Definition(r.Name, nil)
	switch had, _ := t.Get(list, r.Name); {
	case err != nil:
	case r.Create && had != nil:
		err = errcode.Conflict.New(fmt.Sprintf("there is a network %s already; net set changes it", r.Name), "")
	case r.Create:
		if b := n.Config.Bundle(); b != nil && r.Values["uplinks"] != nil && r.Values["addresses"] != nil {
			install.DropPlaceholders(t, b) // on a blank machine, the placeholder networks hold all NICs
		}
		err = t.Put(list, r.Name, fmt.Appendf(nil, "name: %q\n", r.Name))
	case had == nil:
		err = errcode.NotFound.New(fmt.Sprintf("there is no network %q; net list shows them", r.Name), "")
	}
	if err == nil {
		err = t.Update(list, r.Name, keys)
	}
	if err != nil {
		return false, err
	}
	shared = t.Override(list, r.Name)
	if text, err = t.Text(); err == nil {
		err = checkUplinks(n, text)
	}
	if err != nil {
		return false, err
	}
	return shared, n.Rollback.WithoutTrial(func() error { return n.Editor.Apply(text, seen) })
}

// overrideProblem returns a health problem if networks were changed at the console and differ from the
// cluster's. Otherwise it returns nil.
func overrideProblem(t *settings.Tree) *health.Problem {
	names := t.Overridden("networks")
	if names == nil {
		return nil
	}
	p := health.Warningf(health.Settings, "", "the network %s was changed at the console, and differs from the cluster's definition", strings.Join(names, ", "))
	return new(p.Suggest(remedy.CorrectNetwork))
}
