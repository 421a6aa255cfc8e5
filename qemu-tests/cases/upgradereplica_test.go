package cases

import (
	"bytes"
	"fmt"

	"ringo/api/v1"
	qt "ringo/qemu-tests"
)

// releasedReplica is a replica of the guest that writes, on a single node that is upgraded beside the cluster.
type releasedReplica struct {
	u *upgrade
	replicationRun
}

func newReleasedReplica(u *upgrade, standby *qt.Managed) *releasedReplica {
	r := &releasedReplica{u: u}
	r.ctx = u.ctx
	r.at = standby
	r.source = u.nodes[0]
	r.standby = standby
	return r
}

func (r *releasedReplica) create() error {
	n := r.standby
	return inOrder(
		func() error { return n.AwaitAPI(r.ctx) },
		func() error { return n.Volumes().CreatePool(r.ctx, "main", v1.NewPool{}) },
		func() error {
			s, err := r.settings()
			if err != nil {
				return err
			}
			s.KeepLast, s.KeepHourly, s.KeepDaily = nil, nil, nil // the release has no recovery points
			return errorOf(n.Replicas().Set(r.ctx, clusterVM, s))
		},
	)
}

// continueSyncs requires that a sync brings the guest's changes, and that none has begun again.
func (r *releasedReplica) continueSyncs() error {
	last := r.replica.Taken
	err := r.sync()
	if err == nil && (r.replica.FullCopies > 0 || !r.replica.Taken.After(last)) {
		err = fmt.Errorf("the sync has not continued the replica: %+v", r.replica.ReplicaStatus)
	}
	return err
}

// verify promotes it. The guest must be off.
func (r *releasedReplica) verify() error {
	var source bytes.Buffer
	n := r.standby
	return inOrder(
		func() error { return r.u.at.Download(r.ctx, poolVolume, &source, nil) },
		r.continueSyncs,
		func() error { return r.await(n)(n.Replicas().Promote(r.ctx, clusterVM, v1.PromoteReplica{})) },
		func() error { return r.compare(clusterVM, 0, source.Bytes()) },
		func() error { return r.start(newestBlock(source.Bytes())) },
	)
}
