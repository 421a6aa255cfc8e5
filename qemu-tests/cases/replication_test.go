package cases

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"ringo/api/client"
	"ringo/api/v1"
	qt "ringo/qemu-tests"
)

// TestReplication: a single node replicates a running Linux guest of another. The source's data is overwritten,
// and then its snapshot is lost. The standby promotes the last good state, which the guest verifies, and the VM
// goes back by a reversal and a planned promotion.
func TestReplication(t *testing.T) {
	schedule(t)
	s := qt.Case{
		Name: "replication", Nodes: 2, SMP: 2, Memory: "1G", Timeout: 20 * time.Minute, Exit: qt.Killed, Files: nodeFiles(), Args: nodeDisks(),
		Config: `
node: {name: "{node}", state: nvme0n1}
networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]
pools: [{name: main, device: nvme1n1}]
`,
		Manage: func(ctx context.Context, nodes []*qt.Managed) error {
			r := &replicationRun{ctx: ctx, nodes: nodes, at: nodes[0], source: nodes[0], standby: nodes[1]}
			for _, step := range []upgradeStep{
				{"start the guest", func() error { return r.prepare(nil) }},
				{"replicate", r.replicate},
				{"overwrite the source", r.overwrite},
				{"lose the common snapshot", r.loseBase},
				{"promote the held point", r.promoteHeld},
				{"fail back", r.failBack},
			} {
				t.Log(time.Now().Format(time.TimeOnly), step.what)
				if err := step.do(); err != nil {
					return fmt.Errorf("%s: %w", step.what, err)
				}
			}
			return nil
		},
	}
	report(t, lab.Run(t.Context(), s, uint64(rand.Uint32())))
}

// replicationRun has the guest of a backupRun.
type replicationRun struct {
	backupRun
	source, standby *qt.Managed
	replica         v1.Replica // as it was last listed
	good            int        // the last point before the damage
	goodBlock       int        // the guest had flushed it before that point
}

// settings stores a token of the source at the standby, and returns the settings of a replica.
func (r *replicationRun) settings() (v1.ReplicaSettings, error) {
	token, err := r.source.Node().NewToken(r.ctx, v1.NewToken{Role: v1.RoleExport})
	if err == nil {
		err = errorOf(r.standby.Secrets().Set(r.ctx, "far", token.Token))
	}
	return v1.ReplicaSettings{
		From: []string{r.source.Address}, CA: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: r.source.Config.Authority.Raw})),
		Secret: "far", Networks: map[string]string{"lan": "lan"}, AllowFiles: true, Every: 3600, KeepLast: new(1), KeepHourly: new(0), KeepDaily: new(0),
	}, err
}

// sync syncs the replica, and lists it.
func (r *replicationRun) sync() error {
	failed := r.await(r.standby)(r.standby.Replicas().Sync(r.ctx, clusterVM))
	all, err := r.standby.Replicas().List(r.ctx)
	if err == nil {
		r.replica = all[0]
	}
	return errors.Join(failed, err)
}

func (r *replicationRun) syncIncrementally() error {
	err := r.sync()
	if err == nil && (r.replica.FullCopies > 0 || r.replica.Received >= uint64(len(r.data))) {
		err = fmt.Errorf("the sync was not incremental: %+v", r.replica.ReplicaStatus)
	}
	return err
}

func (r *replicationRun) replicate() error {
	n := r.standby
	return inOrder(
		func() error { return n.AwaitAPI(r.ctx) },
		func() error { return n.Volumes().CreatePool(r.ctx, "main", v1.NewPool{}) },
		func() error {
			s, err := r.settings()
			if err != nil {
				return err
			}
			return errorOf(n.Replicas().Set(r.ctx, clusterVM, s))
		},
		r.sync, r.works, r.syncIncrementally,
		func() error {
			// The guest overwrites all of its small first disk, so a sync may have held an earlier point.
			for _, p := range r.replica.Points[1:] {
				if err := n.Replicas().Release(r.ctx, clusterVM, p.Number); err != nil {
					return err
				}
			}
			r.good, r.goodBlock = r.replica.Points[0].Number, r.flushed
			return nil
		},
	)
}

// overwrite gives the guest's second disk other data. Later syncs must not displace the point before that.
func (r *replicationRun) overwrite() error {
	n, other := r.source, slices.Clone(r.data)
	slices.Reverse(other)
	edit := v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditSet, Key: "disks[1].volume", Value: "main/other"}}}
	return inOrder(
		func() error { return n.Power(r.ctx, clusterVM, v1.ActionStop) },
		func() error { return n.Upload(r.ctx, "main/other", bytes.NewReader(other), int64(len(other)), nil) },
		func() error { return errorOf(n.VMs().Patch(r.ctx, clusterVM, client.Any, edit)) },
		r.sync, r.sync, r.sync,
		func() error {
			if !slices.ContainsFunc(r.replica.Points, func(p v1.RecoveryPoint) bool { return p.Number == r.good && p.Reason != "" }) {
				return fmt.Errorf("point %d is not held: %+v", r.good, r.replica.Points)
			}
			return r.awaitAlert(fmt.Sprint("point-", r.good))
		},
	)
}

func (r *replicationRun) awaitAlert(about string) error {
	object := "replica " + clusterVM + "/" + about
	return r.until("a critical alert for "+object, func() bool {
		all, _ := r.standby.Alerts().List(r.ctx)
		return slices.ContainsFunc(all.Open, func(a v1.Alert) bool { return a.Object == object && a.Severity == "critical" })
	})
}

func (r *replicationRun) loseBase() error {
	all, err := r.source.Snapshots().List(r.ctx, clusterVM)
	for _, s := range all {
		err = errors.Join(err, r.source.Snapshots().Delete(r.ctx, clusterVM, s.Name))
	}
	if err != nil {
		return err
	}
	if err := r.sync(); err == nil || !r.replica.NeedsResync {
		return fmt.Errorf("the syncs have not stopped: %+v", r.replica.ReplicaStatus)
	}
	return r.awaitAlert("resync")
}

// promote moves the VM to the standby, whose guest must find at least a block, and lets the sides change roles.
func (r *replicationRun) promote(how v1.PromoteReplica, least int) error {
	var blocks bytes.Buffer
	r.at = r.standby
	r.source, r.standby = r.standby, r.source
	return inOrder(
		func() error { return r.await(r.at)(r.at.Replicas().Promote(r.ctx, clusterVM, how)) },
		func() error { return r.compare(clusterVM, 1, r.data) },
		func() error { return r.download(clusterVM, 0, &blocks) },
		func() error {
			found := newestBlock(blocks.Bytes())
			if found < least {
				return fmt.Errorf("the promoted VM has block %d, and the guest had flushed %d", found, least)
			}
			return r.start(found)
		},
	)
}

func (r *replicationRun) promoteHeld() error {
	return r.promote(v1.PromoteReplica{Point: r.good}, r.goodBlock)
}

func (r *replicationRun) failBack() error {
	s, err := r.settings()
	if err != nil {
		return err
	}
	return inOrder(
		func() error {
			return errorOf(r.standby.Replicas().Reverse(r.ctx, clusterVM, v1.ReverseReplica{Settings: s, Force: true}))
		},
		r.sync, r.works, r.syncIncrementally, r.works,
		func() error { return r.source.Power(r.ctx, clusterVM, v1.ActionStop) },
		func() error { return r.promote(v1.PromoteReplica{}, r.flushed) },
	)
}
