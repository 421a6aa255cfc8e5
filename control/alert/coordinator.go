package alert

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringo/api/v1"
	"ringo/control/alert/notify"
	"ringo/internal/panics"
	"ringo/node/health"
)

const (
	// maintenanceDelay replaces raiseDelay for what a node in maintenance mode causes.
	maintenanceDelay = 15 * time.Minute
	// doubtTime is how much longer a problem of the cluster must be gone while a node may fail to report it.
	doubtTime = 4 * time.Minute
	maxVMs    = 200 // in the event of a failover
)

// FailoverKind is the kind of the event of a failover.
const FailoverKind = "vm-failover"

// Cluster is a cluster as a node sees it.
type Cluster struct {
	ID      uint64 // 0 if the node has no state of it
	Name    string
	Ready   bool // this node has a lease, and its membership has no problem
	Leader  string
	Members []Member // by name
	// ShutDown says that an orderly shutdown has not ended yet, and Stopping that this node is about to power off.
	ShutDown, Stopping bool
	// Epoch counts the changes of VMs' owners, and Failovers are the recent ones that a lost node has caused.
	Epoch     uint64
	Failovers []Failover
}

// Member is a node or a witness.
type Member struct {
	Name        string
	Witness     bool
	Alerts      bool // its release supports alerts
	Maintenance bool
	Heard       bool     // it is this node, or its heartbeats arrive
	VMs         int      // the HA VMs that it should run
	LocalVMs    []string // its VMs without HA
}

// Failover is the move of a VM away from a lost node.
type Failover struct {
	v1.FailedOverVM
	Epoch    uint64
	Takeover bool // the VM's secondary took over
}

// Report is a member's answer.
type Report struct {
	Problems []health.Problem
	Ready    bool
	Uptime   time.Duration
}

// chooses reports whether a duty falls to this node: it does to the leader if that is able, and else to the
// first member that is able and heard. c may be nil.
func (c *Cluster) chooses(self string, able func(node string) bool) bool {
	if c == nil || !c.Ready {
		return false
	}
	chosen := ""
	for _, m := range c.Members {
		if m.Alerts && !m.Witness && able(m.Name) && (m.Name == c.Leader || m.Heard && chosen == "") {
			chosen = m.Name
		}
	}
	return chosen == self
}

// member returns the zero Member if the cluster has none of that name.
func (c *Cluster) member(name string) Member {
	for _, m := range c.Members {
		if m.Name == name {
			return m
		}
	}
	return Member{}
}

type answer struct {
	Member
	Report
	err error
}

// coordinate keeps the cluster's ledger.
func (e *Engine) coordinate(ctx context.Context, c *Cluster, own []health.Problem) {
	if e.shared == nil {
		e.shared = newTracker()
	}
	answers := e.ask(ctx, c, own)
	if c = e.cfg.Cluster(); ctx.Err() != nil || !c.chooses(e.cfg.Node, func(string) bool { return true }) {
		return
	}
	name, quiet := clusterLedger(c.ID), e.quiet(c) || c.ShutDown
	last, existed := e.store.ledger(name)
	next := last.clone()
	if !existed {
		next.Epoch = c.Epoch
	}
	r := round{now: time.Now(), found: findings{}, silenced: e.Silences.matcher(), acknowledged: e.isAcknowledged, doubt: e.doubts(answers, quiet)}
	r.failedOver = recordFailovers(next, c, r)
	maintenance := slices.ContainsFunc(c.Members, func(m Member) bool { return m.Maintenance })
	for _, a := range answers {
		for _, p := range a.Problems {
			delay := delayOf(p, quiet)
			if maintenance && delay == raiseDelay && p.Cluster && followsFromAbsence(p.Kind) {
				delay = maintenanceDelay
			}
			r.found.add(a.Name, p, delay, delay == never || !a.Ready && !p.Cluster) // such a node raises its own
		}
		if a.err != nil {
			delay := raiseDelay
			if slices.Contains(r.failedOver, a.Name) {
				delay = 0
			}
			// While ask waited for the node, its heartbeats may have ended, and its VMs may have failed over.
			now := c.member(a.Name)
			a.Heard = a.Heard && now.Heard
			a.VMs = now.VMs
			r.found.add(a.Name, lost(a), delay, quiet || a.Maintenance)
		}
	}
	for _, m := range c.Members {
		e.holdOpen(r.found, nodeLedger(m.Name))
	}
	noticed := e.recordNotices(next, r, true)
	// The first ledger is for its Epoch, and waits for a reason, so that a cluster without VMs stores nothing.
	if e.shared.step(next, r) || noticed || len(r.failedOver) > 0 || !existed && slices.ContainsFunc(c.Members, func(m Member) bool { return m.VMs > 0 }) {
		e.store.setLedger(ctx, name, next, clusterLedgerBytes, last.Last)
		e.cfg.Changed()
	}
	e.tidy(c)
}

// ask gets the reports of all members.
func (e *Engine) ask(ctx context.Context, c *Cluster, own []health.Problem) []answer {
	all := make([]answer, len(c.Members))
	var asking panics.Group
	for i, m := range c.Members {
		all[i].Member = m
		if m.Name == e.cfg.Node {
			all[i].Report = Report{Problems: own, Ready: true, Uptime: time.Since(e.started)}
		} else {
			asking.Go(func() { all[i].Report, all[i].err = e.cfg.Ask(ctx, m) })
		}
	}
	asking.Wait()
	return all
}

// doubts makes a round's doubt. The alerts of a node that is silent or has just started stay as they are.
func (e *Engine) doubts(answers []answer, quiet bool) func(v1.Alert) time.Duration {
	unsure := map[string]bool{}
	for _, a := range answers {
		if !a.Witness && (a.err != nil || a.Uptime < warmUpTime) {
			unsure[a.Name] = true
		}
	}
	// What only the leader or the sender reports takes a while to show on a new one.
	recent := time.Since(e.duties["coordinator"]) < warmUpTime
	return func(a v1.Alert) time.Duration {
		switch {
		case quiet:
			return never
		case a.Kind == string(health.NodeLost):
			return 0
		case unsure[a.Node]:
			return never
		case a.Node == "" && (recent || len(unsure) > 0):
			return doubtTime
		}
		return 0
	}
}

// followsFromAbsence reports whether the restart of a node causes problems of a kind.
func followsFromAbsence(k health.Kind) bool {
	return k == health.MirrorDegraded || k == health.PoolUnreachable || k == health.Failover || k == health.QuorumDisk || k == health.Sites
}

// lost is the problem of a member that does not answer.
func lost(a answer) health.Problem {
	switch {
	case a.Witness:
		return health.Warningf(health.NodeLost, "", "the witness %s does not answer", a.Name)
	case a.Heard:
		return health.Warningf(health.NodeLost, "", "node %s sends heartbeats, but its API does not answer, so its problems are not known: %v", a.Name, a.err)
	}
	text := "node " + a.Name + " does not answer"
	if a.VMs > 0 {
		text += fmt.Sprintf(", and %d of its HA VMs have not failed over", a.VMs)
	}
	if len(a.LocalVMs) > 0 {
		text += "; its VMs without HA do not fail over: " + firstOf(a.LocalVMs, 20)
	}
	return health.Criticalf(health.NodeLost, "", "%s", text)
}

// firstOf lists the first n items, and counts the others.
func firstOf(items []string, n int) string {
	if len(items) > n {
		items = append(items[:n:n], fmt.Sprintf("and %d more", len(items)-n))
	}
	return strings.Join(items, ", ")
}

// recordFailovers adds an event for each node whose VMs have failed over since the ledger's epoch, and names these nodes.
func recordFailovers(l *ledger, c *Cluster, r round) []string {
	byNode, moves := map[string][]v1.FailedOverVM{}, map[string][]string{}
	for _, f := range c.Failovers {
		if f.Epoch > l.Epoch {
			byNode[f.From] = append(byNode[f.From], f.FailedOverVM)
			move := f.Name + " to " + f.To
			if f.Takeover {
				move += " without a restart"
			}
			moves[f.From] = append(moves[f.From], move)
		}
	}
	l.Epoch = max(l.Epoch, c.Epoch)
	nodes := slices.Sorted(maps.Keys(byNode))
	for _, node := range nodes {
		vms := byNode[node]
		a := v1.Alert{
			Kind: FailoverKind, Object: "node " + node, Node: node, Severity: critical, Since: stamp(r.now),
			Text: notify.Line(fmt.Sprintf("HA VMs of the lost node %s fail over: %s", node, firstOf(moves[node], 5)), maxText),
		}
		a.Silenced = r.silenced(a)
		l.record(v1.AlertOccurred, a, r.now).VMs = vms[:min(len(vms), maxVMs)]
	}
	return nodes
}

// tidy deletes the silences that have ended, the ledgers of former members and clusters, and the cursors of
// former receivers.
func (e *Engine) tidy(c *Cluster) {
	e.Silences.expire()
	e.expireAcknowledgements()
	e.store.prune(func(entry string) bool {
		name, receiver, isCursor := strings.Cut(entry, "/")
		if name == clusterLedger(c.ID) {
			return !isCursor || slices.ContainsFunc(c.Members, func(m Member) bool { return e.nodeHas(m.Name, receiver) })
		}
		return slices.ContainsFunc(c.Members, func(m Member) bool { return name == nodeLedger(m.Name) })
	})
}

// nodeHas reports whether a receiver is in a node's ringo.yaml.
func (e *Engine) nodeHas(node, receiver string) bool {
	l, _ := e.store.ledger(nodeLedger(node))
	return slices.Contains(l.Receivers, receiver)
}
