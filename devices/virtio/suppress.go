package virtio

// Suppression of notifications. Each notification is an exit of a vCPU, so a busy queue asks its driver to leave some
// out. There is one way to ask, suppress, and it always ends by itself: the next turn that empties the ring arms the
// ring again. Whoever suppresses notifications must therefore make sure that such a turn follows.
//
// A queue uses one of two policies for that:
//
//	policy        suppresses             the next turn comes                      used by
//	poll.go       all notifications      when the notifying vCPU polls            ordinary VMs
//	coalesce.go   the rest of a batch    when the batch is full, the vCPU halts,  the NICs of driver VMs
//	                                     or a timer expires
//
// Neither policy can replace the other:
//
//   - Polling ends whenever the vCPU loses its CPU. A driver VM's vCPU loses its CPU to each thread that receives its
//     frames, so it would hardly ever poll.
//   - Coalescing relies on a call of Halted to serve an incomplete batch at once. A guest that waits for an answer
//     without halting would get it up to coalesceTime late. A driver VM runs Ringo's own guest, but an ordinary
//     VM may run one that spins.
//
// They have no state in common either. Polling backs off by how many chains its polls find, and coalescing counts
// the turns since the last halt.

// allEntries makes suppress turn notifications off altogether.
const allEntries = 1<<16 - 1

// suppress lets the driver make n more chains available without a notification, until the ring is next found empty.
// It reports false if it has changed nothing. The caller holds serving.
func (q *Queue) suppress(n uint16) bool {
	if !q.live || !q.device.running.Load() || !q.device.function.Master() {
		return false
	}
	section, ok := q.in.TryOpen()
	if !ok {
		return false
	}
	defer q.device.host.Memory.Leave(section)
	return q.ring.suppress(q.in, n)
}
