package replica

import (
	"fmt"
	"slices"
	"time"

	"ringo/api/errcode/remedy"
	"ringo/api/v1"
	"ringo/node/health"
)

// Own lists the replicas for which this node has the metrics and the problems.
func (m *Manager) Own() []v1.Replica {
	return slices.DeleteFunc(m.List(), func(r v1.Replica) bool {
		d, err := m.find(r.Name)
		return err != nil || m.reporter(d) != m.env.Self
	})
}

// Problems reports the replicas that do not protect their VMs, or that wait for an administrator. Each cause has
// its own alert object, so that one open alert does not hide another.
func (m *Manager) Problems() (all []health.Problem) {
	for _, r := range m.Own() {
		problem := func(severity health.Severity, part, format string, args ...any) health.Problem {
			text := "the replica " + r.Name + " " + fmt.Sprintf(format, args...)
			return health.Problem{Kind: health.Replica, Object: "replica " + r.Name + part, Severity: severity, Cluster: true, Text: text}
		}
		add := func(severity health.Severity, part, format string, args ...any) {
			all = append(all, problem(severity, part, format, args...))
		}
		why := r.Error
		if r.Node != m.env.Self {
			why = "its node " + r.Node + " does not answer"
		}
		if why != "" {
			why = ": " + why
		}
		switch {
		case r.TooOld && r.Age == nil && why == "": // the first sync may take days
			add(health.Warning, "", "has no complete copy yet")
		case r.TooOld && r.Age == nil:
			add(health.Critical, "", "has no complete copy yet%s", why)
		case r.TooOld:
			add(health.Critical, "", "is too old: it has the VM as of %s UTC%s", r.Taken.UTC().Format(time.DateTime), why)
		}
		if r.Obstacle != "" {
			add(health.Critical, "/promotion", "could not be promoted: %s", r.Obstacle)
		}
		if r.NeedsResync {
			stopped := problem(health.Critical, "/resync", "has stopped, and keeps the VM as of %s UTC: the source has no snapshot in common with it, and may have lost its data",
				r.Taken.UTC().Format(time.DateTime))
			all = append(all, stopped.Suggest(remedy.PromoteOrResync.For(r.Name)))
		}
		if r.PoolCrowded {
			add(health.Warning, "/retention", "gets no more recovery points, since the pool %s has over %d %% of the volumes and snapshots that it can hold; lower the retention of some replicas", r.Settings.Pool, crowdedPool)
		}
		for _, p := range r.Points {
			if p.Reason != "" {
				held := problem(health.Critical, fmt.Sprint("/point-", p.Number), "holds its recovery point %d of %s UTC, since %s",
					p.Number, p.Taken.Format(time.DateTime), p.Reason)
				all = append(all, held.Suggest(remedy.ReleaseOrPromotePoint.ForItem(r.Name, fmt.Sprint(p.Number))))
			}
		}
	}
	return all
}
