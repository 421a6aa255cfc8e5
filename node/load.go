package node

import (
	"errors"

	"ringo/api/bundle"
	"ringo/node/log"
)

// Load takes over a bundle, with the changes that the node has stored. It is called once. What this
// machine cannot have is left out, and the error says why.
func (n *Node) Load(b *bundle.Bundle) error {
	if arrival := n.arrive(); arrival != nil {
		return n.loadLive(b, arrival)
	}
	n.awaitLateDisks()
	err := n.loadSettings(b)
	b = n.Config.Bundle()
	n.openLogs()
	n.useSettings(b)
	n.createVFs(b)
	n.StartDriverVMs(b)
	n.claimLUNs(b)
	err = errors.Join(err, n.Networks.Load(b.Networks, n.inventory.Get().NICs), n.Pools.Apply(b.Pools), n.VMs.Load(b))
	n.startServices()
	n.live.salvages.Store(true)
	return err
}

// loadSettings waits for the disk of node.state, and reads it.
func (n *Node) loadSettings(b *bundle.Bundle) error {
	n.startStateDrivers(b)
	n.awaitUSBDisks(b.Node.State)
	return n.Config.Load(b, n.Disks, &n.inventory)
}

// openLogs is called once node.state is open, or has failed to.
func (n *Node) openLogs() {
	n.settingsLost.Store(!n.Config.Store().IsUsable())
	if d := n.Config.Store().Disk(); d != nil {
		n.Audit.Open(d)
		n.StoredLog.Open(d)
	}
}

// useSettings applies the settings that come before the devices are used.
func (n *Node) useSettings(b *bundle.Bundle) {
	n.Log.SetLevel(log.ParseLevel(b.Node.LogLevel))
	for _, p := range b.Notes {
		n.Log.Warnf("%v", p)
	}
	n.unbindStored()
	n.Networks.SetFirewall(b)
	n.Networks.SetNAT(b)
}

// startServices ends Load.
func (n *Node) startServices() {
	tx := n.Config.Lock()
	n.trackDevices(tx)
	n.drivers.loaded = true
	tx.Unlock()
	n.addLatePorts()
	n.Rollback.Resume()
	n.Migrations.Recover()
	if n.host.SteerClock != nil {
		n.Networks.KeepTime(n.host.SteerClock, n.host.SetRTC)
	}
	n.startSyslog()
	go n.watchProblems()
	go n.watchMirror()
	go n.USB.Run(n.life)
	go n.Shares.Run()
	go n.smart.Run(n.life)
	go n.Housekeeper.Run(n.life)
	go n.Overcommit.KeepSwap()
	n.VMs.Notify()
}

// startSyslog sends the log from now on, if there is a server for it.
func (n *Node) startSyslog() {
	server := func() bundle.Syslog { return n.Config.Node().Syslog }
	if server() == (bundle.Syslog{}) {
		return
	}
	s := &log.Syslog{Log: n.Log, Name: n.Config.Node().Name, Server: server, Dial: n.dialer(bundle.RoleManagement)}
	if n.syslog.CompareAndSwap(nil, s) {
		go s.Run(n.life)
	}
}
