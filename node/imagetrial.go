package node

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/api/advice"
	"ringo/internal/wait"
	"ringo/node/health"
	"ringo/storage/medium"
)

// ProofTime is how long an image runs well before it becomes the default.
const ProofTime = time.Minute

// trialLimit is how long a trial boot may last before it is a problem.
const trialLimit = 5 * ProofTime

// ImageOnTrial reports whether the running image was booted once, and is not the default yet.
func (n *Node) ImageOnTrial() bool { return n.onTrial.Load() }

// Prove ends the trial of the running image. It is called when the node provides all that its bundle configures. It
// waits for ProofTime, for the node's driver VMs, and until the node is a full member of its cluster, if it has one.
// Then it makes the image the default. It does not while the node goes down, since a restart is the way back.
func (n *Node) Prove(member func() bool) {
	n.detectTrial()
	if !wait.Sleep(n.life, ProofTime) {
		return
	}
	if n.host.Slot == "" { // there is no other image
		n.Pools.ImageProven()
		return
	}
	for why := n.trialWait(member); why != ""; why = n.trialWait(member) {
		n.trialObstacle.Store(&why)
		if !wait.Sleep(n.life, time.Second) {
			return
		}
	}
	if why := n.keepImage(); why != "" {
		n.trialObstacle.Store(&why)
		return
	}
	n.onTrial.Store(false)
	n.forgetLastImage()
	n.Pools.ImageProven()
}

// trialWait returns what the end of the trial waits for; "" if nothing.
func (n *Node) trialWait(member func() bool) string {
	switch {
	case !member():
		return "the node is not a full member of its cluster"
	case !n.DriverVMs.Ready():
		return "its driver VMs are not ready"
	case n.GoingDown():
		return "the node is about to restart or power off"
	}
	return ""
}

// trialProblems reports a trial boot that does not end.
func (n *Node) trialProblems() []health.Problem {
	why := n.trialObstacle.Load()
	if why == nil || !n.ImageOnTrial() || n.Uptime() < trialLimit {
		return nil
	}
	return []health.Problem{health.Warningf(health.ImageTrial, "", "the running image is still on trial, so the next boot uses another: %s", *why)}
}

// detectTrial compares the running slot with the default. keepImage reports a disk that cannot be read.
func (n *Node) detectTrial() {
	n.updating.Lock()
	defer n.updating.Unlock()
	disks, err := n.bootDisks()
	if err != nil {
		return
	}
	if running, err := disks.withDefault(n.host.Slot); err == nil {
		n.onTrial.Store(len(running) == 0)
	}
	n.identifyImage(disks)
	n.repairKeySlots(disks)
	n.compareBootDisks(disks)
	if n.updated || n.findWaitingImage(disks) || len(disks) == 1 {
		return
	}
	// The boot loader has ended the trial only on the disk that it read.
	if err := disks.each(func(d bootDisk) error { return d.EndTrial() }); err != nil {
		n.Log.Errorf("%v", err)
	}
}

// findWaitingImage looks for an update that an earlier start has written. One still waits if no boot loader has run since,
// as in a restart after a panic. The caller holds updating.
func (n *Node) findWaitingImage(disks bootDisks) (found bool) {
	slot := disks[0].onceOnly()
	if slot == "" || slot == n.host.Slot && !n.slotOverwritten.Load() {
		return false
	}
	if slices.ContainsFunc(disks, func(d bootDisk) bool { return d.onceOnly() != slot }) {
		return false
	}
	next, err := disks[0].Contents(slices.Index(medium.Slots[:], slot))
	if err != nil {
		n.Log.Errorf("%s: the image for the next boot cannot be read: %v", disks[0].name, err)
		return false
	}
	n.nextImage.Store(&next)
	n.wantedOptions = next.Options
	return true
}

// identifyImage reads the digest of the running image from its slot, once. The caller holds updating.
func (n *Node) identifyImage(disks bootDisks) {
	if n.runningImage.Load() != nil || n.slotOverwritten.Load() {
		return
	}
	// Which of two disks the firmware has read is not known.
	if same, _ := disks.agreeOn(n.host.Slot); !same {
		return
	}
	c, err := disks[0].Contents(n.runningSlot())
	if err != nil {
		n.Log.Warnf("%s: the running image cannot be read: %v", disks[0].name, err)
		return
	}
	n.runningImage.Store(&c)
	n.Log.Infof("the running image is %s, from slot %s", describeImage(c), n.host.Slot)
}

// keepImage makes the running image the default. If the image is not the default afterwards, it returns why.
func (n *Node) keepImage() (why string) {
	n.updating.Lock()
	defer n.updating.Unlock()
	if n.slotOverwritten.Load() {
		return "an update has replaced it; restart the node"
	}
	disks, err := n.bootDisks()
	if err != nil {
		if !medium.Blank(n.host.Boot.Passed) { // else it runs the stock image, perhaps from a CD
			n.Log.Warnf("the running image cannot be made the default: %v", err)
		}
		return advice.Text(err)
	}
	n.identifyImage(disks) // the disks may have appeared after the start
	switch running, err := disks.withDefault(n.host.Slot); {
	case err != nil:
		n.Log.Errorf("the default image of Ringo is not known: %v", err)
		return fmt.Sprintf("%s cannot be read: %v", disks, errors.Unwrap(err))
	case len(running) > 0:
		return ""
	}
	if same, _ := disks.agreeOn(n.host.Slot); !same {
		n.Log.Errorf("the new image of Ringo is not kept, since only one of %s has it; repeat the update", disks)
		return fmt.Sprintf("only one of %s has it; repeat the update", disks)
	}
	if _, err := n.drivers.bootPack(); err != nil && !errors.Is(err, errNoPack) && len(n.DriverVMs.Problems()) > 0 {
		n.Log.Errorf("the new image of Ringo is not kept, since cards lack their driver VMs: %v", err)
		return fmt.Sprintf("cards lack their driver VMs: %v", err)
	}
	other, _ := medium.Other(n.host.Slot)
	if before, _ := disks[0].Options(other); before != n.host.BootOptions && n.NoBackend() != nil {
		n.Log.Errorf("the new boot options are not kept, since VMs cannot run")
		return "VMs cannot run with its boot options"
	}
	defer n.compareBootDisks(disks)
	for _, d := range disks {
		if err := d.Keep(1 - other); err != nil {
			n.Log.Errorf("%s: the new image of Ringo is not the default yet: %v", d.name, err)
			return fmt.Sprintf("%s cannot be written: %v", d.name, err)
		}
	}
	n.Log.Infof("the new image of Ringo runs well, and is the one that this node starts with: %s", describeImage(n.RunningImage()))
	return ""
}
