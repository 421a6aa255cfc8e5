package nucleus

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"
)

// resetNodes forgets what the tables said, also after the test.
func resetNodes(t testing.TB) {
	clear := func() {
		numa.found = 0
		numa.count = 0
		numa.nRanges = 0
		numa.nCPU = 0
		numa.slit = 0
		for i := range numa.free {
			numa.free[i].Store(0)
			for w := range numa.cpus[i] {
				numa.cpus[i][w].Store(0)
			}
		}
		for i := range 8 {
			cpus[i].node = 0
		}
	}
	clear()
	t.Cleanup(func() {
		clear()
		resetFrames()
	})
}

// Entries of an SRAT.
func cpuAffinity(domain, id, flags byte) []byte {
	return []byte{0, 16, domain, id, flags, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}
}

func x2Affinity(domain, id uint32) []byte {
	b := binary.LittleEndian.AppendUint32([]byte{2, 24, 0, 0}, domain)
	b = binary.LittleEndian.AppendUint32(b, id)
	return append(binary.LittleEndian.AppendUint32(b, 1), make([]byte, 8)...)
}

func memoryAffinity(domain uint32, from, bytes uint64) []byte {
	b := append(binary.LittleEndian.AppendUint32([]byte{1, 40}, domain), 0, 0)
	b = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(b, from), bytes)
	return append(append(b, 0, 0, 0, 0, 1, 0, 0, 0), make([]byte, 8)...)
}

// sratOf reads a table of entries.
func sratOf(t testing.TB, entries ...[]byte) {
	body := make([]byte, 12)
	for _, e := range entries {
		body = append(body, e...)
	}
	b := table("SRAT", body...)
	readSRAT(guarded(t, b), uintptr(len(b)))
}

// TestNodes: frames come from the caller's node while it has any, then from the next one, and
// go back to where they were.
func TestNodes(t *testing.T) {
	resetNodes(t)
	resetFrames()
	resetCPUs(4)
	const base, border, end = phys(64 << 20), phys(68 << 20), phys(72 << 20)
	addFrames(base, end) // as before the tables are read: in one piece
	sratOf(t, cpuAffinity(0, 0, 1), cpuAffinity(0, 1, 1), cpuAffinity(7, 2, 1), cpuAffinity(9, 5, 0), x2Affinity(7, 300),
		memoryAffinity(0, 0, uint64(border)), memoryAffinity(7, uint64(border), uint64(end)))
	require.Zero(t, numa.count, "nothing changes while the tables are read")
	initNodes()
	require.EqualValues(t, 2, numa.count)
	for i, id := range []uint32{0, 1, 2, 300} {
		cpus[i].apicID = id
		cpus[i].join()
	}
	nodes := Nodes()
	require.Equal(t, [][]int{{0, 1}, {2, 3}}, [][]int{nodes[0].CPUs, nodes[1].CPUs})
	require.Equal(t, []int{farNode, nearNode}, nodes[1].Distance)
	require.EqualValues(t, 4<<20, nodes[0].Free)

	asCPU(t, 3)
	var taken []phys
	for i := range 2048 {
		p := allocBlock(0)
		require.Equal(t, i < 1024, p >= border, "frame %d at %#x", i, p)
		taken = append(taken, p)
	}
	require.Zero(t, allocBlock(0))
	for _, p := range taken {
		freeBlock(p, 0)
	}
	require.EqualValues(t, 4<<20, Nodes()[1].Free)
	require.EqualValues(t, border, allocBlock(10), "joined again, and not with the other node's")
	require.EqualValues(t, base, allocBlock(10))
	require.Zero(t, allocBlock(0))
}

// TestNodesByDistance: a SLIT says which node is the next one.
func TestNodesByDistance(t *testing.T) {
	resetNodes(t)
	slit := binary.LittleEndian.AppendUint64(nil, 3)
	slit = append(slit, 10, 31, 21, 31, 10, 21, 21, 16, 10)
	b := table("SLIT", slit...)
	numa.slit = guarded(t, b)
	sratOf(t, memoryAffinity(0, 0, 1<<20), memoryAffinity(1, 1<<20, 1<<20), memoryAffinity(2, 2<<20, 1<<20))
	initNodes()
	require.Equal(t, []uint32{0, 2, 1}, numa.order[0][:3])
	require.Equal(t, []uint32{1, 2, 0}, numa.order[1][:3])
	require.Equal(t, []uint32{2, 1, 0}, numa.order[2][:3])
	numa.slit = guarded(t, table("SLIT", slit[:12]...)) // it says more than it has
	readSLIT()
	require.EqualValues(t, farNode, numa.distance[2][1])
}

// TestOneNode: a machine with one, or with a table that says nothing of memory, has none.
func TestOneNode(t *testing.T) {
	for _, entries := range [][][]byte{
		{cpuAffinity(0, 0, 1), memoryAffinity(0, 0, 1<<30)},
		{cpuAffinity(0, 0, 1), cpuAffinity(1, 1, 1)},
		{memoryAffinity(0, 0, 0), memoryAffinity(1, 1<<63, 1<<63), {0, 0}, memoryAffinity(1, 0, 1<<20)},
	} {
		resetNodes(t)
		sratOf(t, entries...)
		initNodes()
		require.Empty(t, Nodes())
	}
}

// TestIdleNeighbour: who wakes up stays on its node if a CPU idles there.
func TestIdleNeighbour(t *testing.T) {
	resetNodes(t)
	resetCPUs(6)
	sratOf(t, cpuAffinity(0, 0, 1), cpuAffinity(0, 1, 1), cpuAffinity(0, 2, 1), cpuAffinity(1, 3, 1), cpuAffinity(1, 4, 1), cpuAffinity(1, 5, 1),
		memoryAffinity(0, 0, 1<<20), memoryAffinity(1, 1<<20, 1<<20))
	initNodes()
	for i := range uint32(6) {
		cpus[i].apicID = i
		cpus[i].join()
	}
	for _, i := range []uint32{0, 1, 5} {
		setIdle(i)
	}
	for _, want := range []uint32{5, 0, 1} {
		n, ok := takeIdle(4, &noCPUs)
		require.True(t, ok)
		require.Equal(t, want, n)
	}
	_, ok := takeIdle(4, &noCPUs)
	require.False(t, ok)
}
