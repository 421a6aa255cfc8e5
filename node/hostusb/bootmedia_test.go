package hostusb_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/part"
	"ringo/storage/ram"
	"ringo/testkit/tier"
)

func TestReadErrorsDoNotReleaseABootMedium(t *testing.T) {
	medium := mediumtest.Disk(t)
	synctest.Test(t, func(t *testing.T) {
		s := boot(t)
		var failures atomic.Int32
		s.bus.Plug("3", stick, &faulty.Injector{Disk: ram.NewBytes(medium, false), Before: func(*block.Request) error {
			if failures.Add(-1) >= 0 {
				return errors.New("timeout")
			}
			return nil
		}})
		require.NoError(t, s.vm("web").Start())
		for n := range int32(8) {
			failures.Store(n)
			time.Sleep(2 * time.Minute)
			require.Contains(t, s.at("3"), "boot medium", "after %d errors", n)
		}
	})
}

// fatVolume has a file whose directory entry is not in the first cluster. format has the options of mformat.
func fatVolume(t *testing.T, format, file string) []byte {
	if _, err := exec.LookPath("mformat"); err != nil {
		tier.Missing(t, "mtools is not installed; scripts/install.sh brings it")
	}
	c := exec.Command("sh", "-ec", fmt.Sprintf(`mformat -C -i image -c 1 -h 1 -s 32 %s ::
		mmd -i image EFI EFI/BOOT EFI/ringo
		for i in $(seq 40); do echo >f$i; done
		mcopy -i image f* ::%s
		mcopy -i image f1 ::%s`, format, filepath.Dir(file), file))
	c.Dir = t.TempDir()
	out, err := c.CombinedOutput()
	require.NoError(t, err, "%s", out)
	data, err := os.ReadFile(filepath.Join(c.Dir, "image"))
	require.NoError(t, err)
	return data
}

func TestTheNodeKeepsAFATBootStick(t *testing.T) {
	const fat12, fat16, fat32 = "-T 2048", "-T 8192", "-F -T 69632"
	for _, c := range []struct {
		format, file string
		partitioned  bool
		want         string
	}{
		{fat32, "/EFI/BOOT/ringo.bundle", true, "boot medium"},
		{fat12, "/EFI/BOOT/ringo.bundle", false, "boot medium"},
		{fat16, "/EFI/ringo/ringo.efi", true, "boot medium"},
		{fat16, "/ringo", false, "boot medium"},
		{fat16, "/ringo.txt", false, "web"},
		{fat12, "/EFI/BOOT/BOOTX64.EFI", true, "web"},
	} {
		volume := fatVolume(t, c.format, c.file)
		synctest.Test(t, func(t *testing.T) {
			d := ram.NewBytes(volume, false)
			if c.partitioned {
				p := part.Partition{Number: 1, Type: part.LinuxData, ID: part.NewGUID(), Start: 1 << 20, Size: uint64(len(volume))}
				d = ram.NewBytes(make([]byte, p.Size+2<<20), false)
				require.NoError(t, part.Write(d, &part.Table{ID: part.NewGUID(), Partitions: []part.Partition{p}}))
				require.NoError(t, block.WriteAt(d, volume, p.Start))
			}
			s := boot(t)
			require.NoError(t, s.vm("web").Start())
			s.bus.Plug("3", stick, d)
			require.Contains(t, s.at("3"), c.want, "%+v", c)
		})
	}
}
