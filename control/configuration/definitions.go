package configuration

import (
	"cmp"
	"context"
	"encoding/json"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/config/settings"
	"ringo/control/cluster/peers"
	"ringo/control/event"
	"ringo/control/fault"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/internal/limits"
	"ringo/node"
)

// Definitions edits single entries of the lists of ringo.yaml that all nodes of a cluster should have
// alike: in the cluster's text on a member, and else in the node's own.
type Definitions struct {
	Node    *node.Node
	Cluster *peers.Cluster
	Users   *users.Registry
	Locks   *version.Locks
	Events  *event.Feed
	Shared  *Shared
}

// Put adds or replaces an entry. value is a struct whose JSON has the keys of ringo.yaml.
func (d *Definitions) Put(ctx context.Context, u users.User, list, name string, value any) (v1.Applied, error) {
	defer d.Locks.Lock("definitions")()
	put := func(t *settings.Tree) error { return PutValue(t, list, name, value) }
	if next, err := d.Preview(put); err == nil { // if Preview fails, edit reports the error
		if err := d.Shared.checkNewBundle(next); err != nil {
			return v1.Applied{}, byFields(err)
		}
	}
	return d.edit(ctx, u, list, d.Cluster.Joined(), put)
}

// Change applies change to the cluster's settings, or to ringo.yaml if the node is in no cluster. change also
// receives this node's configuration as it follows from that text.
func (d *Definitions) Change(ctx context.Context, u users.User, list string, change func(*bundle.Bundle, *settings.Tree) error) (v1.Applied, error) {
	defer d.Locks.Lock("definitions")()
	shared := d.Cluster.Joined()
	return d.edit(ctx, u, list, shared, func(t *settings.Tree) error {
		b := d.Current()
		if !shared {
			return change(b, t)
		}
		r, err := d.Shared.render(settings.Shared{Tree: t}) // this node may not have applied the cluster's latest settings yet
		if err == nil && !d.Node.Config.Is(r.text) {
			b, err = d.Node.Config.Parse(r.text)
		}
		if err != nil {
			return byFields(err)
		}
		return change(b, t)
	})
}

// PutValue adds or replaces an entry of a list. The JSON encoding of value supplies its keys.
func PutValue(t *settings.Tree, list, name string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return t.PutJSON(list, name, text)
}

// Preview returns the configuration that this node would have after change, without storing anything.
func (d *Definitions) Preview(change func(*settings.Tree) error) (*bundle.Bundle, error) {
	text, _, err := d.Node.Config.Text()
	if err != nil {
		return nil, err
	}
	t, err := settings.Read(text)
	if err == nil {
		err = change(t)
	}
	if err == nil {
		text, err = t.Text()
	}
	if err != nil {
		return nil, err
	}
	b, err := d.Node.Config.Parse(text)
	return b, byFields(err)
}

// Delete removes an entry, from where it is defined.
func (d *Definitions) Delete(ctx context.Context, u users.User, list, name string) (v1.Applied, error) {
	defer d.Locks.Lock("definitions")()
	return d.edit(ctx, u, list, d.IsShared(list, name), func(t *settings.Tree) error {
		if !t.Delete(list, name) {
			return errcode.NotFound.New(list+" has no entry "+limits.Quote(name), "")
		}
		return nil
	})
}

// Edit changes an entry where it is defined.
func (d *Definitions) Edit(ctx context.Context, u users.User, list, name string, change func(*settings.Tree) error) (v1.Applied, error) {
	defer d.Locks.Lock("definitions")()
	return d.edit(ctx, u, list, d.IsShared(list, name), change)
}

// CheckUnused fails if VMs in this node's ringo.yaml use an entry. The error names them.
func (d *Definitions) CheckUnused(list, name string) error {
	var vms []*bundle.VM
	for _, v := range d.Current().VMs {
		vms = append(vms, &v)
	}
	return refuseDeletions(errcode.Conflict, []settings.Change{{Action: settings.Deleted, Key: list, Name: name}}, vms)
}

// IsShared reports whether the cluster defines an entry.
func (d *Definitions) IsShared(list, name string) bool {
	_, shared, err := d.Shared.sharedSettings()
	return err == nil && shared.Line(list, name, "", "") != 0
}

func (d *Definitions) edit(ctx context.Context, u users.User, list string, shared bool, change func(*settings.Tree) error) (v1.Applied, error) {
	defer d.Events.Changed(list)
	if !shared {
		defer d.Locks.Lock("settings")()
		return v1.Applied{}, byFields(d.Node.Editor.Change(change))
	}
	last, next, err := d.Shared.sharedSettings()
	if err == nil {
		err = change(next.Tree)
	}
	if err != nil {
		return v1.Applied{}, err
	}
	own, err := d.Shared.render(next)
	if err == nil {
		err = byFields(d.Node.Config.Validate(own.text))
	}
	if err != nil {
		return v1.Applied{}, err
	}
	text, err := next.Text()
	if err != nil {
		return v1.Applied{}, err
	}
	done, err := d.Shared.Apply(ctx, u, text, func(current string) error {
		if current != d.Users.Keyed(last) {
			return errcode.Conflict.New("the cluster's settings were changed meanwhile", "try again")
		}
		return nil
	}, false)
	return v1.Applied{Warnings: done.Warnings}, err
}

// byFields words the problems of a ringo.yaml for a user who has given only the fields of one entry.
func byFields(err error) error {
	return fault.WithoutLines(fault.InText(err), func(key string) string {
		_, field, _ := strings.Cut(key, "].")
		return field
	})
}

// Current returns the configuration in effect, or an empty one if the node has
// none.
func (d *Definitions) Current() *bundle.Bundle {
	return cmp.Or(d.Node.Config.Bundle(), &bundle.Bundle{})
}

// Needing returns a description of each entry that uses a secret.
func (d *Definitions) Needing(secret string) (all []string) {
	b := d.Current()
	for _, r := range b.Receivers {
		if r.Secret == secret {
			all = append(all, "receiver "+r.Name)
		}
	}
	for _, l := range b.Logins {
		if l.Secret == secret {
			all = append(all, "directory "+l.Name)
		}
	}
	for _, t := range b.BackupTargets {
		if t.Secret == secret || t.Key == secret {
			all = append(all, "backup target "+t.Name)
		}
	}
	return all
}
