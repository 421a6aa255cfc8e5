package cases

import (
	"context"
	"slices"
	"strings"

	qt "ringo/qemu-tests"
)

// poolCluster is nodesCluster without its SAN.
func poolCluster(files map[string]qt.Source, disks []string) qt.Case {
	s := nodesCluster(files, disks)
	s.SAN, s.Soak, s.Config = false, false, s.Config[:strings.Index(s.Config, "san:")]
	return s
}

// twoArrays are the LUNs of a test case with two Arrays.
func twoArrays() []string { return []string{"array1/1", "array2/1"} }

// poolCases are clusters whose VM writes numbered blocks to a mirrored volume of a cluster pool.
func poolCases(files map[string]qt.Source, disks []string) []qt.Case {
	pool := func(name, about string, luns []string, steps ...func(*poolRun) error) qt.Case {
		s := poolCluster(files, disks)
		s.Name, s.About = name, about
		s.Manage = func(ctx context.Context, nodes []*qt.Managed) error {
			return (&poolRun{ctx: ctx, nodes: nodes}).run(luns, steps...)
		}
		return s
	}
	type r = poolRun
	arrays := twoArrays()
	tgt := pool("nodes-pool", "a VM on a mirrored cluster volume migrates, is redirected, loses an array, and fails over from a node whose writes come late",
		arrays, (*r).migrate, (*r).redirect, (*r).loseArray, (*r).holdBack)
	tgt.Arrays, tgt.Soak = []string{qt.Tgt, qt.Tgt}, true
	lio := pool("nodes-pool-lio", "the same on LIO and tgt, with a snapshot",
		arrays, (*r).migrate, (*r).holdBack, (*r).loseArray, (*r).redirect, (*r).revert)
	lio.Arrays = []string{qt.LIO, qt.Tgt}
	local := pool("nodes-pool-disks", "the same on the nodes' own disks, into which its disk moves while it runs",
		[]string{"node1:nvme2n1", "node2:nvme2n1", "node3:nvme2n1"}, (*r).migrate, (*r).losePower, (*r).migrate, (*r).revert)
	local.Args = append(slices.Clip(local.Args), "-drive", "if=none,driver=null-co,size=256M,read-zeroes=on,snapshot=on,id=c", "-device", "nvme,drive=c,serial=cluster")
	live := pool("nodes-live", "the node of an HA VM on a mirrored cluster volume restarts live, and so does the next one after a migration",
		arrays, (*r).restartLive, (*r).migrate, (*r).restartLive)
	live.Arrays, live.Append, live.Memory = tgt.Arrays, "live=on", "768M"
	update := updatable(pool("nodes-live-update", "ringoctl updates a cluster live, and its HA VM stays where it runs", arrays, (*r).updateLive))
	update.Arrays, update.Append, update.Memory = live.Arrays, live.Append, live.Memory
	all := []qt.Case{tgt, lio, local, live, update, nodesNAS(files, disks), nodesUEFI(files, disks), nodesSAS(files, disks), nodesTPM(disks)}
	return append(all, nodesFaultTolerant(files, disks)...)
}
