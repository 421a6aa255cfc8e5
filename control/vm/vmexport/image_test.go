package vmexport

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"
)

// TestQemuReadsImages has data in several tables of each format, and in a last grain that is not whole.
func TestQemuReadsImages(t *testing.T) {
	if _, err := exec.LookPath("qemu-img"); err != nil {
		tier.Missing(t, err)
	}
	const size = 3<<29 + 512
	for _, places := range [][]uint64{nil, {0, grainSize - 256, 40 << 20, 1<<30 - 256, size - 512}} {
		create := func(name string) *os.File {
			f, err := os.Create(filepath.Join(t.TempDir(), name))
			require.NoError(t, err)
			t.Cleanup(func() { _ = f.Close() })
			return f
		}
		raw, qcow2, vmdk := create("raw"), create("qcow2"), create("vmdk")
		require.NoError(t, raw.Truncate(size))
		for f, image := range map[*os.File]*Image{qcow2: NewQcow2(qcow2, size), vmdk: NewVMDK(vmdk, size)} {
			for _, at := range places {
				data := bytes.Repeat(fmt.Appendf(nil, "%16d", at), 32)
				_, err := raw.WriteAt(data, int64(at))
				require.NoError(t, err)
				require.NoError(t, image.Write(at, 0, data))
			}
			require.NoError(t, image.Finish())
			for _, args := range [][]string{{"check", f.Name()}, {"compare", f.Name(), raw.Name()}} {
				out, err := exec.Command("qemu-img", args...).CombinedOutput()
				require.NoError(t, err, "%v: %s", args, out)
				require.NotContains(t, string(out), "mismatch")
			}
		}
	}
}
