package diskimage

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/testkit/peerbench"
)

// BenchmarkBesideQEMU converts images to raw files.
func BenchmarkBesideQEMU(b *testing.B) {
	disk, size := peerbench.Disk(b)
	for _, c := range []struct {
		name    string
		format  Format
		options []string
	}{
		{"qcow2", Qcow2, nil},
		{"compressed-qcow2", Qcow2, []string{"-c"}},
		{"stream-optimized-vmdk", VMDK, []string{"-o", "subformat=streamOptimized"}},
	} {
		b.Run(c.name, func(b *testing.B) {
			dir := b.TempDir()
			image, raw := filepath.Join(dir, "image"), filepath.Join(dir, "raw")
			peerbench.Run(b, "qemu-img", append(append([]string{"convert", "-f", "raw", "-O", string(c.format)}, c.options...), disk, image)...)
			file, err := os.Open(image)
			require.NoError(b, err)
			defer file.Close()
			info, err := file.Stat()
			require.NoError(b, err)
			peerbench.Compare(b, size, func() peerbench.Cost {
				defer peerbench.Verify(b, disk, raw)
				return peerbench.Own(func() {
					m, err := Open(NewFile(file, uint64(info.Size())), c.format)
					require.NoError(b, err)
					r := m.Reader()
					defer r.Close()
					peerbench.Save(b, raw, r, size)
				})
			}, func() peerbench.Cost {
				defer peerbench.Verify(b, disk, raw)
				return peerbench.Run(b, "qemu-img", "convert", "-O", "raw", image, raw)
			})
		})
	}
}
