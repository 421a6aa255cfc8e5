package control

import (
	"context"
	"net"

	"ringo/api/bundle"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/cluster/member"
	"ringo/control/alert/receivers"
	"ringo/control/alert/thresholds"
	"ringo/control/auditlog"
	"ringo/control/backup/catalog"
	"ringo/control/backup/exports"
	"ringo/control/backup/files"
	"ringo/control/backup/jobs"
	"ringo/control/backup/restore"
	"ringo/control/backup/schedule"
	"ringo/control/backup/target"
	"ringo/control/cluster/check"
	"ringo/control/cluster/lists"
	"ringo/control/cluster/membership"
	"ringo/control/cluster/overview"
	"ringo/control/cluster/peers"
	"ringo/control/cluster/placement"
	"ringo/control/cluster/upgrade"
	"ringo/control/configuration"
	"ringo/control/firewall"
	"ringo/control/imports"
	"ringo/control/keys/acmecert"
	"ringo/control/keys/certrequest"
	"ringo/control/keys/nodekeys"
	"ringo/control/nas"
	"ringo/control/nas/discovery"
	"ringo/control/networks"
	"ringo/control/networks/rename"
	"ringo/control/node/host"
	"ringo/control/node/load"
	"ringo/control/node/maintenance"
	"ringo/control/node/wake"
	"ringo/control/outbound"
	"ringo/control/pools"
	"ringo/control/replica"
	"ringo/control/replicated"
	"ringo/control/secrets"
	"ringo/control/snapshots"
	"ringo/control/supervisor"
	"ringo/control/user/directories"
	"ringo/control/user/owners"
	"ringo/control/user/sessions"
	"ringo/control/user/users"
	"ringo/control/vm/define"
	"ringo/control/vm/guests"
	"ringo/control/vm/ha"
	"ringo/control/vm/locate"
	"ringo/control/vm/migrations"
	"ringo/control/vm/power"
	"ringo/control/vm/vms"
	"ringo/control/volume"
	"ringo/control/volume/access"
	"ringo/internal/panics"
	"ringo/node"
	"ringo/node/health"
	"ringo/node/ups"
)

// Config has the dependencies of a Control.
type Config struct {
	// Local is the node's control layer so far. Control.Local replaces it, and shares its state.
	Local *Local
	Keys  *keys.Node
	Users *users.Registry
	// Member is the node's part in its cluster; nil if it cannot be in one.
	Member *member.Member
	Peers  peers.Transport
	// Dial connects to the servers that ringo.yaml names, such as the UPS server.
	Dial outbound.Dialer
	// DialTarget connects to the servers of backup targets.
	DialTarget outbound.Dialer
	// OpenTarget opens a backup target; nil is target.Open.
	OpenTarget func(target.Config) (target.Store, error)
	// FileHelpers starts what reads the files in backups; nil starts helper VMs.
	FileHelpers files.Starter
	// Software is the version of Ringo, and Machine what it runs on.
	Software string
	Machine  v1.Machine
}

// Control has all operations of a node with keys. Any goroutine may use it and its parts.
type Control struct {
	*Local
	Load        *load.Meter
	Host        *host.Host
	VMs         *vms.Manager
	Power       *power.Manager
	Guests      *guests.Manager
	Editor      *define.Editor
	Settings    *configuration.Settings
	HA          *ha.Manager
	Cluster     *membership.Manager
	Remover     *membership.Remover
	Pools       *pools.Manager
	Locator     *locate.Locator
	Overview    *overview.Collector
	Lists       *lists.Lister
	Migrations  *migrations.Manager
	Balancer    *placement.Balancer
	Maintenance *maintenance.Manager
	Updater     *maintenance.Updater
	Finalizer   *upgrade.Finalizer
	Checker     *check.Checker
	Shutdown    *maintenance.Shutdown
	Users       *users.Manager
	Keys        *nodekeys.Manager
	Audit       *auditlog.Reader
	Shared      *configuration.Shared
	Exports     *exports.Manager
	Restores    *restore.Manager
	Tables      *replicated.Tables
	Secrets     *secrets.Manager
	Replicas    *replica.Manager
	Alerts      *receivers.Manager
	Thresholds  *thresholds.Rules
	Owners      *owners.Manager
	Logins      *directories.Directories
	Firewall    *firewall.Manager
	Shares      *nas.Manager
	Library     *nas.Library
	Fetches     *volume.Fetches
	Handles     *access.Handles
	Imports     *imports.Manager
	ACME        *acmecert.Manager
	Waker       *wake.Waker

	Sessions            *sessions.Members
	CertificateRequests *certrequest.Manager
	NetworkRenames      *rename.Renamer

	Discovery     *discovery.Finder
	BackupTargets *catalog.Manager
	BackupJobs    *jobs.Jobs
	BackupTests   *restore.Tester
	BackupDisks   *catalog.Disks
	Files         *files.Manager

	backupHost *jobs.Host
	members    *networks.Members
	supervisor *supervisor.Supervisor
}

// New constructs all parts in the order of their dependencies. It starts no
// goroutine.
func New(c Config) *Control {
	if c.OpenTarget == nil {
		c.OpenTarget = target.Open
	}
	n := c.Local.Node
	if c.FileHelpers == nil {
		c.FileHelpers = files.InVMs(n.FileVMs)
	}
	cluster := &peers.Cluster{Self: c.Keys.Name, Member: c.Member, Peers: c.Peers, Users: c.Users}
	tables := openTables(c.Local, cluster)
	replicas := replica.NewCatalog(n.Pools, tables)
	keyed := withKeys{userID: c.Users.UserID, replicaOf: replicas.Owner}
	keyed.snapshots = &snapshots.Tables{Reverts: tables.Table("revert"), Labels: tables.Table("snapshot-labels")}
	if c.Member != nil {
		keyed.cluster = pools.Members{Cluster: cluster}
		keyed.settle = c.Member.AwaitReport // the task may have defined a VM, and its client may ask any member next
	}
	l := newLocal(c.Local.shared, keyed)

	problems, rollout := new(health.Registry), &maintenance.Rollout{Tasks: l.Tasks}
	battery := &ups.Monitor{Dial: c.Dial, Node: n.Config.Node, Log: n.Log}
	x := &Control{Local: l, Load: load.NewMeter(n, l.Events), Tables: tables, supervisor: &supervisor.Supervisor{Log: l.Log, RestUntil: n.RestUntil()}}
	x.Users = &users.Manager{Registry: c.Users, Level: n.Level, Replicator: users.NewReplicator(c.Users, cluster.OtherNodes, c.Peers.Exchange)}
	x.Keys = &nodekeys.Manager{Config: n.Config, Cluster: cluster, Users: c.Users, WithdrawUpdate: n.WithdrawUpdate}
	x.Shared = &configuration.Shared{Node: n, Cluster: cluster, Users: c.Users, Locks: l.Locks, Log: l.Log}
	definitions := &configuration.Definitions{Node: n, Cluster: cluster, Users: c.Users, Locks: l.Locks, Events: l.Events, Shared: x.Shared}
	x.Secrets = &secrets.Manager{
		Events: l.Events, Table: x.Tables.Table("secret"), Users: []func(string) []string{replicas.Using, definitions.Needing},
	}
	x.ACME = &acmecert.Manager{
		Self: cluster.Self, Table: x.Tables.Table("acme"), Certificates: x.Users, Tasks: l.Tasks, Log: l.Log, Level: n.Level, Dial: c.Dial,
		ListenHTTP: func() (net.Listener, error) { return n.Networks.Listen(bundle.RoleManagement, 80) },
	}
	x.CertificateRequests = &certrequest.Manager{Self: cluster.Self, Store: n.Config.Store(), Changed: func() { l.Events.Changed("users") }}
	x.Sessions = &sessions.Members{Cluster: cluster}
	x.Waker = &wake.Waker{
		Log: n.Log, HA: n.HA, Networks: n.Networks, Cluster: cluster, Tasks: l.Tasks, Addresses: x.Tables.Table("wake-addresses"),
	}
	x.Pools = &pools.Manager{Node: n, Cluster: cluster, Tasks: l.Tasks, Volumes: l.Volumes}
	x.Library, x.Fetches = &nas.Library{Shares: n.Shares}, volume.NewFetches(l.Uploads, c.Dial)
	x.Handles = &access.Handles{Volumes: l.Volumes, Heap: l.Heap, Log: l.Log}
	scheduler := schedule.New(schedule.Config{Node: cluster.Self, Jobs: l.backupJobs, Tables: x.Tables, Tasks: l.Tasks, Log: l.Log})

	x.VMs = &vms.Manager{
		Local: l.Local, Cluster: cluster, Users: c.Users, Tasks: l.Tasks, Boot: l.boot, Snapshots: l.Snapshots, Meter: x.Load,
		Scheduler: scheduler,
	}
	x.Exports = &exports.Manager{Node: n, Cluster: cluster, Locks: l.Locks, Events: l.Events, Tasks: l.Tasks, Heap: l.Heap, VMs: x.VMs}
	x.Locator = &locate.Locator{Node: n, Cluster: cluster, VMs: x.VMs, Tables: x.Tables, HasReplica: replicas.Has}
	x.Audit = &auditlog.Reader{Node: n, Cluster: cluster, Tasks: l.Tasks, Locator: x.Locator}
	x.Migrations = &migrations.Manager{Node: n, Cluster: cluster, Tasks: l.Tasks, VMs: x.VMs, Locator: x.Locator}
	x.Host = &host.Host{
		Node: n, Cluster: cluster, Users: c.Users, Boot: l.boot, Volumes: l.Volumes, Meter: x.Load, UPS: battery, Health: problems,
		Moves: x.Migrations.Outgoing, Update: rollout.Status, Tasks: l.Tasks, Renewed: x.ACME.Renews, Software: c.Software, Machine: c.Machine,
		Requested: x.CertificateRequests.Installed,
	}
	x.Overview = &overview.Collector{Cluster: cluster, VMs: x.VMs, Host: x.Host, Locator: x.Locator}
	x.Lists = &lists.Lister{Node: n, Cluster: cluster, Manager: l.Volumes, Host: x.Host, Definitions: definitions}
	x.Checker = &check.Checker{
		Config: n.Config, Networks: n.Networks, Cluster: cluster, Host: x.Host, Overview: x.Overview, Pinger: networks.Pinger{Networks: n.Networks},
	}
	x.Power = &power.Manager{Node: n, Cluster: cluster, Locks: l.Locks, Tasks: l.Tasks, VMs: x.VMs, Exports: x.Exports, Overview: x.Overview}
	x.Guests = &guests.Manager{VMs: n.VMs, Tasks: l.Tasks}
	x.HA = &ha.Manager{Node: n, Cluster: cluster, Locks: l.Locks, VMs: x.VMs, Overview: x.Overview}
	x.Editor = &define.Editor{
		Node: n, Cluster: cluster, Locks: l.Locks, Events: l.Events, Tasks: l.Tasks, Volumes: l.Volumes, Snapshots: l.Snapshots,
		Scheduler: scheduler, VMs: x.VMs, Locator: x.Locator, Host: x.Host, Power: x.Power, HA: x.HA, Fetches: x.Fetches,
		Definitions: definitions,
	}

	x.Balancer = &placement.Balancer{
		Node: n, Cluster: cluster, Tasks: l.Tasks, Migrations: x.Migrations, Overview: x.Overview, History: x.Tables.Table("balanced"),
	}
	drainer := &placement.Drainer{Node: n, Cluster: cluster, Migrations: x.Migrations, Overview: x.Overview, Locator: x.Locator, Drained: x.Tables.Table("drained")}
	x.Maintenance = &maintenance.Manager{
		Node: n, Cluster: cluster, Tasks: l.Tasks, Log: l.Log, Boot: l.boot, Volumes: l.Volumes, Meter: x.Load, Rollout: rollout, Drainer: drainer,
	}
	x.Updater = &maintenance.Updater{
		Rollout: rollout, Node: n, Cluster: cluster, Heap: l.Heap, Log: l.Log, Overview: x.Overview, Maintenance: x.Maintenance,
	}
	x.Shutdown = &maintenance.Shutdown{Node: n, Cluster: cluster, Log: l.Log, UPS: battery, Overview: x.Overview, Maintenance: x.Maintenance}
	x.Finalizer = &upgrade.Finalizer{Node: n, Member: c.Member, Cluster: func(ctx context.Context) (v1.Cluster, error) {
		x.Overview.Invalidate()
		return x.Overview.Get(ctx, cluster.SystemUser())
	}}

	x.Settings = &configuration.Settings{Node: n, Cluster: cluster, Users: c.Users, Locks: l.Locks, VMs: x.VMs, Shared: x.Shared}
	x.Shares = &nas.Manager{Shares: n.Shares, LUNs: n.SAN, Cluster: cluster, Definitions: definitions}
	x.Cluster = &membership.Manager{Config: n.Config, Networks: n.Networks, Snapshots: n.Snapshots, Cluster: cluster, Users: c.Users, Shared: x.Shared}
	x.Remover = &membership.Remover{Node: n, Cluster: cluster, Locator: x.Locator}
	x.Logins = directories.New(directories.Directories{Cluster: cluster, Log: l.Log, Definitions: definitions, Secrets: x.Secrets}, c.Dial)
	x.Alerts = receivers.New(receivers.Manager{
		Cluster: cluster, Locator: x.Locator, Events: l.Events, Log: l.Log, Definitions: definitions, Secrets: x.Secrets,
		Reporter: jobs.Summaries(scheduler, definitions),
	}, x.Tables, x.Host.Problems, c.Dial)

	x.Firewall = &firewall.Manager{Node: n, Cluster: cluster, Definitions: definitions, Tags: &firewall.Tags{Node: n, Cluster: cluster, Records: x.Tables.Table("tagged-addresses")}}
	x.Thresholds = &thresholds.Rules{Node: n, Table: x.Tables.Table("alert-rule"), Meter: x.Load, Pools: l.Volumes.Pools, Machine: c.Machine}

	x.Replicas = x.newReplicas(cluster, c.Dial)
	x.NetworkRenames = &rename.Renamer{
		Node: n, Cluster: cluster, Log: l.Log, Definitions: definitions, Users: x.Users, Replicas: x.Replicas,
		Pending: x.Tables.Table("network-rename"),
	}
	x.Discovery = &discovery.Finder{NAS: n.Shares, SAN: n.SAN, Heap: l.Heap}
	x.BackupTargets = &catalog.Manager{
		Node: n, Cluster: cluster, Tasks: l.Tasks, Heap: l.Heap, Scheduler: scheduler, Definitions: definitions, Secrets: x.Secrets, Dial: c.DialTarget,
		OpenStore: c.OpenTarget, Log: l.Log, Locator: x.Locator,
	}
	x.BackupDisks = &catalog.Disks{Heap: l.Heap, Log: l.Log, VMs: x.VMs, Editor: x.Editor, Targets: x.BackupTargets}
	x.Restores = &restore.Manager{
		Node: n, Cluster: cluster, Events: l.Events, Tasks: l.Tasks, Volumes: l.Volumes, VMs: x.VMs, Overview: x.Overview, HA: x.HA,
		Locator: x.Locator, Editor: x.Editor, Targets: x.BackupTargets,
		Fetcher: &restore.Fetcher{Node: n, Cluster: cluster, Events: l.Events, Tasks: l.Tasks, Heap: l.Heap, Log: l.Log, HA: x.HA, Targets: x.BackupTargets},
	}
	x.Owners = &owners.Manager{
		Node: n, Cluster: cluster, Users: c.Users, VMs: x.VMs, Volumes: l.Volumes, Locator: x.Locator, Editor: x.Editor, Targets: x.BackupTargets,
		Restores: x.Restores, Library: x.Library,
	}
	x.Files = &files.Manager{Node: n, Heap: l.Heap, Log: l.Log, VMs: x.VMs, Owners: x.Owners, Targets: x.BackupTargets, Starter: c.FileHelpers}
	n.Memory.OnShortage(x.Files.Yield)
	x.BackupTests = &restore.Tester{
		Node: n, Cluster: cluster, Locks: l.Locks, Tasks: l.Tasks, Scheduler: scheduler, Restores: x.Restores,
		Copies: x.Tables.Table("backup-test"),
	}
	x.BackupJobs = &jobs.Jobs{
		Scheduler: scheduler, Node: n, Cluster: cluster, Overview: x.Overview, Definitions: definitions, Tester: x.BackupTests,
	}
	x.Imports = &imports.Manager{
		Node: n, Tasks: l.Tasks, Heap: l.Heap, Editor: x.Editor, Power: x.Power, Dial: c.Dial,
		Snapshots: &imports.Snapshots{Self: cluster.Self, Records: x.Tables.Table("import-snapshots"), Secrets: x.Secrets, Dial: c.Dial},
	}
	x.members = &networks.Members{Networks: n.Networks, Cluster: cluster}
	x.backupHost = &jobs.Host{
		Node: n, Cluster: cluster, Users: c.Users, Heap: l.Heap, Volumes: l.Volumes, Snapshots: l.Snapshots, VMs: x.VMs,
		Exports: x.Exports, Shared: x.Shared, Settings: x.Settings, Membership: x.Cluster, Targets: x.BackupTargets,
		Tester: x.BackupTests,
	}

	problems.Add(x.Thresholds.Problems, x.Guests.Problems, x.Shared.Problems, x.Logins.Problems, x.Shutdown.Problems, x.Alerts.Problems, x.Replicas.Problems, scheduler.Problems, x.Firewall.Problems)
	problems.Add(x.Imports.Snapshots.Problems, x.ACME.Problems, x.VMs.Problems, x.Tables.Problems, x.supervisor.Problems, x.Restores.Fetcher.Problems)
	problems.Add(x.NetworkRenames.Problems)
	x.attach(cluster, c.Dial)
	return x
}

// attach offers the node the services that need keys, and has the node close the parts that hold its resources.
func (c *Control) attach(cluster *peers.Cluster, dial outbound.Dialer) {
	services := node.Management{TangClient: outbound.Config{Dial: dial}.Client, OpenBackup: c.BackupDisks.Open, RestoreSource: c.Restores.Fetcher.Source}
	if cluster.Member != nil {
		services.Peers = cluster
	}
	c.Node.Attach(services)
	c.Node.OnClose(c.Updater.Cancel)
	c.Node.OnClose(c.Fetches.Close)
	c.Node.OnClose(c.Handles.CloseAll)
	c.Node.OnClose(c.Load.Close)
	c.Node.OnClose(c.Exports.CloseAll)
	c.Node.OnClose(c.Files.CloseAll)
}

// Start runs the loops of management, and more, until ctx ends; wait waits for that. It also lets the node resolve
// in-doubt migrations.
func (c *Control) Start(ctx context.Context, more ...supervisor.Part) (wait func()) {
	var running panics.Group
	running.Go(func() { c.supervisor.Run(ctx, append(c.parts(), more...)) })
	c.Node.Migrations.FollowUp(c.Migrations.SystemDialer)
	if m := c.Migrations.Cluster.Member; m != nil {
		m.SetDialer(c.Migrations.SystemDialer)
	}
	return running.Wait
}

// parts lists the loops of management.
func (c *Control) parts() []supervisor.Part {
	return []supervisor.Part{
		{Name: "the measuring of the load", Run: c.Load.Run},
		{Name: "the events of VMs", Run: c.VMs.Watch, Vital: true},
		{Name: "the events of volumes", Run: c.Volumes.Watch},
		{Name: "the replication of users", Run: c.Users.Run, Vital: true},
		{Name: "the replication of tables", Run: c.Tables.Run},
		{Name: "the following of the cluster's settings", Run: c.Shared.Run},
		{Name: "the renames of networks", Run: c.NetworkRenames.Run},
		{Name: "the probes of directories", Run: c.Logins.Run},
		{Name: "the syncs of replicas", Run: c.Replicas.Run},
		{Name: "the alerts", Run: c.Alerts.Run, Vital: true},
		{Name: "the removal of test copies", Run: c.BackupTests.Sweep},
		{Name: "the live restores", Run: c.Restores.Fetcher.Run},
		{Name: "automatic balancing", Run: c.Balancer.Run},
		{Name: "the shutdown on battery", Run: c.Shutdown.Run, Vital: true},
		{Name: "the records of local VMs", Run: c.Locator.Run},
		{Name: "the firewall's list of members", Run: c.members.Run},
		{Name: "the firewall's tags", Run: c.Firewall.Tags.Run},
		{Name: "the removal of imports' snapshots", Run: c.Imports.Snapshots.Run},
		{Name: "the renewal of certificates", Run: c.ACME.Run},
		{Name: "the records for power-on", Run: c.Waker.Run},
		{Name: "the backup jobs", Run: func(ctx context.Context) { c.BackupJobs.Run(ctx, c.backupHost) }},
	}
}
