package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/cluster/member"
	"ringo/control"
	"ringo/drivers/inventory"
	"ringo/frontend/server"
	"ringo/frontend/web"
	"ringo/internal/release"
	"ringo/node"
	"ringo/node/log"
	"ringo/node/network"
	"ringo/nucleus"
	"ringo/vcpu"
)

// managementPort is the HTTPS port of the page and the API.
const managementPort = network.ManagementPort

// manage serves the API for as long as the machine runs. VMs do not depend on it, so a failure is
// logged and retried.
//
// ctl has the consoles' operations, which manage replaces by the server's.
// joined is called as soon as the node knows its cluster, or that it has none.
func manage(n *node.Node, ctl *atomic.Pointer[control.Local], findKeys func(*node.Node) (*keys.Node, error), r *report, m *meter, joined func()) {
	joined = sync.OnceFunc(joined)
	defer joined()
	defer n.Log.Recover("the management API")
	k, err := findKeys(n)
	nodeKeys.Store(k)
	cluster := joinCluster(n, k)
	joined()
	var s *server.Server
	if k != nil {
		s, err = newServer(n, ctl.Load(), k, cluster, r.backend, r.machine.iommu)
	}
	if err != nil {
		n.Log.Errorf("nothing listens on the network: %v", err)
		return
	}
	if s == nil {
		go confirmUpdate(n, cluster)
		if n.Config.Bundle() != nil { // otherwise the log already says why there is no bundle
			n.Log.Warnf("nothing listens on the network, since the bundle has no keys for this node. Make them with ringoctl init on your PC, and then the bundle anew")
		}
		return
	}
	ctl.Store(s.Local())
	r.power.maintenance.Store(s.Maintenance())
	for wait := time.Second; ; wait = min(2*wait, time.Minute) {
		l, err := n.Networks.Listen(bundle.RoleManagement, managementPort, bundle.RoleMigration)
		if errors.Is(err, network.ErrNoAddress) {
			go confirmUpdate(n, cluster)
			n.Log.Warnf("nothing listens on the network: %v", err)
		}
		for errors.Is(err, network.ErrNoAddress) { // the console may give it one
			time.Sleep(time.Second)
			l, err = n.Networks.Listen(bundle.RoleManagement, managementPort, bundle.RoleMigration)
		}
		if err == nil {
			logURL(n)
			m.print("api", nil)
			go confirmUpdate(n, cluster)
			err = s.Serve(context.Background(), l)
		}
		n.Log.Errorf("the management API has ended and is tried again in %s: %v", wait, err)
		time.Sleep(wait)
	}
}

// confirmUpdate makes this image the default boot slot, if it came by an update and provides what
// the bundle configures.
func confirmUpdate(n *node.Node, cluster *member.Member) {
	if n.Config.Bundle() != nil {
		n.Prove(func() bool { return cluster == nil || cluster.Healthy() })
		skipFirmwareAfterCrash(n)
	}
}

// keysOfBundle returns nil if the bundle has none.
func keysOfBundle(n *node.Node) (*keys.Node, error) {
	with := n.Config.Bundle()
	if with == nil || with.Keys() == nil {
		return nil, nil
	}
	return keys.Parse(with.Keys())
}

// joinCluster resumes the node's cluster membership. Without keys it does nothing.
func joinCluster(n *node.Node, k *keys.Node) *member.Member {
	if k == nil {
		return nil
	}
	cluster, err := member.New(member.Config{Node: n, Keys: k, CPUs: nucleus.GuestCPUs(), CheckpointTimeout: checkpointTimeout()})
	if err != nil {
		n.Log.Errorf("this node takes no part in its cluster: %v", err)
	}
	return cluster
}

// newServer makes the server.
func newServer(n *node.Node, ctl *control.Local, k *keys.Node, cluster *member.Member, b vcpu.Backend, iommu string) (*server.Server, error) {
	page, err := web.Handler()
	if err != nil {
		return nil, err
	}
	return server.New(server.Config{
		Node: n, Control: ctl, Keys: k, Software: release.Version(), Machine: machine(b, iommu), Page: page, Cluster: cluster,
		MigrationAddresses: n.Networks.MigrationAddresses,
		DialNode: func(ctx context.Context, network, address string) (net.Conn, error) {
			return n.Networks.Dial(ctx, bundle.RoleManagement, network, address)
		},
		DialBulk: func(ctx context.Context, _, address string) (net.Conn, error) {
			return n.Networks.Dial(ctx, bundle.RoleManagement, network.Bulk, address)
		},
		Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
			return n.Networks.Dial(ctx, bundle.RoleMigration, network, address)
		},
	}), nil
}

// nodeKeys are the keys that the node was booted or adopted with; nil until it has some.
var nodeKeys atomic.Pointer[keys.Node]

// consoleLogin lets administrators in at the console, by their passwords.
func consoleLogin(n *node.Node) func(user, password string) error {
	return func(user, password string) error {
		k := nodeKeys.Load()
		if k == nil {
			return errors.New("nobody can log in here: the bundle has no valid keys for this node. Make them with ringoctl init on your PC, and then the bundle anew")
		}
		changes, err := n.Config.Store().Access(k)
		if err != nil {
			n.Log.Errorf("only the users of the bundle are known: %v", err)
		}
		return checkConsoleUser(k.With(changes).Directory, user, password)
	}
}

func checkConsoleUser(d keys.Directory, user, password string) error {
	u := d.User(user)
	if u == nil || u.Password == "" || !keys.CheckPassword(password, u.Password) {
		return errors.New("wrong user name or password")
	}
	if role := d.Access(u).All().Role(); role != v1.RoleAdminister {
		return fmt.Errorf("the console is for the role %s; %s has %s, which is enough for the web page", v1.RoleAdminister, u.Name, role)
	}
	return u.CheckEnabled(time.Now())
}

// logURL logs the address of the web page.
func logURL(n *node.Node) {
	all := n.Networks.Addresses(bundle.RoleManagement)
	if len(all) == 0 {
		n.Log.Infof("the web page and the API answer at port %d as soon as the node has an address", managementPort)
		return
	}
	host := all[0].String()
	if all[0].Is6() {
		host = "[" + host + "]"
	}
	n.Log.Infof("the web page and the API are at https://%s/", host)
}

// machine describes this machine for the API.
func machine(b vcpu.Backend, iommu string) v1.Machine {
	m := v1.Machine{
		Processor: brand(), CPUs: nucleus.CPUs(), GuestCPUs: nucleus.GuestCPUs(),
		MHz: int(nucleus.TSCFrequency() / 1_000_000), Memory: nucleus.Memory().Total, IOMMU: iommu,
		Microcode: runningMicrocode(),
	}
	model, serial := inventory.System(nucleus.SMBIOS())
	m.Model, m.Serial = log.Printable(model), log.Printable(serial)
	for _, n := range nucleus.Nodes() {
		m.NUMA = append(m.NUMA, v1.NUMANode{CPUs: n.CPUs, Memory: n.Memory, Distance: n.Distance})
	}
	if b != nil {
		m.Backend = b.Name()
	}
	if k, ok := b.(interface{ Mitigations() []string }); ok {
		m.Mitigations = k.Mitigations()
	}
	return m
}
