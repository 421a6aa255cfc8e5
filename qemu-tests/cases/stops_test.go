package cases

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	qt "ringo/qemu-tests"
	"ringo/storage/ext4"
	"ringo/storage/file"
)

// churn changes files and folders for ever, and says how often.
const churn = `set -e; cd /root; rm -rf d*; n=0; while :; do n=$((n+1)); mkdir d$n; cp /bin/sh d$n; mv d$n/sh f$((n%20)); rmdir d$n; sync -f .; echo wrote $n; done`

// TestHardStops ends the machine without notice while Debian writes, RINGO_STOPS
// times, and each time the file system must be sound. Its init is a shell, which
// begins to write sooner than systemd.
func TestHardStops(t *testing.T) {
	schedule(t)
	stops, err := strconv.Atoi(cmp.Or(os.Getenv("RINGO_STOPS"), "3"))
	require.NoError(t, err, "RINGO_STOPS")
	s := debian("linux-stops", "Debian writes when the machine stops", `rw init=/bin/sh -- -c "`+churn+`"`)
	s.NVMe = "qemu-tests/linux-stops.img"
	image := filepath.Join(lab.Build, s.NVMe)
	require.NoError(t, os.MkdirAll(filepath.Dir(image), 0o755))
	command(t, 0, "cp", "--sparse=always", filepath.Join(lab.Build, debianImage), image)
	for i := range stops {
		s.Script = qt.Expect(fmt.Sprintf("^wrote %d$", 1+rand.IntN(20)))
		report(t, lab.Run(t.Context(), s, uint64(rand.Uint32())))
		early := written(t, image)
		command(t, 1, "e2fsck", "-p", image) // as at each boot: 1 says that it has cleaned up
		require.Equal(t, written(t, image), early, "what a VM without a kernel would boot from")
		command(t, 0, "e2fsck", "-f", "-n", image)
		if t.Failed() {
			t.Fatalf("after stop %d of %d; the disk is %s", i+1, stops, image)
		}
	}
	require.NoError(t, os.Remove(image))
}

// written returns the checksums of what churn has written, as storage/ext4 finds it.
func written(t *testing.T, image string) map[string]string {
	t.Helper()
	f, err := os.Open(image)
	require.NoError(t, err)
	defer f.Close()
	info, err := f.Stat()
	require.NoError(t, err)
	fs, err := ext4.Open(file.New(f, uint64(info.Size())), new(ext4.Budget))
	require.NoError(t, err)
	names, err := fs.List("root")
	require.NoError(t, err)
	sums := map[string]string{}
	for _, name := range names {
		sums[name] = "a folder"
		if c, err := fs.Open("root/" + name); err == nil {
			sum := sha256.New()
			_, err = io.Copy(sum, io.NewSectionReader(c, 0, c.Size()))
			require.NoError(t, err)
			sums[name] = hex.EncodeToString(sum.Sum(nil))
		} else {
			require.ErrorIs(t, err, ext4.ErrAbsent)
		}
	}
	return sums
}

// command runs a program, which may end with a code up to most.
func command(t *testing.T, most int, name string, args ...string) {
	t.Helper()
	cmd := exec.Command(name, args...)
	out, err := cmd.CombinedOutput()
	require.NotNil(t, cmd.ProcessState, "%s: %v", name, err)
	require.True(t, cmd.ProcessState.Exited() && cmd.ProcessState.ExitCode() <= most, "%s %q: %v\n%s", name, args, err, out)
}
