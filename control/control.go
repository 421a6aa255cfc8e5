package control

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"sync"
	"time"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/cluster/member"
	"ringo/control/backup/target"
	"ringo/control/fault"
	"ringo/control/load"
	"ringo/control/outbound"
	"ringo/control/replica"
	"ringo/control/replicated"
	"ringo/control/upgrade"
	"ringo/control/users"
	"ringo/node"
	"ringo/node/ups"
)

// commitTimeout bounds the wait for the cluster to commit a change.
const commitTimeout = 15 * time.Second

// Config has the dependencies of a Control.
type Config struct {
	Local *Local
	Keys  *keys.Node
	Users *users.Registry
	// Member is the node's part in its cluster; nil if it cannot be in one.
	Member *member.Member
	Peers  Peers
	// Dial reaches the servers that ringo.yaml names, such as that of the UPS.
	Dial outbound.Dialer
	// OpenTarget opens a backup target; nil is target.Open.
	OpenTarget func(target.Config) (target.Store, error)
	// Software is the version of Ringo, and Machine what it runs on.
	Software string
	Machine  v1.Machine
}

// Control has all operations of a node with keys. Any goroutine may use it and its parts.
type Control struct {
	*Local
	Load        *load.Meter
	Host        *Host
	VMs         *VMs
	Settings    *Settings
	HA          *HA
	Cluster     *Cluster
	Pools       *Pools
	Overview    *Overview
	Migrations  *Migrations
	Balancer    *Balancer
	Maintenance *Maintenance
	Updater     *Updater
	Finalizer   *upgrade.Finalizer
	Shutdown    *Shutdown
	Users       *users.Manager
	Keys        *Keys
	Audit       *Audit
	Shared      *Shared
	Exports     *Exports
	Restores    *Restores
	Tables      *replicated.Tables
	Secrets     *Secrets
	Definitions *Definitions
	Replicas    *replica.Manager
	Alerts      *Alerts
	Logins      *Logins

	BackupTargets *BackupTargets
	BackupJobs    *BackupJobs
	BackupTests   *BackupTests
	BackupDisks   *BackupDisks
}

// New puts the parts together. It starts no goroutine.
func New(c Config) *Control {
	e := &env{local: c.Local, node: c.Local.node, keys: c.Keys, users: c.Users, member: c.Member, peers: c.Peers}
	x := &Control{Local: c.Local, Load: load.NewMeter(e.node, c.Local.Events), Cluster: &Cluster{e}}
	c.Local.Tasks.IdentifyBy(e.userID)
	x.VMs = &VMs{env: e, meter: x.Load}
	x.Settings = &Settings{env: e, vms: x.VMs, guestCPUs: c.Machine.GuestCPUs}
	x.Migrations = &Migrations{env: e, vms: x.VMs}
	x.Host = &Host{env: e, meter: x.Load, migrations: x.Migrations, software: c.Software, machine: c.Machine}
	x.Overview = &Overview{env: e, host: x.Host, vms: x.VMs}
	x.HA = &HA{env: e, vms: x.VMs, overview: x.Overview}
	x.VMs.ha = x.HA
	x.Pools, x.Audit, x.Shared = &Pools{e}, &Audit{e}, &Shared{env: e}
	x.Host.shared, x.Keys = x.Shared, &Keys{env: e}
	x.Users = &users.Manager{Registry: c.Users, Replicator: users.NewReplicator(c.Users, e.otherNodes, c.Peers.Exchange)}
	if e.member != nil {
		c.Local.Volumes.SetCluster(x.Pools)
		e.node.VMs.SetRemoteUsers(e.remoteUsers)
		e.node.Rollback.SetContacts(e.contacts)
	}
	x.Balancer = &Balancer{env: e, overview: x.Overview, migrations: x.Migrations}
	x.Maintenance = &Maintenance{env: e, overview: x.Overview, migrations: x.Migrations}
	x.Updater = &Updater{env: e, overview: x.Overview, maintenance: x.Maintenance}
	x.Host.updater, x.Maintenance.updater = x.Updater, x.Updater
	e.node.OnClose(x.Updater.cancel)
	x.Shutdown = &Shutdown{
		env: e, overview: x.Overview, maintenance: x.Maintenance, batteryEnd: make(chan time.Time, 1),
		ups: &ups.Monitor{Dial: c.Dial, Node: e.node.Config.Node, Log: e.node.Log},
	}
	x.Host.shutdown = x.Shutdown
	x.Finalizer = &upgrade.Finalizer{Node: e.node, Member: e.member, Cluster: func(ctx context.Context) (v1.Cluster, error) {
		x.Overview.Invalidate()
		return x.Overview.Get(ctx, e.systemUser())
	}}
	x.Exports = &Exports{env: e}
	x.VMs.exports = x.Exports
	e.node.OnClose(x.Exports.closeAll)
	x.Restores = &Restores{settings: x.Settings}
	x.Tables, x.Definitions = e.openTables(), &Definitions{env: e, shared: x.Shared}
	x.Snapshots.reverts.table.Store(new(x.Tables.Table("revert")))
	x.Secrets = &Secrets{env: e, table: x.Tables.Table("secret")}
	x.Balancer.history = x.Tables.Table("balanced")
	x.Replicas = x.newReplicas(e, c.Dial)
	x.Alerts = newAlerts(e, x, c.Dial)
	x.Logins = newLogins(e, x, c.Dial)
	x.Host.logins = x.Logins
	x.addBackups(e, c)
	return x
}

// Start samples the load, publishes the changes of VMs and cluster pools, and replicates users and
// settings until ctx ends; wait waits for that. It also lets the node resolve in-doubt migrations.
func (c *Control) Start(ctx context.Context) (wait func()) {
	var running sync.WaitGroup
	running.Go(func() { c.Load.Run(ctx) })
	running.Go(func() { c.VMs.watch(ctx) })
	running.Go(func() { c.Volumes.Watch(ctx) })
	running.Go(func() { c.Users.Run(ctx) })
	running.Go(func() { c.Tables.Run(ctx) })
	running.Go(func() { c.Shared.Run(ctx) })
	running.Go(func() { c.Logins.Run(ctx) })
	running.Go(func() { c.Replicas.Run(ctx) })
	running.Go(func() { c.Alerts.Run(ctx) })
	running.Go(func() { c.BackupJobs.Run(ctx) })
	running.Go(func() { c.BackupTests.sweep(ctx) })
	running.Go(func() { c.Balancer.runAuto(ctx) })
	running.Go(func() { c.Shutdown.watchUPS(ctx) })
	running.Go(func() { c.Shutdown.follow(ctx) })
	c.node.Migrations.FollowUp(c.Migrations.systemDialer)
	return running.Wait
}

// env has the dependencies that all parts of a Control share.
type env struct {
	local  *Local
	node   *node.Node
	keys   *keys.Node // of the bundle; users has the present ones
	users  *users.Registry
	member *member.Member // nil if the node cannot be in a cluster
	peers  Peers
}

// membership is member, or the error for an operation that needs it.
func (e *env) membership() (*member.Member, error) {
	if e.member == nil {
		return nil, fault.New(fault.NotImplemented, "this node cannot be in a cluster", "")
	}
	return e.member, nil
}

// commit runs a change of the cluster's state within commitTimeout.
func (e *env) commit(ctx context.Context, change func(context.Context, *member.Member) error) error {
	m, err := e.membership()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	return change(ctx, m)
}

// systemUser is the administrator in whose name the node asks others for what no user may ask.
func (e *env) systemUser() User {
	u := User{Role: v1.RoleAdminister}
	if names := e.users.Keys().Administrators(); len(names) > 0 {
		u.Name = names[0]
	}
	return u
}

// userID returns the ID of the current user of a name, or "".
func (e *env) userID(name string) string {
	if u := e.users.Keys().User(name); u != nil {
		return u.ID
	}
	return ""
}

// keyed turns the hash of something with secrets into a version against which no guess of
// them can be tested.
func (e *env) keyed(version string) string {
	h := hmac.New(sha256.New, e.users.Keys().Secret)
	h.Write([]byte("version " + version))
	return hex.EncodeToString(h.Sum(nil)[:8])
}
