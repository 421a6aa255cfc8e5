package alert

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/internal/locked"
	"ringo/node/health"
)

// maxHistory is how many events List returns.
const maxHistory = 200

// queues returns the ledgers of the node, of its cluster, and of the other members.
func (e *Engine) queues() []queue {
	all := []queue{e.queue(nodeLedger(e.cfg.Node), "")}
	if c := e.cfg.Cluster(); c != nil {
		all = append(all, e.queue(clusterLedger(c.ID), ""))
		for _, m := range c.Members {
			if m.Name != e.cfg.Node {
				all = append(all, e.queue(nodeLedger(m.Name), ""))
			}
		}
	}
	return all
}

// List returns the open alerts and the recent events, as far as they have reached this node.
func (e *Engine) List() v1.Alerts {
	all, silenced := v1.Alerts{Open: []v1.Alert{}, History: []v1.AlertEvent{}}, e.Silences.matcher()
	for _, kind := range health.Kinds() {
		all.Kinds = append(all.Kinds, string(kind))
	}
	var events []event
	for _, q := range e.queues() {
		for _, a := range q.Open {
			a.Silenced = silenced(a.Alert)
			all.Open = append(all.Open, a.Alert)
		}
		events = append(events, q.Events...)
	}
	slices.SortFunc(all.Open, compare)
	slices.SortFunc(events, func(a, b event) int { return cmp.Compare(b.Seq, a.Seq) })
	for _, x := range events[:min(len(events), maxHistory)] {
		all.History = append(all.History, x.AlertEvent)
	}
	return all
}

// Receivers returns the status of this node's receivers.
func (e *Engine) Receivers() (all []v1.ReceiverStatus) {
	queues := e.queues()
	for _, r := range e.cfg.Receivers() {
		x := describe(r)
		for _, q := range queues {
			for _, a := range q.Open {
				if a.Kind == string(health.Receiver) && a.Object == "receiver "+r.Name {
					x.Problem = a.Text
				}
			}
			for at, more := e.store.cursor(q.name, r.Name); more; {
				b := q.batch(at, r)
				x.Queued, at, more = x.Queued+len(b.events), b.end, len(b.events) > 0
			}
		}
		locked.Do(&e.mu, func() {
			if o := e.outlets[r.Name]; o != nil && o.err != nil {
				x.Problem = o.err.Error()
			}
		})
		all = append(all, x)
	}
	return all
}

// describe leaves out the path of a URL, which may be a credential.
func describe(r bundle.Receiver) v1.ReceiverStatus {
	x := v1.ReceiverStatus{Name: r.Name, Type: "webhook", Target: "the URL in the secret " + r.Secret, Least: r.Severity}
	if u, err := url.Parse(cmp.Or(r.Webhook, r.Heartbeat)); err == nil && u.Host != "" {
		x.Target = u.Scheme + "://" + u.Host
	}
	if r.Mail != "" {
		x.Type, x.Target = "mail", strings.Join(r.To, ", ")+" by "+r.Mail
	} else if r.Heartbeat != "" {
		x.Type, x.Least = "heartbeat", ""
	}
	return x
}
