package configuration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/cluster/member"
	"ringo/config/settings"
	"ringo/control/cluster/peers"
	"ringo/control/fault"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/internal/lazyregexp"
	"ringo/internal/limits"
	"ringo/internal/panics"
	"ringo/internal/release"
	"ringo/internal/wait"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/health"
	"ringo/node/log"
	"ringo/node/store"
)

const (
	// confirmInterval is how often the other nodes are asked about a network change that is on trial here.
	confirmInterval = 250 * time.Millisecond
	// retryInterval is between two attempts to follow, after an obstacle that may pass.
	retryInterval = 5 * time.Second
	// tryAgain follows the reason for a rollback.
	tryAgain = "; correct it, or set it back and then try again"
)

// Shared has the networks, SANs and pools that a cluster defines for all of its nodes. The text is in
// the cluster's state. Each node renders it into its own ringo.yaml, and so boots with it.
type Shared struct {
	Node    *node.Node
	Cluster *peers.Cluster
	Users   *users.Registry
	Locks   *version.Locks
	Log     *log.Source

	problem atomic.Pointer[health.Problem] // why this node's ringo.yaml does not follow
	asked   atomic.Pointer[string]         // the last text that a user has given this node
	trial   atomic.Pointer[time.Time]      // the deadline of the last network change that has come from another node
	trials  wait.Signal                    // fires when trial changes
}

// Problems reports why this node's ringo.yaml differs from the cluster's settings, if it does.
func (s *Shared) Problems() []health.Problem {
	if p := s.problem.Load(); p != nil {
		return []health.Problem{*p}
	}
	return nil
}

// Get returns the text without its secrets.
func (s *Shared) Get() (v1.Settings, error) {
	text, shared, err := s.sharedSettings()
	if err != nil {
		return v1.Settings{}, err
	}
	shown, err := store.Secrets.Text(shared.Tree)
	return v1.Settings{Text: string(shown), Version: s.Users.Keyed(text)}, err
}

func (s *Shared) sharedSettings() (text string, shared settings.Shared, err error) {
	m, err := s.Cluster.Membership()
	if err == nil {
		text, err = m.Settings()
	}
	if err == nil {
		shared, err = settings.ReadShared([]byte(text))
	}
	return text, shared, err
}

// Apply replaces the text, if every node that answers takes it. With dryRun it only says what would change.
func (s *Shared) Apply(ctx context.Context, u users.User, text []byte, pre version.Precondition, dryRun bool) (v1.SharedChanges, error) {
	last, was, err := s.sharedSettings()
	if err == nil {
		err = pre.Check(s.Users.Keyed(last))
	}
	if err != nil {
		return v1.SharedChanges{}, err
	}
	if err := checkSharedSize(text); err != nil {
		return v1.SharedChanges{}, errcode.Invalid.New(advice.Text(err), "shorten comments, or merge firewall rules by lists of services and by address sets")
	}
	text = store.Secrets.Restore(text, was.Tree)
	next, err := s.read(text, was)
	if err != nil {
		return v1.SharedChanges{}, errcode.Invalid.New(advice.Text(err), "")
	}
	changes := withoutRenames(settings.Diff(was.Tree, next.Tree), next.Tree)
	if err := cmp.Or(s.checkHAVMs(changes), s.checkSANs(changes)); err != nil {
		return v1.SharedChanges{}, err
	}
	if r, err := s.render(next); err == nil { // if render fails, checkAll reports the error
		if err := s.checkNewValues(r.text); err != nil {
			return v1.SharedChanges{}, errcode.Invalid.New(s.explain(err, next, r.tree), "")
		}
		if err := s.checkHANICs(changes, r.text); err != nil {
			return v1.SharedChanges{}, err
		}
	}
	done, err := s.checkAll(ctx, u, text)
	if err == nil && last == "" {
		err = refuseLost(done.Changes)
	}
	if err != nil || dryRun {
		return done, err
	}
	if len(strings.TrimSpace(string(text))) == 0 {
		text = []byte("{}\n") // an empty text would delete nothing
	}
	s.asked.Store(new(string(text)))
	if err := s.Cluster.Commit(ctx, func(ctx context.Context, m *member.Member) error { return m.SetSettings(ctx, last, string(text)) }); err != nil {
		return v1.SharedChanges{}, err
	}
	_ = s.follow() // a failure appears among the node's problems
	return done, nil
}

func checkSharedSize(text []byte) error {
	if len(text) > limits.SharedBytes {
		return fmt.Errorf("the cluster's settings would have %d bytes, at most %d are allowed", len(text), limits.SharedBytes)
	}
	return nil
}

// readShared parses a text from a user or from another node.
func readShared(text []byte) (settings.Shared, error) {
	if err := checkSharedSize(text); err != nil {
		return settings.Shared{}, err
	}
	return settings.ReadShared(text)
}

// read parses a user's text.
func (s *Shared) read(text []byte, was settings.Shared) (settings.Shared, error) {
	shared, err := readShared(text)
	if err != nil {
		return shared, err
	}
	return shared, shared.CheckNodes(append(s.Cluster.OtherNodes(), s.Cluster.Self), was)
}

// checkAll asks each node what a text would change there.
func (s *Shared) checkAll(ctx context.Context, u users.User, text []byte) (v1.SharedChanges, error) {
	all, err := s.Check(text)
	if err != nil {
		return all, err
	}
	ctx, cancel := context.WithTimeout(ctx, 3*peers.Timeout)
	defer cancel()
	others := s.Cluster.OtherNodes()
	answers, errs := make([]v1.SharedChanges, len(others)), make([]error, len(others))
	var asking panics.Group
	for i, name := range others {
		asking.Go(func() { answers[i], errs[i] = s.Cluster.Peers.API(u, name).CheckShared(ctx, string(text)) })
	}
	asking.Wait()
	for i, name := range others {
		if e, ok := errors.AsType[*v1.Error](errs[i]); ok && e.Status == errcode.Invalid.Status() {
			return v1.SharedChanges{}, e
		} else if errs[i] != nil {
			all.Warnings = append(all.Warnings, fmt.Sprintf("node %s has not checked it, and takes it when it can: %s", name, fault.Summary(errs[i])))
		}
		all.Changes, all.Warnings = append(all.Changes, answers[i].Changes...), append(all.Warnings, answers[i].Warnings...)
	}
	return all, nil
}

// Check returns what a text would change on this node.
func (s *Shared) Check(text []byte) (v1.SharedChanges, error) {
	all := v1.SharedChanges{Changes: []v1.NodeChange{}}
	shared, err := readShared(text)
	if err != nil {
		return all, errcode.Invalid.New(advice.Text(err), "")
	}
	if err := s.Node.Level().Require(release.Level04, "NTP, syslog or a UPS for the whole cluster"); err != nil && shared.HasServices() {
		return all, err
	}
	err = repeatIfChanged(func() (err error) {
		all, err = s.preview(shared)
		return err
	})
	return all, err
}

// preview returns what the cluster's definitions would change in this node's ringo.yaml.
func (s *Shared) preview(shared settings.Shared) (v1.SharedChanges, error) {
	all := v1.SharedChanges{Changes: []v1.NodeChange{}}
	r, err := s.render(shared)
	if err != nil {
		return all, err
	}
	changes, err := s.Node.Editor.Preview(r.text, r.seen)
	if err == nil {
		err = checkUplinks(s.Node, r.text)
	}
	if errors.Is(err, release.ErrNotFinal) || errors.Is(err, store.ErrChanged) {
		return all, err // it has its own code and advice
	} else if err != nil {
		return all, errcode.Invalid.New(s.explain(s.explainRefusal(r.text, err), shared, r.tree), "")
	}
	if r.withheld != "" {
		all.Warnings = []string{"node " + s.Cluster.Self + ": " + r.withheld + tryAgain}
	}
	if slices.ContainsFunc(changes, func(c settings.Change) bool { return c.Key == "networks" }) {
		for _, warning := range interruptions(s.Node, r.text) {
			all.Warnings = append(all.Warnings, "node "+s.Cluster.Self+": "+warning)
		}
	}
	for _, c := range changes {
		all.Changes = append(all.Changes, v1.NodeChange{Node: s.Cluster.Self, SettingsChange: v1.SettingsChange(c)})
	}
	return all, nil
}

// rendering is this node's ringo.yaml with the cluster's definitions.
type rendering struct {
	text     []byte
	tree     *settings.Tree
	seen     string // the version that it is made of
	withheld string // why it lacks a change of the networks; empty if it does not
}

func (s *Shared) render(shared settings.Shared) (r rendering, err error) {
	if r.text, r.seen, err = s.Node.Config.Text(); err != nil {
		return r, err
	}
	if r.tree, err = settings.Read(r.text); err != nil {
		return r, err
	}
	now, _ := settings.Read(r.text)
	shared.Render(r.tree, s.Cluster.Self)
	r.withheld = s.Node.Rollback.Withhold(now, r.tree)
	r.text, err = r.tree.Text()
	return r, err
}

var problemKey = lazyregexp.New(`^([a-z-]+)\[(\d+)\]\.?([a-z-]*)`)

// explain returns what is wrong with the rendered ringo.yaml t, by the lines of the cluster's text.
func (s *Shared) explain(err error, shared settings.Shared, t *settings.Tree) string {
	problems, ok := errors.AsType[bundle.Problems](err)
	if !ok {
		return "node " + s.Cluster.Self + ": " + fault.Summary(err)
	}
	var lines []string
	for _, p := range problems {
		where := p.Key
		if m := problemKey.FindStringSubmatch(p.Key); m != nil {
			place, _ := strconv.Atoi(m[2])
			name := strings.Join(t.Names(m[1], []int{place}), "")
			where = strings.TrimSuffix(m[1]+": "+name+": "+m[3], ": ")
			if line := shared.Line(m[1], name, s.Cluster.Self, m[3]); line > 0 {
				where = fmt.Sprintf("line %d: %s", line, where)
			}
		}
		lines = append(lines, fmt.Sprintf("%s: on node %s: %s", where, s.Cluster.Self, p.Msg))
	}
	return strings.Join(lines, "\n")
}

// Run keeps this node's ringo.yaml in line with the cluster's text, until ctx ends.
func (s *Shared) Run(ctx context.Context) {
	followed := ""
	own := s.Node.Config.Bundle()
	again := false
	tried := time.Time{}
	s.trial.Store(new(s.Node.Rollback.Status().Deadline)) // of a trial that a restart has interrupted
	if s.Cluster.Member == nil {
		return
	}
	cluster, config, trials := s.Cluster.Member.Watch(), s.Node.Config.Watch(), s.trials.Watch()
	defer cluster.Close()
	defer config.Close()
	defer trials.Close()
	for {
		current := s.Cluster.Leased()
		text, _ := s.Cluster.Member.Settings()
		if text == "" {
			followed = ""
			s.problem.Store(nil)
		} else if current && (text != followed || own != s.Node.Config.Bundle() || again && time.Since(tried) >= retryInterval) {
			err := s.follow() // it is among the node's problems
			again = errors.Is(err, errdefs.ErrInUse) || errors.Is(err, errdefs.ErrCutOff) || errors.Is(err, release.ErrNotFinal)
			followed, own, tried = text, s.Node.Config.Bundle(), time.Now()
		}
		s.confirmByPeers(ctx)

		var due <-chan time.Time // an idle node has no timer
		if trial := s.Node.Rollback.Status(); trial.Unreached || time.Now().Before(trial.Deadline) {
			due = time.After(confirmInterval)
		} else if again && current && text != "" {
			due = time.After(retryInterval - time.Since(tried))
		}
		select {
		case <-cluster.C:
		case <-config.C:
		case <-trials.C:
		case <-due:
		case <-ctx.Done():
			return
		}
	}
}

// follow renders the cluster's text into this node's ringo.yaml.
func (s *Shared) follow() error {
	defer s.Locks.Lock("settings")()
	defined, shared, err := s.sharedSettings()
	if err != nil || defined == "" {
		return err
	}
	var r rendering
	err = repeatIfChanged(func() (err error) {
		r, err = s.takeOver(defined, shared)
		return err
	})
	why := r.withheld + tryAgain
	switch {
	case err != nil:
		why = s.explain(err, shared, r.tree)
		if repeatIfChanged(func() error { return s.followFirewall(shared) }) != nil {
			why += "; the firewall's rules are outdated too"
		}
	case r.withheld == "":
		s.Node.Rollback.Forget()
		s.problem.Store(overrideProblem(r.tree))
		return nil
	}
	why = log.Printable("the cluster's networks, SANs and pools cannot be taken over: " + why)
	if last := s.problem.Swap(new(health.Warningf(health.Settings, "", "%s", why))); last == nil || last.Text != why {
		s.Log.Logf(log.LevelError, "%s", why)
	}
	return err
}

// takeOver stores this node's ringo.yaml with the cluster's definitions. defined is their text.
func (s *Shared) takeOver(defined string, shared settings.Shared) (rendering, error) {
	r, err := s.render(shared)
	if err != nil || s.Node.Config.Is(r.text) {
		return r, err
	}
	before := s.Node.Rollback.Status().Deadline
	err = s.Node.Editor.Apply(r.text, r.seen)
	if now, asked := s.Node.Rollback.Status().Deadline, s.asked.Load(); !now.Equal(before) && (asked == nil || *asked != defined) {
		s.trial.Store(&now)
		s.trials.Notify()
	}
	return r, err
}

// repeatIfChanged runs a step that reads ringo.yaml, and then checks or stores a text made from it. If the file has
// changed in between, the step runs again. The user has not seen the version that it read, so the conflict is not theirs.
func repeatIfChanged(step func() error) error {
	for {
		if err := step(); !errors.Is(err, store.ErrChanged) {
			return err
		}
	}
}

// followFirewall applies only the cluster's firewall settings. It is the fallback when the full settings cannot be
// applied: a problem with a network or pool must not leave VMs without their firewall.
func (s *Shared) followFirewall(shared settings.Shared) error {
	text, seen, err := s.Node.Config.Text()
	if err != nil {
		return err
	}
	tree, err := settings.Read(text)
	if err != nil {
		return err
	}
	shared.RenderFirewall(tree)
	if text, err = tree.Text(); err != nil || s.Node.Config.Is(text) {
		return err
	}
	return s.Node.Editor.Apply(text, seen)
}

// checkOwn refuses a ringo.yaml that changes what the cluster defines, since the node would undo the change. A
// node without a lease accepts it, because the cluster's definitions may be what cuts it off.
func (s *Shared) checkOwn(text []byte) error {
	defined, shared, err := s.sharedSettings()
	if err != nil || defined == "" || !s.Cluster.Leased() {
		return nil
	}
	asked, err := settings.Read(text)
	if err != nil {
		return nil // the node says what is wrong with the text
	}
	current, _, err := s.Node.Config.Text()
	if err != nil {
		return err
	}
	now, _ := settings.Read(current)
	undone, _ := settings.Read(text)
	masked, _ := store.Secrets.Text(shared.Tree)
	shared, _ = settings.ReadShared(masked)
	shared.Render(undone, s.Cluster.Self)
	changed := settings.Diff(now, asked)
	for _, c := range settings.Diff(asked, undone) {
		switch {
		case !slices.ContainsFunc(changed, func(o settings.Change) bool { return o.Key == c.Key && o.Name == c.Name }):
		case c.Key == "node":
			return errcode.Conflict.Suggest("node: the cluster defines "+strings.Join(c.Keys, ", "), remedy.SetClusterServices)
		default:
			return errcode.Conflict.Suggest(strings.TrimSuffix(fmt.Sprintf("%s: %s is defined by the cluster: %s", c.Key, c.Name, strings.Join(c.Keys, ", ")), ": "),
				remedy.ApplyClusterSettings)
		}
	}
	return nil
}
