package cases

import (
	"bytes"
	"fmt"
	"slices"

	"ringo/api/client"
	"ringo/api/v1"
	sources "ringo/internal/release"
	qt "ringo/qemu-tests"
)

// upgrade is the course of an upgrade, during which a VM writes to its disk and checks what it reads back.
type upgrade struct {
	poolRun
	outsiders         []*qt.Managed // nodes that are not members
	from              release
	released, current []byte // the images
	users             *releasedUsers
	backups           *releasedBackups
	uefiStarts        int // of uefiVM; 0 if there is none
}

// upgradeStep is one step of an upgrade. The cluster must be whole again after each.
type upgradeStep struct {
	what string
	do   func() error
}

// keptSnapshot is taken before the first node is updated, and reverted to after the last.
const keptSnapshot = "released"

// populate gives a cluster of the release all that the upgrade must keep.
func (u *upgrade) populate() []upgradeStep {
	users := upgradeStep{"change users", func() error { return u.users.change(u.nodes[0]) }}
	if !u.from.pools {
		return []upgradeStep{{"start an HA VM", func() error { return begin(u.ctx, u.nodes) }}, users}
	}
	steps := []upgradeStep{
		{"start an HA VM", func() error { return u.begin(twoArrays()) }},
		{"take a snapshot", func() error { return u.snapshot(keptSnapshot) }},
		{"start an HA VM with UEFI", u.startUEFI},
		users,
		{"back up with the release's ringoctl", u.backups.create},
	}
	if u.from.formats {
		steps = append(steps, upgradeStep{"the release moves the NVRAM to a volume", u.awaitNVRAMVolume})
	}
	return steps
}

// afterUpdate finalizes the upgrade of a cluster whose nodes are all updated, takes some steps, and checks that.
func (u *upgrade) afterUpdate(final ...upgradeStep) []upgradeStep {
	steps := []upgradeStep{
		{"verify users and audit log", func() error { return u.users.verifyUpdated(u.nodes) }},
		{"finalize", u.finalize},
	}
	if !u.from.pools {
		return append(steps, upgradeStep{"verify the disk", func() error {
			return inOrder(u.locate, func() error { return u.at.FinishGuest(u.ctx, clusterVM) })
		}})
	}
	if !u.from.formats {
		steps = append(steps, upgradeStep{"the NVRAM moves to a volume", u.awaitNVRAMVolume})
	}
	return slices.Concat(steps, final, []upgradeStep{
		{"the volumes have got checksums", u.awaitChecksums},
		{"failover from new to new", func() error { return inOrder(u.locate, func() error { return u.failOverFrom(u.at) }) }},
		{"revert to the release's snapshot", func() error { return u.revertTo(keptSnapshot) }},
		{"verify the disk", u.finish},
		{"verify, continue and restore the backups", u.backups.verify},
	})
}

func (u *upgrade) awaitChecksums() error {
	return u.until("all volumes of cluster pools have checksums", func() bool {
		pools, err := client.Get[[]v1.Pool](u.ctx, u.nodes[0].Client, "/v1/pools")
		return err == nil && !slices.ContainsFunc(pools, func(p v1.Pool) bool {
			return p.Cluster && (p.Integrity == nil || p.Integrity.Unprotected > 0 || len(p.Integrity.Damaged) > 0)
		})
	})
}

// finalize requires that all nodes have kept the release's level until then.
func (u *upgrade) finalize() error {
	check := func(level string) error {
		for _, n := range u.nodes {
			if x, err := n.Node().Get(u.ctx); err != nil || x.Level != level {
				return fmt.Errorf("%s has the level %q, expected %s: %v", n.Name, x.Level, level, err)
			}
		}
		return nil
	}
	return inOrder(
		func() error { return check(u.from.number) },
		func() error {
			return u.until("no image is on trial", func() bool {
				return errorOf(u.nodes[0].Cluster().Finalize(u.ctx, v1.Finalize{DryRun: true})) == nil
			})
		},
		func() error { return errorOf(currentRingoctl.at(u.ctx, u.nodes[0], "cluster", "finalize")) },
		func() error { return check(sources.Number) },
	)
}

// poolSteps have each version revert to a snapshot that the other has taken, and resync a copy that the
// other has dropped.
func (u *upgrade) poolSteps(old, updated *qt.Managed) []upgradeStep {
	if !u.from.pools {
		return nil
	}
	across := func(from, to *qt.Managed) func() error {
		return func() error {
			for i, f := range []func() error{
				func() error { return u.bring(from) },
				func() error { return u.snapshot("mixed") },
				func() error { return from.Arrays[0].SetPower(false) },
				func() error { return u.copies(1) },
				func() error { return u.bring(to) },
				func() error { return to.Arrays[0].SetPower(true) },
				func() error { return u.copies(2) },
				func() error { return u.revertTo("mixed") },
			} {
				if err := f(); err != nil {
					return fmt.Errorf("step %d: %w", i+1, err)
				}
			}
			return nil
		}
	}
	return []upgradeStep{
		{"snapshot and stale copy from old to new", across(old, updated)},
		{"snapshot and stale copy from new to old", across(updated, old)},
	}
}

// locate waits until the VM works.
func (u *upgrade) locate() (err error) {
	if u.at, err = awaitRunning(u.ctx, u.nodes, clusterVM, ""); err != nil {
		return err
	}
	if u.from.pools {
		return u.works()
	}
	return u.at.AwaitOutput(u.ctx, clusterVM, `RINGO-STEP`)
}

// bring migrates the VM to a node unless it is there.
func (u *upgrade) bring(to *qt.Managed) error {
	if err := u.locate(); err != nil || u.at == to {
		return err
	}
	if err := migrateTo(u.ctx, u.at, to, clusterVM); err != nil {
		return err
	}
	return u.locate()
}

// bringAll brings both VMs to a node.
func (u *upgrade) bringAll(to *qt.Managed) error {
	return inOrder(func() error { return u.bring(to) }, func() error { return u.bringUEFI(to) })
}

// failOverFrom cuts the power of a node while it has the VMs, which must then work on others.
func (u *upgrade) failOverFrom(n *qt.Managed) error {
	if err := u.bringAll(n); err != nil {
		return err
	}
	if u.from.pools {
		return inOrder(u.loseNode, u.awaitUEFIStart)
	}
	return inOrder(func() error { return lose(u.ctx, u.nodes, n, clusterVM, true) }, u.locate)
}

// try restarts a node with another image.
func (u *upgrade) try(n *qt.Managed, image []byte) error {
	if err := n.Node().Update(u.ctx, bytes.NewReader(image), int64(len(image))); err != nil {
		return err
	}
	return u.switchSlot(n)
}

// switchSlot restarts a node, which must then run the image in its other slot.
func (u *upgrade) switchSlot(n *qt.Managed) error {
	before, err := n.Node().Get(u.ctx)
	if err == nil {
		err = n.Restart(u.ctx)
	}
	if err != nil {
		return err
	}
	return n.CheckSlot(u.ctx, map[string]string{"a": "b", "b": "a"}[before.Slot])
}

// replace restarts a node with another image, and waits until the node keeps that one.
func (u *upgrade) replace(n *qt.Managed, image []byte) error {
	return inOrder(
		func() error { return u.try(n, image) },
		func() error { return u.awaitKept(n) },
		func() error { return u.users.verify(n) },
	)
}

// awaitKept waits for the end of a node's trial boot.
func (u *upgrade) awaitKept(n *qt.Managed) error {
	return n.AwaitLog(u.ctx, `the new image of Ringo runs well`)
}
