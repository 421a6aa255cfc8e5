package ram

import (
	"crypto/rand"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/cpu"
)

func TestCopyAVX2(t *testing.T) {
	if !cpu.X86.HasAVX2 {
		t.Skip("the processor has no AVX2")
	}
	from := make([]byte, 2*page)
	rand.Read(from)
	for _, off := range []int{0, 1, 32, 63} {
		got, want := make([]byte, 2*page), make([]byte, 2*page)
		copy(want[off:][:page], from[3*off:])
		copyAVX2((*[page]byte)(got[off:]), (*[page]byte)(from[3*off:]))
		require.Equal(t, want, got)
	}
}

func BenchmarkCopyPage(b *testing.B) {
	const pages = 1024
	all, to := make([]byte, pages*page), make([]byte, 32*page)
	rand.Read(all)
	defer func(was bool) { useAVX2 = was }(useAVX2)
	for name, on := range map[string]bool{"runtime": false, "avx2": cpu.X86.HasAVX2} {
		b.Run(name, func(b *testing.B) {
			useAVX2 = on
			for i := uint64(0); b.Loop(); i++ {
				copyPage((*[page]byte)(to[i%32*page:]), (*[page]byte)(all[i*397%pages*page:]))
			}
		})
	}
}
