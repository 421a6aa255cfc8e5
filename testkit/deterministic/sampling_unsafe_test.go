package deterministic

import (
	"crypto/sha256"
	"fmt"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"
)

//go:linkname cheaprand runtime.cheaprand
func cheaprand() uint32

var allocated *[512]byte

//go:noinline
func allocateBelow(frames int) {
	if frames > 0 {
		allocateBelow(frames - 1)
		return
	}
	allocated = new([512]byte)
}

// addresses prints a hash of the addresses that goroutines get at many depths of their stacks.
func addresses(*testing.T) {
	for range os.Getenv("DRAWS")[0] - '0' {
		cheaprand() // as a contended runtime lock does
	}
	sum := sha256.New()
	var all sync.WaitGroup
	for i := range 20000 {
		all.Go(func() {
			allocateBelow(i % 128)
			address := uintptr(unsafe.Pointer(allocated))
			time.Sleep(time.Second)
			fmt.Fprintln(sum, address)
		})
	}
	all.Wait()
	fmt.Printf("%x\n", sum.Sum(nil)[:6])
}

func TestAddressesAreTheSameEveryTime(t *testing.T) {
	if Active() {
		synctest.Test(t, addresses)
		return
	}
	tier.Long(t)
	b, err := Build(t.Context(), t.TempDir())
	require.NoError(t, err)
	outputs := map[string]int{}
	for i := range 3 {
		out, err := b.Run(t.Context(), t.Name(), fmt.Sprint("DRAWS=", i))
		require.NoError(t, err, "%s", out)
		outputs[string(out)]++
	}
	require.Len(t, outputs, 1)
}
