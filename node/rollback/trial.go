package rollback

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/config/settings"
	"ringo/internal/wait"
	"ringo/node/store"
)

// checkTime is between two looks at a trial.
const checkTime = 100 * time.Millisecond

// trial is a change that may cut the node off.
type trial struct {
	Times
	guard                 *Guard
	last, next            *store.Draft
	management, heartbeat bool     // the roles that it endangers
	resumed               bool     // the node has started with it
	had                   []string // the contacts before it

	// Guard.mu guards the rest.
	restoring bool // ringo.yaml is being changed back
	reason    string
}

// run puts the change into effect, and keeps it or rolls it back.
func (t *trial) run(deadline time.Time) {
	g := t.guard
	defer g.env.Log.Recover("the trial of a network change")
	if !t.resumed && !t.takeEffect() {
		return
	}
	g.env.Log.Infof("the change of the networks is on trial, and is rolled back unless the node is reached within %v", t.Limit)
	for began := time.Now(); wait.Sleep(g.env.Life, checkTime); {
		var missing []string
		if len(t.had) > 0 {
			has := g.env.Contacts()
			missing = slices.DeleteFunc(slices.Clone(t.had), func(c string) bool { return slices.Contains(has, c) })
		}
		s := g.update(func(s *Status) {
			s.Missing = missing
			if s.Unreached {
				s.Missing = append(missing, "a request of an administrator")
			}
		})
		if len(s.Missing) == 0 && (len(t.had) == 0 || time.Since(began) >= t.Settle) {
			g.dropRecord() // before another trial can begin
			g.update(func(s *Status) { s.State = Kept })
			g.env.Log.Infof("the change of the networks is kept")
			return
		}
		if time.Now().After(deadline) {
			t.rollBack(fmt.Sprintf("after %v the node still lacked %s", t.Limit, strings.Join(s.Missing, ", ")))
			return
		}
	}
}

// takeEffect applies the change after the delay, unless the node powers off.
func (t *trial) takeEffect() bool {
	g := t.guard
	if t.heartbeat {
		t.had = g.env.Contacts()
		t.save()
	}
	if !wait.Sleep(g.env.Life, t.Delay) {
		return false
	}
	g.apply(t.next.Bundle.Networks)
	g.update(func(s *Status) { s.Unreached = t.management })
	return true
}

// rollBack restores the networks first, which cannot fail, and then ringo.yaml. Of a new network that
// VMs use by now, the switch stays.
func (t *trial) rollBack(reason string) {
	g := t.guard
	g.env.Log.Errorf("the change of the networks is rolled back: %s", reason)
	restored := false
	restore := func() (stay []bundle.Network) {
		restored, stay = true, t.added(g.used)
		g.apply(slices.Concat(t.last.Bundle.Networks, stay))
		g.update(func(s *Status) {
			s.State = RolledBack
			s.Unreached = false
			g.failed = t
			t.restoring = true
			t.reason = reason
			g.running = t.last // until Apply
		})
		return stay
	}
	err := g.env.Edit(func(tree *settings.Tree) (err error) {
		for _, name := range t.changed() {
			tree.CopyDefinition(t.last.Tree, "networks", name)
		}
		for _, d := range restore() {
			if err == nil {
				err = tree.Put("networks", d.Name, fmt.Appendf(nil, "name: %q\nmtu: %d\n", d.Name, d.MTU))
			}
		}
		return err
	})
	if !restored {
		restore()
	}
	g.update(func(*Status) { t.restoring = false })
	if err != nil {
		g.env.Log.Errorf("ringo.yaml still has the networks that were rolled back, and a restart tries them again; change them: %v", err)
	}
}

// used reports whether a VM has a NIC in a network, now or at its next start.
func (g *Guard) used(name string) bool {
	for _, w := range g.env.Networks.List() {
		if w.Name == name && len(w.Users()) > 0 {
			return true
		}
	}
	return slices.ContainsFunc(g.env.Config.Bundle().VMs, func(v bundle.VM) bool {
		return slices.ContainsFunc(v.NICs, func(n bundle.NIC) bool { return n.Network == name })
	})
}

// added returns the wanted ones of the new networks, without uplinks and addresses.
func (t *trial) added(wanted func(name string) bool) (all []bundle.Network) {
	for _, d := range t.next.Bundle.Networks {
		if !slices.ContainsFunc(t.last.Bundle.Networks, func(o bundle.Network) bool { return d.IsCalled(o.Name) }) && wanted(d.Name) {
			all = append(all, bundle.Network{Name: d.Name, MTU: d.MTU})
		}
	}
	return all
}

// changed names the networks that the change adds, changes or deletes.
func (t *trial) changed() (names []string) {
	last, next := t.last.Bundle.Networks, t.next.Bundle.Networks
	for _, d := range slices.Concat(last, next) {
		same := func(o bundle.Network) bool { return reflect.DeepEqual(o, d) }
		if !(slices.ContainsFunc(last, same) && slices.ContainsFunc(next, same)) && !slices.Contains(names, d.Name) {
			names = append(names, d.Name)
		}
	}
	return names
}

// Withhold keeps a change that was rolled back from returning. A cluster generates a node's ringo.yaml again and again,
// and would repeat the change. Withhold resets those networks in next to what they are in now. It returns the reason,
// or "" if next does not repeat the change.
func (g *Guard) Withhold(now, next *settings.Tree) string {
	g.mu.Lock()
	defer g.mu.Unlock()
	t := g.failed
	if t == nil {
		return ""
	}
	names := t.changed()
	for _, name := range names {
		failed, _ := t.next.Tree.Get("networks", name)
		if asked, _ := next.Get("networks", name); !bytes.Equal(asked, failed) {
			return ""
		}
	}
	for _, name := range names {
		next.CopyDefinition(now, "networks", name)
	}
	return fmt.Sprintf("the change of the network %s was rolled back: %s", strings.Join(names, ", "), t.reason)
}

// Forget lets the change that was rolled back be tried again.
func (g *Guard) Forget() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.failed != nil && !g.failed.restoring {
		g.failed = nil
	}
}
