package cases

import (
	"context"
	"slices"
	"time"

	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
)

// nodesSAS is a cluster whose pool is on a real target, behind two SAS adapters in driver VMs on each node.
// It stands in for Fibre Channel, which no emulator has.
func nodesSAS(files map[string]qt.Source, disks []string) qt.Case {
	s := poolCluster(files, disks)
	s.Name, s.About = "nodes-pool-sas", "a VM on shared SAS migrates, loses each adapter's driver VM, and fails over from a node whose writes come late"
	s.Arrays = []string{qt.Tgt}
	s.SAS = true
	s.Drivers = true
	s.Memory = "2G"
	s.Timeout = s.Timeout + 20*time.Minute
	s.Args = slices.Concat([]string{"-machine", "q35", "-device", vtd[1]}, s.Args)
	s.Manage = func(ctx context.Context, nodes []*qt.Managed) error {
		type r = poolRun
		return (&r{ctx: ctx, nodes: nodes}).run([]string{"array1/0"}, (*r).migrate, (*r).killAdapters, (*r).holdBack)
	}
	return s
}

// killAdapters restarts the driver VM of each adapter in turn. The VM's node never loses its direct route.
func (r *poolRun) killAdapters() error {
	for _, address := range qt.SASAdapters() {
		if err := r.multipath(); err != nil {
			return err
		}
		if err := r.at.Node().RestartDriverVM(r.ctx, "driver-"+address); err != nil {
			return err
		}
		if err := r.works(); err != nil {
			return err
		}
		if err := r.routed(v1.RouteDirect); err != nil {
			return err
		}
	}
	return r.multipath()
}

// multipath waits until the VM's node has an active path through each adapter.
func (r *poolRun) multipath() error {
	return r.until(r.at.Name+" has two active paths", func() bool {
		p, err := r.at.Pools().Get(r.ctx, poolName)
		return err == nil && slices.ContainsFunc(p.LUNs[0].Routes, func(x v1.Route) bool {
			return x.Node == r.at.Name && len(x.Paths) == 2 && x.Paths[0].State == "active" && x.Paths[1].State == "active"
		})
	})
}
