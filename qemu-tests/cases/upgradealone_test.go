package cases

import (
	"fmt"
	"slices"
	"testing"
	"time"

	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
)

// TestUpgradeAlone has a node of each release, with that release's slots, try the release image, roll back,
// and keep it the second time. It can go back with all its data until it finalizes the upgrade.
func TestUpgradeAlone(t *testing.T) {
	t.Parallel()
	for _, from := range releases {
		t.Run(from.name, func(t *testing.T) {
			from.schedule(t)
			s := updatable(qt.Case{
				Name: "update-" + from.name, SMP: 2, Memory: "512M", Timeout: 15 * time.Minute, Exit: qt.Killed,
				Files: nodeFiles(), Args: slices.Concat(nodeDisks(), qt.Resettable),
				Config: `
node: {name: "{node}", state: nvme0n1}
networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]
pools: [{name: main, device: nvme1n1}]
`,
			})
			from.run(t, s, aloneSteps)
		})
	}
}

func aloneSteps(u *upgrade) []upgradeStep {
	n := u.nodes[0]
	u.at = n
	return []upgradeStep{
		{"start a VM", u.startLocal},
		{"take a snapshot", func() error { return u.snapshot(keptSnapshot) }},
		{"stop the VM", func() error { return n.Power(u.ctx, clusterVM, v1.ActionStop) }},
		{"change users", func() error { return u.users.change(n) }},
		{"try the new image", func() error { return u.try(n, u.current) }},
		{"restart too soon", func() error { return u.switchSlot(n) }},
		{"keep the new image", func() error { return u.replace(n, u.current) }},
		{"verify users and audit log", func() error { return u.users.verifyUpdated(u.nodes) }},
		{"revert to the release's snapshot", func() error { return u.revertRunning(keptSnapshot) }},
		{"stop the VM", func() error { return n.Power(u.ctx, clusterVM, v1.ActionStop) }},
		{"the release opens the pool", u.tryRelease},
		{"verify the users", func() error { return u.users.verify(n) }},
		{"start the VM", u.resumeLocal},
		{"verify the disk", func() error { return n.FinishGuest(u.ctx, clusterVM) }},
		{"restart with the new image", func() error { return u.switchSlot(n) }},
		{"finalize", u.finalize},
	}
}

// startLocal makes a pool, and a VM in it that does not start with the node.
func (u *upgrade) startLocal() error {
	const volume = "main/" + clusterVM
	n := u.at
	return inOrder(
		func() error { return n.AwaitAPI(u.ctx) },
		func() error { return n.Volumes().CreatePool(u.ctx, "main", v1.NewPool{}) },
		func() error { return n.Volumes().Create(u.ctx, volume, 8<<20) },
		func() error {
			return errorOf(n.VMs().Create(u.ctx, guestOn(clusterVM, v1.DefinedDisk{Volume: volume}, "durable")))
		},
		u.resumeLocal,
	)
}

// resumeLocal starts the VM, which must find all that it has flushed.
func (u *upgrade) resumeLocal() error {
	if err := u.at.Power(u.ctx, clusterVM, v1.ActionStart); err != nil {
		return err
	}
	return u.resumed(u.nodes, "")
}

// tryRelease restarts the node with the release's image, which must open the pool.
func (u *upgrade) tryRelease() error {
	if err := u.try(u.at, u.released); err != nil {
		return err
	}
	pools, err := u.at.Volumes().Pools(u.ctx)
	if err == nil && (len(pools) != 1 || pools[0].Problem != "") {
		err = fmt.Errorf("its pools are %+v", pools)
	}
	return err
}
