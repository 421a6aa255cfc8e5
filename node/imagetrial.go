package node

import (
	"time"

	"ringo/internal/wait"
	"ringo/storage/medium"
)

// ProofTime is how long an image runs well before it becomes the default.
const ProofTime = time.Minute

// ImageOnTrial reports whether the running image was booted once, and is not the default yet.
func (n *Node) ImageOnTrial() bool { return n.onTrial.Load() }

// Prove is called when the node provides all that its bundle configures. It makes the running image the
// default after ProofTime, as soon as the node is a full member of its cluster if it has one, and its
// driver VMs are ready. It does not while the node goes down, since a restart is the way back.
func (n *Node) Prove(member func() bool) {
	n.detectTrial()
	if !wait.Sleep(n.life, ProofTime) {
		return
	}
	if n.host.Slot == "" { // there is no other image
		n.Pools.ImageProven()
		return
	}
	for !member() || !n.DriverVMs.Ready() || n.GoingDown() {
		if !wait.Sleep(n.life, time.Second) {
			return
		}
	}
	if n.keepImage() {
		n.onTrial.Store(false)
		n.Pools.ImageProven()
	}
}

// detectTrial compares the running slot with the default. keepImage reports a disk that cannot be read.
func (n *Node) detectTrial() {
	n.updating.Lock()
	defer n.updating.Unlock()
	if m, _, err := n.medium(); err == nil {
		if usual, err := m.Default(); err == nil {
			n.onTrial.Store(usual != n.host.Slot)
		}
	}
}

// keepImage makes the running image the default if it may, and reports whether it is that afterwards.
func (n *Node) keepImage() bool {
	n.updating.Lock()
	defer n.updating.Unlock()
	if n.slotOverwritten {
		return false
	}
	m, disk, err := n.medium()
	if err != nil {
		if len(n.host.BootBundle) > 0 { // else it runs the stock image, perhaps from a CD
			n.Log.Warnf("the running image cannot be made the default: %v", err)
		}
		return false
	}
	switch usual, err := m.Default(); {
	case err != nil:
		n.Log.Errorf("%s: the default image of Ringo is not known: %v", disk, err)
		return false
	case usual == n.host.Slot:
		return true
	}
	if err := n.drivers.packErr; err != nil && len(n.DriverVMs.Problems()) > 0 {
		n.Log.Errorf("the new image of Ringo is not kept, since cards lack their driver VMs: %v", err)
		return false
	}
	other, _ := medium.Other(n.host.Slot)
	if err := m.Keep(1 - other); err != nil {
		n.Log.Errorf("%s: the new image of Ringo is not the default yet: %v", disk, err)
		return false
	}
	n.Log.Infof("the new image of Ringo runs well, and is the one that this node starts with")
	return true
}
