package control

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/member"
	"ringo/config/settings"
	"ringo/control/fault"
	"ringo/control/version"
	"ringo/internal/wait"
	"ringo/node/log"
	"ringo/node/store"
)

const (
	// maxShared bounds the text of a cluster's settings, in bytes.
	maxShared = 64 << 10
	// followInterval is between two looks at that text.
	followInterval = 250 * time.Millisecond
)

// Shared has the networks, SANs and pools that a cluster defines for all of its nodes. The text is in
// the cluster's state. Each node renders it into its own ringo.yaml, and so boots with it.
type Shared struct {
	*env
	problem atomic.Pointer[string] // why this node's ringo.yaml does not follow
}

// Get gives the text without its secrets.
func (s *Shared) Get() (v1.Settings, error) {
	text, shared, err := s.sharedSettings()
	if err != nil {
		return v1.Settings{}, err
	}
	shown, err := store.Secrets.Text(shared.Tree)
	return v1.Settings{Text: string(shown), Version: s.keyed(text)}, err
}

func (e *env) sharedSettings() (text string, shared settings.Shared, err error) {
	m, err := e.membership()
	if err == nil {
		text, err = m.Settings()
	}
	if err == nil {
		shared, err = settings.ReadShared([]byte(text))
	}
	return text, shared, err
}

// Apply replaces the text, if every node that answers takes it. With dryRun it only says what would change.
func (s *Shared) Apply(ctx context.Context, u User, text []byte, pre version.Precondition, dryRun bool) (v1.SharedChanges, error) {
	last, was, err := s.sharedSettings()
	if err == nil {
		err = pre.Check(s.keyed(last))
	}
	if err != nil {
		return v1.SharedChanges{}, err
	}
	text = store.Secrets.Restore(text, was.Tree)
	next, err := s.read(text)
	if err != nil {
		return v1.SharedChanges{}, fault.New(fault.Invalid, err.Error(), "")
	}
	if err := s.checkHAVMs(settings.Diff(was.Tree, next.Tree)); err != nil {
		return v1.SharedChanges{}, err
	}
	done, err := s.checkAll(ctx, u, text)
	if err != nil || dryRun {
		return done, err
	}
	if len(strings.TrimSpace(string(text))) == 0 {
		text = []byte("{}\n") // an empty text would delete nothing
	}
	if err := s.commit(ctx, func(ctx context.Context, m *member.Member) error { return m.SetSettings(ctx, last, string(text)) }); err != nil {
		return v1.SharedChanges{}, err
	}
	_ = s.follow() // it is among the node's problems
	return done, nil
}

// read parses a user's text.
func (s *Shared) read(text []byte) (settings.Shared, error) {
	if len(text) > maxShared {
		return settings.Shared{}, fmt.Errorf("the text has %d bytes, at most %d are allowed", len(text), maxShared)
	}
	shared, err := settings.ReadShared(text)
	if err != nil {
		return shared, err
	}
	members := append(s.otherNodes(), s.keys.Name)
	return shared, shared.CheckNodes(func(name string) bool { return slices.Contains(members, name) })
}

// checkHAVMs refuses the deletion of what an HA VM uses, wherever that is.
func (s *Shared) checkHAVMs(changes []settings.Change) error {
	changes = slices.DeleteFunc(changes, func(c settings.Change) bool { return c.Action != settings.Deleted })
	if len(changes) == 0 {
		return nil
	}
	definitions := map[string]string{}
	_ = s.member.View(func(v agent.View) {
		if v.State != nil {
			for name, x := range v.VMs {
				definitions[name] = x.Definition
			}
		}
	})
	for name, text := range definitions {
		d, err := s.node.VMs.Validate(name, []byte(text))
		for _, c := range changes {
			if err == nil && uses(d, c) {
				return fault.New(fault.Conflict, fmt.Sprintf("%s: %s cannot be deleted, because the VM %s uses it", c.Key, c.Name, name), "")
			}
		}
	}
	return nil
}

func uses(d *bundle.VM, c settings.Change) bool {
	return c.Key == "networks" && slices.ContainsFunc(d.NICs, func(n bundle.NIC) bool { return n.Network == c.Name }) ||
		c.Key == "san" && slices.ContainsFunc(d.DisksAndMedia(), func(k bundle.Disk) bool { return strings.HasPrefix(k.SAN, c.Name+"/") })
}

// checkAll asks each node what a text would change there.
func (s *Shared) checkAll(ctx context.Context, u User, text []byte) (v1.SharedChanges, error) {
	all, err := s.Check(text)
	if err != nil {
		return all, err
	}
	ctx, cancel := context.WithTimeout(ctx, 3*peerTimeout)
	defer cancel()
	others := s.otherNodes()
	answers, errs := make([]v1.SharedChanges, len(others)), make([]error, len(others))
	var asking sync.WaitGroup
	for i, name := range others {
		asking.Go(func() { answers[i], errs[i] = s.peers.API(u, name).CheckShared(ctx, string(text)) })
	}
	asking.Wait()
	for i, name := range others {
		if e, ok := errors.AsType[*v1.Error](errs[i]); ok && e.Status == fault.Invalid {
			return v1.SharedChanges{}, e
		} else if errs[i] != nil {
			all.Warnings = append(all.Warnings, fmt.Sprintf("node %s has not checked it, and takes it when it can: %s", name, fault.Summary(errs[i])))
		}
		all.Changes = append(all.Changes, answers[i].Changes...)
	}
	return all, nil
}

// Check says what a text would change on this node.
func (s *Shared) Check(text []byte) (v1.SharedChanges, error) {
	all := v1.SharedChanges{Changes: []v1.NodeChange{}}
	shared, err := settings.ReadShared(text)
	if err != nil {
		return all, fault.New(fault.Invalid, err.Error(), "")
	}
	own, seen, t, err := s.render(shared)
	if err != nil {
		return all, err
	}
	changes, err := s.node.Editor.Preview(own, seen)
	if err != nil {
		return all, fault.New(fault.Invalid, s.explain(err, shared, t), "")
	}
	for _, c := range changes {
		all.Changes = append(all.Changes, v1.NodeChange{
			Node: s.keys.Name, SettingsChange: v1.SettingsChange(c), Restart: c.Action != settings.Added && c.Key != "san",
		})
	}
	return all, nil
}

// render gives this node's ringo.yaml with the cluster's definitions, and the version that it is made of.
func (s *Shared) render(shared settings.Shared) (text []byte, seen string, t *settings.Tree, err error) {
	if text, seen, err = s.node.Config.Text(); err != nil {
		return nil, "", nil, err
	}
	if t, err = settings.Read(text); err != nil {
		return nil, "", nil, err
	}
	shared.Render(t, s.keys.Name)
	text, err = t.Text()
	return text, seen, t, err
}

var problemKey = regexp.MustCompile(`^([a-z]+)\[(\d+)\]\.?([a-z-]*)`)

// explain says what is wrong with the rendered ringo.yaml t, by the lines of the cluster's text.
func (s *Shared) explain(err error, shared settings.Shared, t *settings.Tree) string {
	problems, ok := errors.AsType[bundle.Problems](err)
	if !ok {
		return "node " + s.keys.Name + ": " + err.Error()
	}
	var lines []string
	for _, p := range problems {
		where := p.Key
		if m := problemKey.FindStringSubmatch(p.Key); m != nil {
			place, _ := strconv.Atoi(m[2])
			name := strings.Join(t.Names(m[1], []int{place}), "")
			where = strings.TrimSuffix(m[1]+": "+name+": "+m[3], ": ")
			if line := shared.Line(m[1], name, s.keys.Name, m[3]); line > 0 {
				where = fmt.Sprintf("line %d: %s", line, where)
			}
		}
		lines = append(lines, fmt.Sprintf("%s: on node %s: %s", where, s.keys.Name, p.Msg))
	}
	return strings.Join(lines, "\n")
}

// Run keeps this node's ringo.yaml in line with the cluster's text, until ctx ends.
func (s *Shared) Run(ctx context.Context) {
	followed, own := "", s.node.Config.Bundle()
	for ok := s.member != nil; ok; ok = wait.Sleep(ctx, followInterval) {
		text, _ := s.member.Settings()
		if text == "" {
			followed = ""
			s.problem.Store(nil)
		} else if text != followed || own != s.node.Config.Bundle() { // a change here may remove an obstacle
			_ = s.follow() // it is among the node's problems
			followed, own = text, s.node.Config.Bundle()
		}
	}
}

// follow renders the cluster's text into this node's ringo.yaml.
func (s *Shared) follow() error {
	defer s.local.locks.Lock("settings")()
	defined, shared, err := s.sharedSettings()
	if err != nil || defined == "" {
		return err
	}
	for {
		text, seen, t, err := s.render(shared)
		if err == nil && !s.node.Config.Is(text) {
			err = s.node.Editor.Apply(text, seen)
		}
		switch {
		case errors.Is(err, store.ErrChanged):
			continue
		case err == nil:
			s.problem.Store(nil)
			return nil
		}
		why := log.Printable("the cluster's networks, SANs and pools cannot be taken over: " + s.explain(err, shared, t))
		if last := s.problem.Swap(&why); last == nil || *last != why {
			s.local.Log.Logf(log.LevelError, "%s", why)
		}
		return err
	}
}

// checkOwn refuses a ringo.yaml that changes what the cluster defines: the node would undo that.
func (e *env) checkOwn(text []byte) error {
	defined, shared, err := e.sharedSettings()
	asked, wrong := settings.Read(text)
	if err != nil || defined == "" || wrong != nil {
		return nil // the node says what is wrong with the text
	}
	current, _, err := e.node.Config.Text()
	if err != nil {
		return err
	}
	now, _ := settings.Read(current)
	undone, _ := settings.Read(text)
	masked, _ := store.Secrets.Text(shared.Tree)
	shared, _ = settings.ReadShared(masked)
	shared.Render(undone, e.keys.Name)
	changed := settings.Diff(now, asked)
	for _, c := range settings.Diff(asked, undone) {
		if slices.ContainsFunc(changed, func(o settings.Change) bool { return o.Key == c.Key && o.Name == c.Name }) {
			return fault.New(fault.Conflict, strings.TrimSuffix(fmt.Sprintf("%s: %s is defined by the cluster: %s", c.Key, c.Name, strings.Join(c.Keys, ", ")), ": "),
				"change it with ringoctl cluster export and ringoctl cluster apply")
		}
	}
	return nil
}
