package control

import (
	"context"
	"encoding/json"
	"errors"
	"strings"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/member"
	"ringo/config/settings"
	"ringo/control/fault"
	"ringo/internal/limits"
)

// Definitions edits single entries of the lists of ringo.yaml that all nodes of a cluster should have
// alike: in the cluster's text on a member, and else in the node's own.
type Definitions struct {
	*env
	shared *Shared
}

// Put adds or replaces an entry. value is a struct whose JSON has the keys of ringo.yaml.
func (d *Definitions) Put(ctx context.Context, u User, list, name string, value any) (v1.Applied, error) {
	defer d.local.locks.Lock("definitions")()
	put := func(t *settings.Tree) error { return putValue(t, list, name, value) }
	if next, err := d.preview(put); err == nil { // edit reports what is wrong
		if err := d.checkNewBundle(next); err != nil {
			return v1.Applied{}, byFields(err)
		}
	}
	return d.edit(ctx, u, list, d.inCluster(), put)
}

func putValue(t *settings.Tree, list, name string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return t.PutJSON(list, name, text)
}

// preview returns what this node's ringo.yaml would be after a change.
func (d *Definitions) preview(change func(*settings.Tree) error) (*bundle.Bundle, error) {
	text, _, err := d.node.Config.Text()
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
	b, err := d.node.Config.Bundle().With(text)
	return b, byFields(err)
}

// Delete removes an entry, from where it is defined.
func (d *Definitions) Delete(ctx context.Context, u User, list, name string) (v1.Applied, error) {
	defer d.local.locks.Lock("definitions")()
	return d.edit(ctx, u, list, d.IsShared(list, name), func(t *settings.Tree) error {
		if !t.Delete(list, name) {
			return fault.New(fault.NotFound, list+" has no entry "+limits.Quote(name), "")
		}
		return nil
	})
}

// IsShared reports whether the cluster defines an entry.
func (d *Definitions) IsShared(list, name string) bool {
	_, shared, err := d.sharedSettings()
	return err == nil && shared.Line(list, name, "", "") != 0
}

func (e *env) inCluster() bool {
	return e.member != nil && !errors.Is(e.member.View(func(agent.View) {}), member.ErrNoCluster)
}

func (d *Definitions) edit(ctx context.Context, u User, list string, shared bool, change func(*settings.Tree) error) (v1.Applied, error) {
	defer d.local.Events.Changed(list)
	if !shared {
		defer d.local.locks.Lock("settings")()
		return v1.Applied{}, byFields(d.node.Editor.Change(change))
	}
	last, next, err := d.sharedSettings()
	if err == nil {
		err = change(next.Tree)
	}
	if err != nil {
		return v1.Applied{}, err
	}
	own, err := d.shared.render(next)
	if err == nil {
		err = byFields(d.node.Config.Validate(own.text))
	}
	if err != nil {
		return v1.Applied{}, err
	}
	text, err := next.Text()
	if err != nil {
		return v1.Applied{}, err
	}
	done, err := d.shared.Apply(ctx, u, text, func(current string) error {
		if current != d.keyed(last) {
			return fault.New(fault.Conflict, "the cluster's settings were changed meanwhile", "try again")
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
