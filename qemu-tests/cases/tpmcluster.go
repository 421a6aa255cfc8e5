package cases

import (
	"context"
	"fmt"
	"os"
	"time"

	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
)

// nodesTPM moves the guest of nodeTPM. Three nodes are a cluster, and the fourth is another one.
func nodesTPM(disks []string) qt.Case {
	s := poolCluster(tpmGuest, disks)
	s.Name = "nodes-tpm"
	s.About = "a LUKS key that is sealed to PCR 7 follows a migration, a failover and a restore in another cluster"
	s.Nodes = 4
	s.Memory = "1G"
	s.Timeout = 2 * s.Timeout
	s.Arrays = []string{qt.Tgt, qt.Tgt}
	s.Manage = func(ctx context.Context, nodes []*qt.Managed) error {
		folder, err := os.MkdirTemp("", "ringo-backup")
		if err != nil {
			return err
		}
		defer os.RemoveAll(folder)
		r := &tpmClusterRun{tpmRun: tpmRun{poolRun{ctx: ctx, nodes: nodes[:3]}}, other: nodes[3], backup: folder}
		return r.take(r.makeCluster, r.startHA, r.seal, r.migrate, r.failOver, r.restore)
	}
	return s
}

type tpmClusterRun struct {
	tpmRun
	other  *qt.Managed
	backup string // a folder
}

func (r *tpmClusterRun) makeCluster() error {
	r.at = r.nodes[0]
	if err := r.other.AwaitAPI(r.ctx); err != nil {
		return err
	}
	if err := r.other.SetPower(false); err != nil { // an idle emulator takes CPU time, too
		return err
	}
	if err := gather(r.ctx, r.nodes); err != nil {
		return err
	}
	if _, err := r.at.Pools().Create(r.ctx, v1.NewClusterPool{Name: poolName, LUNs: twoArrays()}); err != nil {
		return err
	}
	return r.ringoctl(createWithTPM + " --protect --pool " + poolName)
}

// startHA starts the VM, and waits for its NVRAM volume. No command lists that, but it takes space in
// the pool, to which the guest has not written yet.
func (r *tpmClusterRun) startHA() error {
	before, err := r.at.Pools().Get(r.ctx, poolName)
	if err == nil {
		err = r.ringoctl("vm start " + clusterVM)
	}
	for now := before; err == nil && now.Free >= before.Free; {
		time.Sleep(time.Second)
		now, err = r.at.Pools().Get(r.ctx, poolName)
	}
	if err != nil {
		return fmt.Errorf("no NVRAM volume: %w", err)
	}
	r.at, err = awaitRunning(r.ctx, r.nodes, clusterVM, "")
	return err
}

func (r *tpmClusterRun) migrate() (err error) {
	if r.at, err = migrate(r.ctx, r.nodes, r.at, clusterVM); err != nil {
		return err
	}
	return r.guest("replay; unlock")
}

// failOver cuts the power right after the TPM has acknowledged a write.
func (r *tpmClusterRun) failOver() error {
	last := r.at
	err := r.guest("write_index")
	if err == nil {
		err = last.SetPower(false)
	}
	if err == nil {
		r.at, err = awaitRunning(r.ctx, r.others(), clusterVM, last.Name)
	}
	if err != nil {
		return err
	}
	return r.guest("replay; unlock; check_index")
}

func (r *tpmClusterRun) restore() error {
	if err := r.ringoctl("backup create " + r.backup + " " + clusterVM); err != nil {
		return err
	}
	for _, n := range r.nodes {
		if err := n.SetPower(false); err != nil {
			return err
		}
	}
	r.at = r.other
	if err := r.at.SetPower(true); err != nil {
		return err
	}
	if err := gather(r.ctx, []*qt.Managed{r.other}); err != nil {
		return err
	}
	if err := r.ringoctl("backup restore "+r.backup+" "+clusterVM+" --local --pool main", "vm start "+clusterVM); err != nil {
		return err
	}
	return r.guest("replay; unlock; check_index")
}
