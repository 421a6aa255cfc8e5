package cpuid

import (
	"math/bits"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/x86"
)

// Each leaf from which a guest can derive the socket and the core of a vCPU must give the same.
func TestAllLeavesAgreeOnSockets(t *testing.T) {
	for _, host := range []machine{amdZen(), intelCore()} {
		for _, c := range []struct{ vcpus, cores uint32 }{{4, 1}, {4, 2}, {12, 6}, {63, 3}, {8, 3}, {6, 6}} {
			p := policy(t, host, Config{VCPUs: c.vcpus, Cores: x86.CoresPerSocket(c.cores)})
			for n := range c.vcpus {
				agrees := func(leaf string, id, width uint32) {
					require.Equal(t, [2]uint32{n / c.cores, n % c.cores}, [2]uint32{id >> width, id & (1<<width - 1)}, "%s, vCPU %d of %+v", leaf, n, c)
				}
				widthOf := func(lessOne uint32) uint32 { return uint32(bits.Len32(lessOne)) }
				level := lookup(t, p, n, x86.CPUIDTopology, 1)
				agrees("0BH", level[x86.EDX], level[x86.EAX])
				require.Equal(t, c.cores, level[x86.EBX])
				one := lookup(t, p, n, x86.CPUIDVersion, 0)
				id := one[x86.EBX] >> 24
				agrees("1", id, widthOf(one[x86.EBX]>>16&0xFF-1))
				require.Equal(t, c.cores > 1, one[x86.EDX]&x86.CPUID1EDXHTT != 0)
				if !p.AMD() {
					last := lookup(t, p, n, x86.CPUIDCaches4, 1)[x86.EAX]
					agrees("4, cores", id, widthOf(last>>26))
					agrees("4, last cache", id, widthOf(last>>14&0xFFF))
					continue
				}
				size := lookup(t, p, n, x86.CPUIDAddressSizes, 0)[x86.ECX]
				agrees("8000_0008H", id, size>>12&0xF)
				require.Equal(t, c.cores-1, size&0xFF)
				agrees("8000_001DH", id, widthOf(lookup(t, p, n, x86.CPUIDCacheTopology, 2)[x86.EAX]>>14&0xFFF))
				require.Equal(t, registers{id, n % c.cores, n / c.cores, 0}, lookup(t, p, n, x86.CPUIDProcTopology, 0))
			}
		}
	}
}
