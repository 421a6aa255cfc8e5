package cases

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
	"ringo/storage/iscsi/memtarget"
	"ringo/testkit/sshtest"
	"ringo/testkit/tier"
)

// TestUpgrade takes three nodes from each release to this version. In each failover both surviving nodes
// have the other version than the one that is lost.
func TestUpgrade(t *testing.T) {
	t.Parallel()
	for _, from := range releases {
		t.Run(from.name, func(t *testing.T) {
			tier.SoakOnly(t)
			from.run(t, from.cluster(t, "nodes-upgrade", 3), func(u *upgrade) []upgradeStep {
				one, two, three := u.nodes[0], u.nodes[1], u.nodes[2]
				return slices.Concat(u.populate(), []upgradeStep{
					{"bring the VMs to node3", func() error { return u.bringAll(three) }},
					{"update node3, which drains it", func() error { return u.replace(three, u.current) }},
					{"live migration from old to new", func() error { return u.bring(three) }},
					{"live migration from new to old", func() error { return u.bring(one) }},
				}, u.poolSteps(one, three), []upgradeStep{
					{"failover from new to old", func() error { return u.failOverFrom(three) }},
					{"update node2", func() error { return u.replace(two, u.current) }},
					{"failover from old to new", func() error { return u.failOverFrom(one) }},
					// A node whose new image fails its trial starts the old one on what the new one has stored.
					{"node2 goes back to the release", func() error { return u.replace(two, u.released) }},
					{"live migration to node2", func() error { return u.bring(two) }},
					{"cluster update through an old node", func() error { return one.UpdateCluster(u.ctx, u.current, t.Logf) }},
				}, u.afterUpdate())
			})
		})
	}
}

// TestUpgradePair has each version go on alone by a quorum disk that the other one has written.
func TestUpgradePair(t *testing.T) {
	t.Parallel()
	for _, from := range releases {
		t.Run(from.name, func(t *testing.T) {
			s := from.cluster(t, "nodes-upgrade-pair", 2)
			tie := serveQuorumDisk(t, &s)
			from.run(t, s, func(u *upgrade) []upgradeStep {
				one, two := u.nodes[0], u.nodes[1]
				// After a node is back, the leader takes a moment to enter both in the record again.
				armed := upgradeStep{"the quorum disk is armed", func() error { return awaitArmed(u.ctx, tie) }}
				return slices.Concat([]upgradeStep{
					{"name the quorum disk", func() error { return one.Cluster().SetQuorumDisk(u.ctx, "tie/1") }},
					armed,
				}, u.populate(), []upgradeStep{
					{"bring the VMs to node2", func() error { return u.bringAll(two) }},
					{"update node2, which drains it", func() error { return u.replace(two, u.current) }},
				}, u.poolSteps(one, two), []upgradeStep{
					armed,
					{"failover from old to new", func() error { return u.failOverFrom(one) }},
					armed,
					{"failover from new to old", func() error { return u.failOverFrom(two) }},
					armed,
					{"cluster update through the old node", func() error { return one.UpdateCluster(u.ctx, u.current, t.Logf) }},
				}, u.afterUpdate(
					armed,
					upgradeStep{"node2 cannot go back to the release", func() error { return u.refuseRelease(two) }},
					armed,
				))
			})
		})
	}
}

// TestUpgradeBack updates a cluster, works with it, and goes back, before it updates the cluster for good.
// A third node has a replica of its VM, and takes each image first. Releases before 0.3 have no replicas.
// A cluster from 0.4 is a releasedSite too, and is updated live in the end.
func TestUpgradeBack(t *testing.T) {
	t.Parallel()
	for _, from := range releases[:2] {
		t.Run(from.name, func(t *testing.T) { upgradeAndGoBack(t, from) })
	}
}

func upgradeAndGoBack(t *testing.T, from release) {
	s := from.cluster(t, "nodes-upgrade-back", 3)
	tie, sftp := serveQuorumDisk(t, &s), sshtest.Start(t, lab.Build)
	if from.site {
		equipSite(&s)
	}
	from.runWithOutsiders(t, s, 1, func(u *upgrade) []upgradeStep {
		one, two, standby := u.nodes[0], u.nodes[1], u.outsiders[0]
		job, replica := &releasedJob{u: u, server: sftp}, newReleasedReplica(u, standby)
		armed := upgradeStep{"the quorum disk is armed", func() error { return awaitArmed(u.ctx, tie) }}
		copies := upgradeStep{"back up and replicate", func() error { return inOrder(job.run, replica.continueSyncs) }}
		restart := upgradeStep{"the VM with UEFI starts from what the other version has stored", u.restartUEFI}
		site := &releasedSite{u: u, folder: t.TempDir()}
		atSite := func(what string, do func() error) upgradeStep {
			if !from.site {
				return upgradeStep{what + ": not with this release", func() error { return nil }}
			}
			return upgradeStep{what, do}
		}
		useSite := atSite("use the other pools, the forward and the firewall", site.use)
		update := func(what string, image []byte) upgradeStep {
			return upgradeStep{what, func() error {
				return inOrder(
					func() error { return u.try(standby, image) },
					replica.continueSyncs,
					armed.do,
					func() error { return one.UpdateCluster(u.ctx, image, t.Logf) },
					func() error { return u.awaitKept(standby) },
					u.locate,
				)
			}}
		}
		return slices.Concat([]upgradeStep{
			{"name the quorum disk", func() error { return one.Cluster().SetQuorumDisk(u.ctx, "tie/1") }},
			armed,
		}, u.populate(), []upgradeStep{
			atSite("create the other pools and VMs", site.create),
			{"create a backup job and a replica", func() error { return inOrder(job.create, replica.create) }},
			copies,
			update("update", u.current),
			restart,
			useSite,
			copies,
			{"take a snapshot with the new version", func() error { return u.snapshot("new") }},
			{"a key of release 0.4 is accepted only at its level", func() error {
				_, err := two.Alerts().SetReceiver(u.ctx, "pager", v1.Receiver{Webhook: "https://pager.invalid/", Template: `{"key": "{{id}}"}`})
				if from.levels {
					return err
				}
				if err == nil || !strings.Contains(err.Error(), "not final") {
					return fmt.Errorf("the answer is: %v", err)
				}
				return nil
			}},
			update("go back", u.released),
			restart,
			useSite,
			copies,
			{"the release reverts to that snapshot", func() error { return u.revertTo("new") }},
			update("update again", u.current),
		}, u.afterUpdate(
			upgradeStep{"finalize the standby", func() error { return errorOf(standby.Cluster().Finalize(u.ctx, v1.Finalize{})) }},
			copies,
			atSite("update live", site.updateLive),
		), []upgradeStep{
			atSite("revert the local VMs to the release's snapshots", site.verify),
			{"restore the job's backups", job.verify},
			{"promote the replica", replica.verify},
		})
	})
}

// serveQuorumDisk gives the nodes the LUN tie/1. It is not on tgt, which has no COMPARE AND WRITE.
func serveQuorumDisk(t *testing.T, s *qt.Case) *memtarget.Unit {
	tie := &memtarget.Target{Name: "iqn.2026-01.org.example:tie", Unit: memtarget.NewUnit(1 << 20)}
	portal, err := tie.Listen()
	require.NoError(t, err)
	t.Cleanup(tie.Close)
	s.NeedsTCG = "the earlier releases do not support KVM"
	unlike := s.Unlike
	s.Unlike = func(i int, s *qt.Case) { // by then the section san is the last one
		s.Config += fmt.Sprintf("  - {name: tie, portals: [%q], target: %q}\n", strings.Replace(portal, "127.0.0.1", "10.0.2.2", 1), tie.Name)
		unlike(i, s)
	}
	return tie.Unit
}

// awaitArmed waits until the record on a quorum disk lets either node go on alone.
func awaitArmed(ctx context.Context, disk *memtarget.Unit) error {
	const count = 48 // offset of the number of nodes that may (cluster/agent/shared)
	for {
		err := disk.View(func(record []byte) error {
			if record[count] != 2 {
				return fmt.Errorf("the record names %d nodes", record[count])
			}
			return nil
		})
		if err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(200 * time.Millisecond):
		}
	}
}
