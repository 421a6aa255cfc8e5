package nodesim

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	v1 "ringo/api/v1"
	"ringo/internal/release"
	"ringo/storage/block"
	"ringo/storage/catalog"
)

// replaceTime is how long a pool may take to replace the copies on a disk that has failed for good.
const replaceTime = 25 * time.Minute

// failForGood begins a fault that the seed does not end: a dead node, a dead array, or a disk that fails all writes.
func (c *changer) failForGood() (end func()) {
	c.awaitWhole()
	m := c.machines[2]
	defer func() {
		time.Sleep(lossTime)
		for _, v := range c.vms { // so that the fault is known before the next one
			c.verifyAndWrite(v, c.start(v, c.through(v)))
		}
	}()
	switch {
	case c.layout.kind == twoArrays:
		array := c.rand.IntN(2)
		c.lostLUN = siteNames[array] + "/1"
		return c.turnOff(array)
	case c.layout.kind == ownDisks:
		c.lostLUN = m.name + ":" + poolDisk
		c.logf("the disk %s fails all writes from now on", c.lostLUN)
		m.disks[2].fail(func(r *block.Request) float64 {
			if r.Op == block.Read {
				return 0
			}
			return 1
		})
	default:
		c.vms = slices.DeleteFunc(c.vms, func(v *modelVM) bool { return v.node == m.name })
		c.dead = m
		m.cutPower()
	}
	return func() {}
}

// upgrade gives this version to the member that has the released one, and finalizes the upgrade.
func (c *changer) upgrade() {
	for _, m := range c.machines {
		if m.released {
			m.cutPower()
			m.released = false
			m.start()
			c.settle()
			if l := m.up.Load().node.Level(); l != c.layout.released {
				c.failf("%s has the level %v before the finalization", m.name, l)
			}
			c.must(c.machines[0], http.MethodPost, "/v1/cluster/finalize", v1.Finalize{})
			if l := m.up.Load().node.Level(); l != release.Newest {
				c.failf("%s has the level %v after the finalization", m.name, l)
			}
		}
	}
	c.layout.released = 0
	for _, m := range c.machines {
		m.level = 0 // a node that is installed again has the newest
	}
}

// checkCopies requires that each volume has all the copies that are possible.
func (c *changer) checkCopies() {
	switch {
	case c.lostLUN == "":
		c.awaitWhole()
		return
	case c.layout.kind == twoArrays:
		return
	}
	for end := time.Now().Add(replaceTime); ; time.Sleep(10 * time.Second) {
		all := c.machines[0].pools().State().VolumesOf(poolName)
		// A resync writes to its source too.
		sound := func(g catalog.Leg) bool { return g.State == catalog.Current && g.Domain != "node "+c.machines[2].name }
		i := slices.IndexFunc(all, func(v *catalog.Volume) bool {
			return v.Listed() && v.Count(catalog.Current) < v.Copies && slices.ContainsFunc(v.Legs, sound)
		})
		if i < 0 {
			return
		}
		if time.Now().After(end) {
			c.failf("a volume lacks a copy after %v: %+v", replaceTime, *all[i])
			return
		}
	}
}

// checkSnapshots requires that each checkpoint, and each snapshot of a disk, belongs to a snapshot that a VM lists.
func (c *changer) checkSnapshots() {
	for _, v := range c.vms {
		c.start(v, c.through(v))
	}
	var left []string
	for range 6 { // exports that were given up end, and the nodes tidy
		time.Sleep(time.Minute / 2)
		if left = c.strayParts(); len(left) == 0 {
			return
		}
	}
	if c.dead == nil { // else they may be of its VMs
		c.failf("these belong to no snapshot of a VM: %v", left)
	}
}

func (c *changer) strayParts() (left []string) {
	checkpoints, parts := map[string]int{}, map[string]bool{}
	for _, v := range c.vms {
		all, _ := c.through(v).up.Load().node.Snapshots.List(v.name)
		for _, s := range all {
			// The base of a backup outlasts a volume that was moved, until the next backup.
			moved := strings.HasPrefix(s.Name, v1.BackupSnapshot) && !strings.Contains(s.Problem, "@")
			if s.Problem != "" && !moved || strings.HasPrefix(s.Name, v1.BackupSnapshot+"tmp") {
				left = append(left, fmt.Sprintf("%s of %s: %s", s.Name, v.name, s.Problem))
			}
			checkpoints[s.Name]++ // it may be filed under a former name of the VM
			if then := v.taken[s.Name]; then != nil {
				for _, volume := range then.disks {
					parts[volume+"@"+s.Name] = true
				}
			}
			parts[s.Name] = strings.Contains(s.Name, "+") // its name is unique
		}
	}
	for _, v := range c.deleted {
		for name, then := range v.taken {
			checkpoints[name]++
			for _, volume := range then.disks {
				parts[volume+"@"+name] = true
			}
		}
	}
	for _, v := range c.current()[0].pools().State().VolumesOf(poolName) {
		if i := strings.LastIndex(v.Name, "+v"); i >= 0 && v.Listed() {
			_, snapshot, _ := strings.Cut(v.Name[:i], "@")
			checkpoints[snapshot]--
			if checkpoints[snapshot] < 0 && !c.staysAfterUnprotect(v.Name[:i]) {
				left = append(left, v.Name)
			}
		}
		for _, s := range v.Snapshots {
			if name := v.FullName() + "@" + s.Name; v.Listed() && !parts[name] && !parts[s.Name] && !c.staysOnUnusedVolume(v, s.Name) {
				left = append(left, name)
			}
		}
	}
	return left
}

// staysAfterUnprotect reports whether VM@SNAPSHOT is what the failed rename of an HA VM has left, which is a
// local VM by now. The node that knows that the rename is over may not see that VM.
func (c *changer) staysAfterUnprotect(checkpoint string) bool {
	name, snapshot, _ := strings.Cut(checkpoint, "@")
	return slices.ContainsFunc(c.vms, func(v *modelVM) bool {
		return v.id == c.renames[name] && v.node != "" && v.name != name && v.taken[snapshot] != nil
	})
}

// staysOnUnusedVolume reports whether a failed backup has left a snapshot on a volume that its VM has given up.
func (c *changer) staysOnUnusedVolume(v *catalog.Volume, snapshot string) bool {
	return strings.HasPrefix(snapshot, v1.BackupSnapshot+"tmp") &&
		!slices.ContainsFunc(c.vms, func(vm *modelVM) bool { return slices.Contains(vm.disks, v.FullName()) })
}

// checkAdoption loses the cluster after a last change. A new one must find the HA VMs as they were.
func (c *changer) checkAdoption() {
	c.vms = slices.DeleteFunc(c.vms, func(v *modelVM) bool { return v.node != "" })
	if len(c.vms) > 0 {
		v := pick(c.world, c.vms)
		c.step(v, pick(c.world, []func(*modelVM) change{c.edit, c.rename, c.moveVolume})(v), aim{})
	}
	for _, v := range c.vms {
		if c.rand.IntN(2) == 0 {
			c.stop(v)
		}
	}
	c.adoptAndCompare()
}

func (c *changer) adoptAndCompare() {
	listed := c.current()[0].pool().Volumes()
	var luns []string
	for _, l := range c.current()[0].pools().State().LUNsOf(poolName) {
		if l.String() != c.lostLUN {
			luns = append(luns, l.String())
		}
	}
	for _, m := range c.machines {
		m.cutPower()
		m.replaceSystemDisks()
		m.api.Close() // its connections
	}
	c.makeCluster()
	time.Sleep(3 * time.Second)
	a := c.machines[0]
	c.dead = nil
	c.insist(a, http.MethodPost, "/v1/pools/"+poolName+"/adopt", v1.Adopt{LUNs: luns, Force: c.lostLUN != ""})
	if c.failed.Load() {
		return
	}
	if now := a.pool().Volumes(); len(now) != len(listed) {
		c.failf("the pool had the volumes %v, and has %v after its adoption", listed, now)
	}
	if err := a.up.Load().member.ReleaseLUN(c.t.Context(), rawDisk); err != nil { // the lost cluster may have reserved it
		c.failf("%v", err)
	}
	found := c.survey()
	for _, v := range c.vms {
		if len(found[v.id]) != 1 || !v.equal(found[v.id][0]) {
			c.failf("the VM %v is %v after the adoption", v.record, found[v.id])
			return
		}
		delete(found, v.id)
		c.verifyAndWrite(v, c.start(v, a))
	}
	if len(found) > 0 {
		c.failf("the adoption has defined VMs that were not the cluster's: %v", found)
	}
}
