package sitebench

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node/admission"
)

// The benchmark's small form compares counts at two sizes. Allocated bytes stand in for CPU time.
func TestIdleWorkDoesNotGrowWithTheVMsOfOtherNodes(t *testing.T) {
	onSite(t, 2, func(s *site) {
		s.addVMs(1)
		s.addJob()
		s.backUp()
		type counts struct {
			idle, written, showVM uint64
			poll                  int
		}
		count := func(vms int) (c counts) {
			s.copyRecords(vms)
			log, state := s.written(1, func() { c.idle = s.idleMinute().allocated })
			c.written, c.showVM = log+state, s.request("/v1/vms/"+s.vms[0]).allocated
			_, query := s.pollCluster(s.admins[0], "")
			time.Sleep(pagePoll)
			c.poll, _ = s.pollCluster(s.admins[0], query)
			t.Logf("%d VMs: %+v", vms, c)
			return c
		}
		few, many := count(rowsInSight), count(400)
		require.Less(t, many.idle, few.idle*5/4)
		require.LessOrEqual(t, many.written, few.written+16<<10)
		require.Less(t, many.showVM, few.showVM*2)
		require.Less(t, many.poll, few.poll*5/4)
		require.Zero(t, s.roomOfSnapshot(s.vms[0]))
		require.Less(t, s.loseNode(), 8*time.Second)
	})
}

// A node that is short of memory still answers small lists.
func TestListsOfTheClusterAreChargedByItsSize(t *testing.T) {
	onSite(t, 2, func(s *site) {
		s.addVMs(1)
		listWhileShort := func() error {
			memory := s.rack.Nodes[0].Node.Memory
			heap := memory.Usage().Heap
			memory.Account(admission.Pools).Force(heap.Limit - heap.Used)
			defer memory.Account(admission.Pools).Give(heap.Limit - heap.Used)
			_, err := s.admins[0].Snapshots().ListAll(s.t.Context(), true)
			return err
		}
		require.NoError(t, listWhileShort())
		s.copyRecords(400)
		require.ErrorContains(t, listWhileShort(), "not enough memory")
	})
}
