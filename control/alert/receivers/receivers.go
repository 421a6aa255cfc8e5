package receivers

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/agent/heartbeat"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/control/alert"
	"ringo/control/alert/notify"
	"ringo/control/cluster/peers"
	"ringo/control/configuration"
	"ringo/control/event"
	"ringo/control/fault"
	"ringo/control/outbound"
	"ringo/control/replicated"
	"ringo/control/secrets"
	"ringo/control/user/users"
	"ringo/control/vm/locate"
	"ringo/internal/limits"
	"ringo/internal/vmid"
	"ringo/node/health"
	"ringo/node/log"
)

// receiverList is the key of the receivers in ringo.yaml.
const receiverList = "alerts"

// Manager connects the alert engine with the node and its cluster, and edits the receivers.
type Manager struct {
	*alert.Engine // set by New
	Cluster       *peers.Cluster
	Locator       *locate.Locator
	Events        *event.Feed
	Log           *log.Source
	Definitions   *configuration.Definitions
	Secrets       *secrets.Manager
	Reporter      alert.Reporter
}

// New completes a with an alert engine, and returns it.
func New(a Manager, tables *replicated.Tables, problems func() []health.Problem, dial outbound.Dialer) *Manager {
	a.Engine = alert.New(alert.Config{
		Node: a.Cluster.Self, Tables: tables, Cluster: a.describeCluster, Problems: problems, Ask: a.ask, Receivers: a.defined,
		FindVM: a.Locator.Resolve, Reporter: a.Reporter, Level: a.Definitions.Node.Level,
		Send:    notify.Sender{Node: a.Cluster.Self, Dial: dial, Secret: a.Secrets.Value}.Send,
		Warnf:   func(format string, args ...any) { a.Log.Logf(log.LevelWarn, format, args...) },
		Changed: func() { a.Events.Changed(receiverList) },
	})
	return &a
}

func (a *Manager) defined() []bundle.Receiver { return a.Definitions.Current().Receivers }

// describeCluster implements alert.Config.Cluster.
func (a *Manager) describeCluster() *alert.Cluster {
	m := a.Cluster.Member
	if m == nil {
		return nil
	}
	heard := map[string]bool{m.Self(): true}
	for _, l := range m.Links() {
		heard[l.Peer] = heard[l.Peer] || l.State == heartbeat.Up
	}
	vms := m.CountVMs()
	c, err := member.Read(m, func(v agent.View) *alert.Cluster {
		c := new(alert.Cluster)
		c.ID = v.ID
		c.Name = v.Name
		c.Leader = v.Leader
		c.Ready = v.Leased
		c.Epoch = v.LastEpoch
		for _, name := range v.Names() {
			if x := v.Members[name]; x.ID != 0 { // it has joined
				c.Members = append(c.Members, alert.Member{
					Name: name, Witness: x.Witness, Alerts: slices.Contains(x.Features, state.FeatureAlerts), Maintenance: x.Maintenance,
					Heard: heard[name], VMs: vms[name],
				})
			}
		}
		for _, f := range v.Failovers {
			c.Failovers = append(c.Failovers, alert.Failover{Name: f.VM, From: f.From, To: f.To, Epoch: f.Epoch, Takeover: f.Takeover})
		}
		return c
	})
	if err != nil {
		c = new(alert.Cluster)
	}
	for i := range c.Members {
		c.Members[i].LocalVMs = a.Locator.RecordedNames(c.Members[i].Name)
	}
	healthy := m.Healthy()
	if errors.Is(err, member.ErrNoCluster) && healthy {
		return nil
	}
	plan, stops := m.Shutdown()
	c.Ready, c.ShutDown, c.Stopping = c.Ready && healthy, plan != nil, stops
	return c
}

// ask implements alert.Config.Ask. A member of an earlier version gives no details, so only its loss is an alert.
func (a *Manager) ask(ctx context.Context, m alert.Member) (alert.Report, error) {
	if m.Witness {
		return alert.Report{}, peers.PingWitness(ctx, a.Cluster.Member, m.Name)
	}
	ctx, cancel := context.WithTimeout(ctx, peers.Timeout)
	defer cancel()
	n, err := a.Cluster.Peers.API(a.Cluster.SystemUser(), m.Name).Node().Get(ctx)
	if err != nil {
		return alert.Report{}, errors.New(fault.Summary(err))
	}
	r := alert.Report{Ready: !n.Health.NotReady, Uptime: time.Duration(n.Uptime * float64(time.Second))}
	for _, p := range n.Health.Details {
		r.Problems = append(r.Problems, health.Problem{
			Kind: health.Kind(p.Kind), Object: p.Object, Severity: health.Severity(p.Severity), Cluster: p.Cluster, Text: p.Text,
			VM: vmid.ID(p.VMID), Advice: fault.PrintableAdvice(p.Advice),
		})
	}
	return r, nil
}

// PutReceiver adds or replaces a receiver, on all nodes of a cluster.
func (a *Manager) PutReceiver(ctx context.Context, u users.User, name string, r v1.Receiver) (v1.Applied, error) {
	done, err := a.Definitions.Put(ctx, u, receiverList, name, r)
	if err == nil && r.Secret != "" {
		if _, missing := a.Secrets.Value(r.Secret); missing != nil {
			done.Warn(advice.Compose("the receiver gets nothing until its secret is set", remedy.SetSecret))
		}
	}
	return done, err
}

// DeleteReceiver removes a receiver, with the events that it has yet to get.
func (a *Manager) DeleteReceiver(ctx context.Context, u users.User, name string) (v1.Applied, error) {
	return a.Definitions.Delete(ctx, u, receiverList, name)
}

func (a *Manager) find(name string) (bundle.Receiver, error) {
	for _, r := range a.defined() {
		if r.Name == name {
			return r, nil
		}
	}
	return bundle.Receiver{}, errcode.NotFound.Suggest("there is no receiver "+limits.Quote(name), remedy.ListReceivers)
}

// Receiver returns a definition, as PutReceiver takes it.
func (a *Manager) Receiver(name string) (v1.Receiver, error) {
	r, err := a.find(name)
	x := v1.Receiver{
		Mail: r.Mail, TLS: string(r.TLS), From: r.From, To: r.To, User: r.User, TokenURL: r.TokenURL, Client: r.Client, Scope: r.Scope,
		Webhook: r.Webhook, Template: r.Template, Heartbeat: r.Heartbeat, Severity: r.Severity, Secret: r.Secret, CA: r.CA, Proxy: r.Proxy,
	}
	if r.Heartbeat != "" {
		x.Severity, x.Every = "", r.Every.String()
	}
	return x, err
}

// TestReceiver sends a message from this node.
func (a *Manager) TestReceiver(ctx context.Context, u users.User, name string) error {
	r, err := a.find(name)
	if err != nil {
		return err
	}
	if err := a.Test(ctx, r, u.Name); err != nil {
		return errcode.Conflict.New(fmt.Sprintf("node %s cannot deliver to %s: %v", a.Cluster.Self, name, err), "")
	}
	return nil
}
