package badguest

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/testkit/deterministic"
	"ringo/testkit/tier"
)

func without(file, old, new string) deterministic.Edit {
	return deterministic.Edit{File: "../../" + file, Old: old, New: new}
}

// knownFaults are faults that devices have had, as edits that take their fixes out, with what
// the harness must say.
var knownFaults = []struct {
	name, finding string
	edits         []deterministic.Edit
}{
	{"a buffer at the last address spins its sender", "unbounded work", []deterministic.Edit{
		without("devices/virtio/chain.go", "\t\treturn errWraps\n", "\t\tfor !q.device.host.Memory.TryWrite(p, a) {\n\t\t}\n"),
	}},
	{"pins have no budget", "the heap has grown", []deterministic.Edit{
		without("devices/virtio/pop.go", "q.loan.Owes() && !q.afford()", "false"),
		without("devices/virtio/blk/request.go", "if n > r.model.part {", "if false {"),
	}},
	{"aborts pile up", "more goroutines", []deterministic.Edit{
		without("drivers/diskio/abort.go", "sent && d.c.abortCalls.Add(1) == 1", "sent && d.c.abortCalls.Add(1) != 0"),
	}},
	{"a sender faults in the receiver's memory", "a foreign thread faults", []deterministic.Edit{
		without("devices/virtio/chain.go", "if q.foreign || q.spent() {", "if false {"),
	}},
	{"a balloon's list has no limit", "unbounded work|did not stop|still", []deterministic.Edit{
		without("devices/virtio/balloon/balloon.go", "more && c.Progress < size", "c.Progress < size || !more && false"),
	}},
}

// overlay writes the edited files, and returns the file that names them to the go command.
func overlay(t *testing.T, edits []deterministic.Edit) string {
	dir, replace := t.TempDir(), map[string]string{}
	for i, e := range edits {
		file, err := filepath.Abs(e.File)
		require.NoError(t, err)
		from := replace[file]
		if from == "" {
			from = file
		}
		old, err := os.ReadFile(from)
		require.NoError(t, err)
		text, err := e.Apply(string(old))
		require.NoError(t, err)
		replace[file] = filepath.Join(dir, strconv.Itoa(i)+".go")
		require.NoError(t, os.WriteFile(replace[file], []byte(text), 0o600))
	}
	p, err := json.Marshal(map[string]any{"Replace": replace})
	require.NoError(t, err)
	name := filepath.Join(dir, "overlay.json")
	require.NoError(t, os.WriteFile(name, p, 0o600))
	return name
}

func TestKnownFaultsFitTheSource(t *testing.T) {
	for _, f := range knownFaults {
		overlay(t, f.edits)
	}
}

// TestKnownFaultsAreFound tests the harness: without each fix, one of the seeds of TestSeeds fails.
func TestKnownFaultsAreFound(t *testing.T) {
	tier.SoakOnly(t)
	for _, f := range knownFaults {
		t.Run(f.name, func(t *testing.T) {
			cmd := exec.Command("go", "test", "-count=1", "-vet=off", "-overlay", overlay(t, f.edits), "-run", "^TestSeeds$", ".")
			cmd.Env = append(os.Environ(), "RINGO_SOAK=0s")
			out, _ := cmd.CombinedOutput()
			line := regexp.MustCompile("BROKEN: .*").Find(out)
			require.Regexp(t, f.finding, string(line), "%.2000s", out)
			t.Logf("%s", line)
		})
	}
}
