package cases

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	qt "ringo/qemu-tests"
)

// TestDamagedImageUnderUEFI: the firmware shows the reason and goes on. GRUB has ended the firmware, so the
// image draws it.
func TestDamagedImageUnderUEFI(t *testing.T) {
	t.Parallel()
	for _, loader := range []string{"firmware", "GRUB"} {
		t.Run(loader, func(t *testing.T) {
			m := prepared(t, qt.Case{UEFI: true, Volume: true})
			image, err := os.ReadFile(copyOfBuild(t, "ringo-release", t.TempDir()))
			require.NoError(t, err)
			image[len(image)/2] ^= 1
			file := filepath.Join(m.VolumeImage, "EFI", "BOOT", "BOOTX64.EFI")
			require.NoError(t, os.WriteFile(file, image, 0o644))
			if loader == "GRUB" {
				m.Disc = filepath.Join(t.TempDir(), "iso")
				command(t, 0, "../../scripts/iso.sh", m.Disc, file)
			}
			q, out := powerOn(t, m, "stdio", "-vga", "std")
			out.expect(t, "Ringo: the image is damaged")
			if loader == "firmware" {
				out.expect(t, "Load Error")
				return
			}
			const topRows = 16 * 800 * 3 // in bytes, at least
			picture := monitorFile(q, filepath.Join(lab.Build, "qemu-tests", m.Name+".ppm"), "screendump ")
			require.Greater(t, bytes.Count(picture[:topRows], []byte{255, 255, 255}), 500, "white pixels")
		})
	}
}
