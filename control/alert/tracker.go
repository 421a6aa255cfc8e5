package alert

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringo/api/v1"
	"ringo/control/alert/notify"
	"ringo/node/health"
)

const (
	// raiseDelay is how long after a problem was first seen it must be there to raise an alert.
	raiseDelay = 20 * time.Second
	// clearDelay is how long it must be gone to clear that. Each clear within flapWindow makes the next delay
	// four times as long, up to maxClearDelay.
	clearDelay    = time.Minute
	flapWindow    = 6 * time.Hour
	maxClearDelay = time.Hour
	// textInterval is how often a changed text of an open alert is stored.
	textInterval = time.Hour
	// adviceInterval replaces it if the advice has changed, because outdated advice can do harm.
	adviceInterval = 15 * time.Second

	// maxPerKind is how many alerts of a kind may be open. One with the object others stands for the rest.
	maxPerKind = 50
	others     = "others"
	maxText    = 600
	maxObject  = 200
)

const critical = string(health.Critical)

// finding is a problem that is there now.
type finding struct {
	v1.Alert
	delay time.Duration // before it is raised
	held  bool          // this ledger must not raise it now

	// texts holds the distinct problem texts by the node that reports them. Two nodes may word one problem
	// differently, so only the texts of one node, lead, are counted.
	texts map[string][]string
	lead  string
}

func (f *finding) problems() []string { return f.texts[f.lead] }

// findings merges the problems that are one alert.
type findings map[key]*finding

// add takes a problem of a node.
func (all findings) add(node string, p health.Problem, delay time.Duration, held bool) {
	a := v1.Alert{
		Kind: notify.Line(string(p.Kind), maxObject), Object: notify.Line(cmp.Or(p.Object, "node "+node), maxObject), Node: node,
		Severity: string(health.Warning), Text: notify.Line(p.Text, maxText),
	}
	if p.VM.Valid() {
		a.VMID = string(p.VM)
	}
	if a.Text == p.Text { // the advice does not describe a text that was cut
		a.Advice = p.Advice
	}
	if p.Cluster {
		a.Node = ""
	}
	if p.Severity == health.Critical {
		a.Severity = critical
	}
	if p.Kind == health.PoolFull { // each node names only its own VMs, and all use the same words
		node = ""
	}
	f := all[keyOf(a)]
	if f == nil {
		all[keyOf(a)] = &finding{a, delay, held, map[string][]string{node: {a.Text}}, node}
		return
	}
	f.delay, f.held = min(f.delay, delay), f.held && held
	if !slices.Contains(f.texts[node], a.Text) {
		f.texts[node] = append(f.texts[node], a.Text)
	}
	if len(f.texts[node]) > len(f.problems()) {
		f.lead = node
	}
	switch {
	case a.Severity == critical && f.Severity != critical:
		f.Alert = a
	case node == f.lead && !strings.Contains(f.Text, a.Text) && len(f.Text)+len(a.Text) < maxText:
		f.Text += "; " + a.Text
		f.Advice = v1.Advice{}
	}
}

// round is what a tracker needs to know of the present.
type round struct {
	now          time.Time
	found        findings
	silenced     func(v1.Alert) bool
	acknowledged func(*openAlert) bool
	// doubt returns how much longer a problem must be gone, because a node may not know of it yet; never if it cannot be cleared.
	doubt func(v1.Alert) time.Duration
	// node is the Node of the summary alerts, which stand for the problems beyond the limit of a kind.
	node string
	// failedOver names the lost nodes from which VMs have failed over since the last round.
	failedOver []string
}

// outdates reports whether a changed text of an open alert is stored in this round. A failover does not wait for
// textInterval, because the alert of a lost node counts the VMs that have not failed over.
func (r round) outdates(a *openAlert, f *finding) bool {
	if a.Kind == string(health.NodeLost) && slices.Contains(r.failedOver, a.Node) {
		return true
	}
	if a.Remedy != f.Remedy {
		return r.now.Sub(a.Written) >= adviceInterval
	}
	return r.now.Sub(a.Written) >= textInterval
}

const never = time.Duration(1 << 62)

// tracker debounces the problems of one ledger.
type tracker struct {
	pending  map[key]*candidate // seen, and not raised
	gone     map[key]time.Time  // open, and not seen since then
	grown    map[key]time.Time  // since when an open alert has had more problems than were sent
	returned map[key]bool       // open, and its problem was back after it was marked as ended
	changed  bool
	stepped  bool // false until the first round has ended
}

type candidate struct{ first, due, last time.Time }

func newTracker() *tracker {
	return &tracker{pending: map[key]*candidate{}, gone: map[key]time.Time{}, grown: map[key]time.Time{}, returned: map[key]bool{}}
}

// step brings a ledger up to date, and reports whether it has changed.
func (t *tracker) step(l *ledger, r round) bool {
	t.changed = false
	t.learnIDs(l, r)
	t.raise(l, r, t.due(l, r))
	l.Open = slices.DeleteFunc(l.Open, func(a openAlert) bool { return t.clear(l, r, a) })
	for i := range l.Open {
		a := &l.Open[i]
		t.confirm(r, a)
		t.markEnded(r, a)
		if f := r.found[keyOf(a.Alert)]; f != nil {
			t.update(l, r, a, f)
		}
	}
	t.stepped = true
	return t.changed
}

// learnIDs gives the open alerts of VMs the IDs that these have got since. They would be raised again otherwise.
func (t *tracker) learnIDs(l *ledger, r round) {
	ids := map[key]string{} // by the key without the ID
	for _, f := range r.found {
		ids[key{f.Kind, f.Object, f.Node}] = f.VMID
	}
	for i := range l.Open {
		a := &l.Open[i]
		if id := ids[keyOf(a.Alert)]; id != "" && a.VMID == "" {
			a.VMID, t.changed = id, true
		}
	}
}

// confirm marks an open alert as unconfirmed if its problem is not reported, and either the alert is older than this
// tracker or a node may not know of the problem. Only a report removes the mark.
func (t *tracker) confirm(r round, a *openAlert) {
	unconfirmed := r.found[keyOf(a.Alert)] == nil && (a.Unconfirmed || !t.stepped || r.doubt(a.Alert) > 0)
	if a.Unconfirmed != unconfirmed {
		a.Unconfirmed, t.changed = unconfirmed, true
	}
}

// markEnded marks an open alert whose problem is known to be gone. Lists show that at once, while the receivers wait
// for the clear. An alert whose problem has returned is not marked again, so one that comes and goes causes two writes.
func (t *tracker) markEnded(r round, a *openAlert) {
	k := keyOf(a.Alert)
	gone := r.found[k] == nil
	if a.Ended && !gone {
		t.returned[k] = true
	}
	if ended := gone && !a.Unconfirmed && !t.returned[k]; a.Ended != ended {
		a.Ended, t.changed = ended, true
	}
}

// due returns the findings that have lasted, the critical ones first.
func (t *tracker) due(l *ledger, r round) (all []v1.Alert) {
	maps.DeleteFunc(t.pending, func(k key, c *candidate) bool {
		return r.now.Sub(c.last) >= clearDelay || r.found[k] == nil && r.doubt(v1.Alert{Node: k.node}) == never
	})
	for k, f := range r.found {
		if f.held || l.has(k) {
			delete(t.pending, k)
			continue
		}
		c := t.pending[k]
		if c == nil {
			c = &candidate{first: r.now, due: r.now.Add(f.delay)}
			t.pending[k] = c
		}
		c.last = r.now
		if f.delay == 0 || !r.now.Before(c.due) {
			f.Since = stamp(c.first)
			all = append(all, f.Alert)
		}
	}
	slices.SortFunc(all, compare)
	return all
}

// compare puts critical alerts first.
func compare(a, b v1.Alert) int {
	return cmp.Or(cmp.Compare(a.Severity, b.Severity), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Object, b.Object), cmp.Compare(a.Node, b.Node))
}

// raise opens an alert for each due problem. Problems beyond maxPerKind of one kind share a single summary alert.
func (t *tracker) raise(l *ledger, r round, due []v1.Alert) {
	count, rest := map[string]int{}, map[string][]v1.Alert{}
	for _, a := range l.Open {
		count[a.Kind]++
	}
	for _, a := range due {
		count[a.Kind]++
		if count[a.Kind] <= maxPerKind {
			t.open(l, r, a)
		} else if !r.silenced(a) {
			rest[a.Kind] = append(rest[a.Kind], a)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(rest)) {
		a := rest[kind][0]
		a.VMID = ""
		a.Object, a.Node, a.Text = others, r.node, fmt.Sprintf("%d more of this kind, such as: %s", len(rest[kind]), a.Text)
		a.Advice = v1.Advice{}
		r.found[keyOf(a)] = (&finding{Alert: a})
		if !l.has(keyOf(a)) {
			t.open(l, r, a)
		}
	}
}

func (t *tracker) open(l *ledger, r round, a v1.Alert) {
	a.Silenced = r.silenced(a)
	e := l.record(v1.AlertRaised, a, r.now)
	o := openAlert{Alert: e.Alert, Written: stamp(r.now), Problems: len(r.found[keyOf(a)].problems())}
	o.Advice = a.Advice
	if !a.Silenced {
		o.Told, o.Seq = a.Severity, e.Seq
	}
	l.Open, t.changed = append(l.Open, o), true
	delete(t.pending, keyOf(a))
}

// update follows a problem that is still there. Its severity only rises.
func (t *tracker) update(l *ledger, r round, a *openAlert, f *finding) {
	rises := f.Severity == critical && a.Severity != critical
	if rises {
		a.Severity = critical
	}
	renamed := a.Object != f.Object
	a.Object = f.Object
	grows, text := t.grows(r, a, f), f.Text
	if grows {
		text = newFirst(f.problems(), a.Text)
	}
	tell := (grows || a.Told != a.Severity && !r.acknowledged(a)) && !r.silenced(a.Alert)
	if rises || tell || renamed || t.grown[keyOf(a.Alert)].IsZero() && a.Text != f.Text && r.outdates(a, f) {
		a.Text, a.Written, t.changed = text, stamp(r.now), true
		a.Advice = v1.Advice{}
		if text == f.Text {
			a.Advice = f.Advice
		}
	}
	if tell {
		what := v1.AlertEscalated
		if a.Told == "" {
			what = v1.AlertRaised
		}
		a.Silenced, a.Problems = false, max(a.Problems, len(f.problems()))
		a.Told, a.Seq = a.Severity, l.record(what, a.Alert, r.now).Seq
	}
}

// grows reports whether an open alert has covered more problems than ever before, for at least its delay. The
// alert is then sent again, so that it does not hide the new problems.
func (t *tracker) grows(r round, a *openAlert, f *finding) bool {
	k := keyOf(a.Alert)
	if a.Problems = cmp.Or(a.Problems, len(f.problems())); len(f.problems()) <= a.Problems || f.delay == never {
		delete(t.grown, k)
		return false
	}
	if t.grown[k].IsZero() {
		t.grown[k] = r.now
	}
	return r.now.Sub(t.grown[k]) >= f.delay
}

// newFirst joins texts. The ones that do not occur in earlier come first, so that they survive truncation.
func newFirst(texts []string, earlier string) string {
	var fresh, known []string
	for _, text := range texts {
		if strings.Contains(earlier, text) {
			known = append(known, text)
		} else {
			fresh = append(fresh, text)
		}
	}
	return notify.Line(strings.Join(append(fresh, known...), "; "), maxText)
}

// clear reports whether an alert's problem has been gone for long enough, and records that. Exactly the
// receivers that were told of the alert get the event, whatever the silences are now.
func (t *tracker) clear(l *ledger, r round, a openAlert) bool {
	k, doubt := keyOf(a.Alert), r.doubt(a.Alert)
	if r.found[k] != nil || doubt == never {
		delete(t.gone, k)
		return false
	}
	if t.gone[k].IsZero() {
		t.gone[k] = r.now
	}
	flaps := min(l.clears(k, r.now.Add(-flapWindow)), 3)
	if r.now.Sub(t.gone[k]) < min(clearDelay<<(2*flaps), maxClearDelay)+doubt {
		return false
	}
	a.Silenced, a.Severity = a.Told == "", cmp.Or(a.Told, a.Severity)
	l.record(v1.AlertCleared, a.Alert, r.now)
	delete(t.gone, k)
	delete(t.grown, k)
	delete(t.returned, k)
	t.changed = true
	return true
}
