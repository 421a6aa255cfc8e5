package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/ctl/nbdbridge"
	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/testkit/tier"
)

// inNBDFolder changes to an empty folder that has the manual's script for backups.
func inNBDFolder(t *testing.T) {
	for _, program := range []string{"nbdinfo", "nbdcopy", "qemu-img", "jq"} {
		if _, err := exec.LookPath(program); err != nil {
			tier.Missing(t, err, "; run scripts/install.sh nbd")
		}
	}
	script := regexp.MustCompile("(?s)```sh\n(#!/bin/sh.*?)```").FindSubmatch(read(t, "../../docs/operate/nbd.md"))
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("backup.sh", script[1], 0o700))
}

func tool(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := exec.Command(program, args...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

func describedBy(t *testing.T, out string) (d nbdbridge.VMDescription) {
	require.NoError(t, json.Unmarshal([]byte(out), &d))
	return d
}

// callDuring runs a command line with a shell command as its program. It calls during when the server is up, and before
// that command begins.
func callDuring(t *testing.T, during func(), script string, args ...string) (code int, out, errOut string) {
	done := make(chan struct{})
	ctx, cancel := context.WithCancel(t.Context())
	defer func() {
		cancel()
		<-done
	}()
	var o, e bytes.Buffer
	go func() {
		defer close(done)
		code = run(ctx, append(args, "--", "sh", "-c", "touch up; while [ -e up ]; do sleep 0.01; done; "+script), &o, &e)
	}()
	for _, err := os.Stat("up"); err != nil; _, err = os.Stat("up") {
		select {
		case <-done:
			t.Fatalf("the program has not run: %s", &e)
		case <-time.After(5 * time.Millisecond):
		}
	}
	during()
	require.NoError(t, os.Remove("up"))
	<-done
	return code, o.String(), e.String()
}

func checkpointsOf(t *testing.T, vm string) (names []string) {
	var all []v1.Snapshot
	require.NoError(t, json.Unmarshal([]byte(ok(t, "snapshot", "list", vm, "-o", "json")), &all))
	for _, s := range all {
		if s.Checkpoint {
			names = append(names, s.Name)
		}
	}
	return names
}

func nameOfCheckpoint(text string) string { return strings.Split(text, "@")[0] }

// chain backs the running VM db up with the manual's script, and plays its guest.
type chain struct {
	t      *testing.T
	nodes  []*servertest.Site
	random *rand.Rand
	runs   int
	since  string
}

func newChain(t *testing.T, nodes ...*servertest.Site) *chain {
	seed := tier.Pick(1, rand.Uint64(), rand.Uint64())
	if _, err := fmt.Sscan(os.Getenv("RINGO_SEED"), &seed); err != nil {
		t.Log("RINGO_SEED", seed)
	}
	return &chain{t: t, nodes: nodes, random: rand.New(rand.NewPCG(seed, 0))}
}

// disk returns the disk as the guest has it, and its node.
func (c *chain) disk() (d block.Disk, node string) {
	require.Eventually(c.t, func() bool {
		for _, s := range c.nodes {
			if v, err := s.Node.VMs.Find("db"); err == nil && v.Backends().Disk(0) != nil {
				d, node = v.Backends().Disk(0), s.Name
			}
		}
		return d != nil
	}, time.Minute, 10*time.Millisecond)
	return d, node
}

// scribble writes, zeroes and discards some ranges. A discard is long enough to free whole extents.
func (c *chain) scribble(changes int) {
	d, _ := c.disk()
	for range changes {
		r := &block.Request{Op: []block.Op{block.Write, block.Write, block.Write, block.WriteZeroes, block.Discard}[c.random.IntN(5)], Unmap: true}
		r.Offset = 512 * c.random.Uint64N(d.Info().Size/512)
		r.Length = 512 * (1 + c.random.Uint64N(64))
		if r.Op == block.Discard {
			r.Offset, r.Length = r.Offset&^(1<<20-1), 1<<20
		}
		r.Length = min(r.Length, d.Info().Size-r.Offset)
		if r.Op == block.Write {
			r.Pieces = [][]byte{bytes.Repeat([]byte{byte(1 + c.random.IntN(255))}, int(r.Length))}
		}
		require.NoError(c.t, block.Do(d, r))
	}
}

// backUp adds a backup, during which the guest writes. It demands that the chain of images has the disk as it was when
// the run began, and returns the disk's mode.
func (c *chain) backUp() string {
	c.t.Helper()
	d, _ := c.disk()
	content := make([]byte, d.Info().Size)
	require.NoError(c.t, block.ReadAt(d, content, 0))
	require.NoError(c.t, os.WriteFile("guest.raw", content, 0o600))
	c.runs++
	script := fmt.Sprintf(`./backup.sh %d %d && qemu-img compare -F raw %[1]d/disk0.qcow2 "$RINGO_NBD_URI"`, c.runs, c.runs-1)
	code, out, errOut := callDuring(c.t, func() { c.scribble(3) }, script, "vm", "nbd", "db", "--key-file", "chain.key", "--since", c.since)
	require.Equal(c.t, exitOK, code, errOut)
	tool(c.t, "qemu-img", "compare", "-F", "raw", fmt.Sprint(c.runs, "/disk0.qcow2"), "guest.raw")
	description := describedBy(c.t, out)
	c.since = description.Checkpoint
	require.EqualValues(c.t, len(content), description.Disks[0].Size)
	require.Equal(c.t, []string{nameOfCheckpoint(c.since)}, checkpointsOf(c.t, "db"))
	return description.Disks[0].Mode
}

func (c *chain) grow(volume string) {
	d, _ := c.disk()
	size := d.Info().Size + 4096*(1+c.random.Uint64N(128))
	ok(c.t, "volume", "resize", volume, fmt.Sprint(size))
	require.Eventually(c.t, func() bool { return d.Info().Size >= size }, time.Minute, time.Millisecond)
}

func startDB(t *testing.T, volume string) {
	ok(t, "volume", "upload", write(t, strings.Repeat("data", 3<<18)+strings.Repeat("\x00", 1<<20)), volume)
	ok(t, "vm", "create", "-f", write(t, "{name: db, memory: 8M, kernel: talk, disks: [{volume: "+volume+"}]}"))
	ok(t, "vm", "start", "db")
}

func TestNBDChainEqualsTheDisk(t *testing.T) {
	inNBDFolder(t)
	c := newChain(t, at(t, servertest.New(t), "ann"))
	startDB(t, "main/db")
	require.Equal(t, nbdbridge.Full, c.backUp())
	require.Equal(t, nbdbridge.Incremental, c.backUp())
	require.Regexp(t, `(?m) 0  clean$`, string(read(t, "2/disk0.map")), "three changes leave much of the disk alone")
	c.grow("main/db")
	c.scribble(8)
	require.Equal(t, nbdbridge.Incremental, c.backUp())
}

// TestNBDChainAcrossChangesOfTheVolume changes the disk behind the guest's back.
func TestNBDChainAcrossChangesOfTheVolume(t *testing.T) {
	tier.Long(t)
	for _, volume := range []string{"tank/db", "main/db"} {
		t.Run(volume, func(t *testing.T) {
			inNBDFolder(t)
			c := newChain(t, onRack(t, servertest.Install(t), "a").Nodes...)
			ok(t, "pool", "create", "tank", "east/1")
			startDB(t, volume)
			ok(t, "snapshot", "create", "db", "first", "--disks-only")
			c.backUp()
			after := func(commands ...[]string) (mode string) {
				t.Helper()
				c.scribble(4)
				ok(t, "vm", "stop", "db")
				for _, args := range commands {
					ok(t, args...)
				}
				ok(t, "vm", "start", "db")
				return c.backUp()
			}
			other := write(t, strings.Repeat("\x00", 1<<20)+strings.Repeat("else", 1<<18))
			for _, commands := range [][][]string{
				{{"snapshot", "revert", "db", "first"}},
				{{"snapshot", "delete", "db", "first"}},
				{{"volume", "nbd", volume, "--write", "--", "sh", "-c", `nbdcopy "$0" "$RINGO_NBD_URI"`, other}},
				{{"volume", "resize", volume, "1536K"}, {"volume", "resize", volume, "4M"}},
				{{"volume", "resize", volume, "1100K"}},
				{{"volume", "resize", volume, "3M"}},
				{{"vm", "rename", "db", "old"}, {"vm", "rename", "old", "db"}},
			} {
				require.Equal(t, nbdbridge.Incremental, after(commands...), "after %q", commands)
			}

			// Another volume gets the name. A plain pool can still compare it with the checkpoint, so either mode is right.
			after([]string{"vm", "set", "db", "--remove-disk", volume}, []string{"volume", "delete", volume},
				[]string{"volume", "upload", other, volume}, []string{"vm", "set", "db", "--add-disk", volume})
			require.Equal(t, nbdbridge.Full, after([]string{"vm", "move-disk", "db", "0", "--to", "main/moved"}))
		})
	}
}

// TestNBDChainInACluster adds migrations, reverts and failed runs. Only a migration that copies the disk ends a chain.
func TestNBDChainInACluster(t *testing.T) {
	tier.Long(t)
	for _, volume := range []string{"tank/db", "main/db"} {
		t.Run(volume, func(t *testing.T) {
			inNBDFolder(t)
			c := newChain(t, onRack(t, servertest.Install(t), "a", "b").Nodes...)
			ok(t, "pool", "create", "tank", "east/1")
			startDB(t, volume)
			shared := volume == "tank/db"
			if shared {
				ok(t, "snapshot", "create", "db", "first", "--disks-only")
			}
			require.Equal(t, nbdbridge.Full, c.backUp())
			for _, event := range c.random.Perm(12) {
				c.scribble(c.random.IntN(8))
				_, from := c.disk()
				want := nbdbridge.Incremental
				switch event % 4 {
				case 0:
					t.Setenv("RINGO_NODE", from+"="+c.nodes[from[0]-'a'].Address) // only that node has a volume of main
					c.grow(volume)
				case 1:
					ok(t, "vm", "migrate", "db", "--to", map[string]string{"a": "b", "b": "a"}[from])
					if !shared {
						want = nbdbridge.Full
					}
				case 2:
					fails(t, "vm", "nbd", "db", "--key-file", "chain.key", "--since", c.since, "--", "false")
				case 3:
					if shared && event == 3 {
						ok(t, "vm", "stop", "db")
						ok(t, "snapshot", "revert", "db", "first")
						ok(t, "vm", "start", "db")
					}
				}
				c.scribble(c.random.IntN(8))
				require.Equal(t, want, c.backUp(), "event %d", event)
			}
		})
	}
}

func TestNBDDuringAMigrationIsRightOrFails(t *testing.T) {
	tier.Long(t)
	inNBDFolder(t)
	c := newChain(t, onRack(t, servertest.Install(t), "a", "b").Nodes...)
	ok(t, "pool", "create", "tank", "east/1")
	startDB(t, "tank/db")
	c.backUp()
	d, _ := c.disk()
	want := make([]byte, d.Info().Size)
	require.NoError(t, block.ReadAt(d, want, 0))
	migrate := func() {
		ok(t, "vm", "migrate", "db", "--to", "b")
		c.scribble(20)
	}
	code, out, errOut := callDuring(t, migrate, `nbdcopy "$RINGO_NBD_URI" copy.raw; true`, "vm", "nbd", "db", "--key-file", "chain.key", "--since", c.since)
	if code == exitOK {
		requireFile(t, string(want), "copy.raw")
		require.Equal(t, []string{nameOfCheckpoint(describedBy(t, out).Checkpoint)}, checkpointsOf(t, "db"))
		return
	}
	require.Contains(t, errOut, "has left the node a during the run")
	require.Equal(t, nbdbridge.Incremental, c.backUp())
}

func TestNBDOfALinkedClone(t *testing.T) {
	tier.Long(t)
	inNBDFolder(t)
	onRack(t, servertest.Install(t), "a")
	ok(t, "pool", "create", "tank", "east/1")
	ok(t, "volume", "upload", write(t, someDisk), "tank/base")
	ok(t, "volume", "template", "tank/base")
	ok(t, "volume", "clone", "tank/base", "tank/db")
	ok(t, "vm", "create", "-f", write(t, "{name: db, memory: 8M, kernel: talk, disks: [{volume: tank/db}]}"))
	ok(t, "vm", "nbd", "db", "--", "sh", "-c", `nbdcopy "$RINGO_NBD_URI" copy.raw`)
	requireFile(t, someDisk, "copy.raw")

	refused(t, "is read-only", "volume", "nbd", "tank/base", "--write", "--", "true")
	other := strings.Repeat("else", len(someDisk)/4)
	ok(t, "volume", "nbd", "tank/db", "--write", "--", "sh", "-c", `nbdcopy "$0" "$RINGO_NBD_URI"`, write(t, other))
	ok(t, "volume", "nbd", "tank/db", "--write", "--", "sh", "-c", `nbdcopy copy.raw "$RINGO_NBD_URI"`)
	requireContent(t, someDisk, "tank/db")
}

func TestNBDKeepsTheBaseUntilARunSucceeds(t *testing.T) {
	inNBDFolder(t)
	var pool *faulty.Injector
	i := servertest.Install(t)
	i.Customize = func(h *node.Host) {
		pool = &faulty.Injector{Disk: h.Disks[0].Disk}
		h.Disks[0].Disk = pool
	}
	at(t, i.Add(servertest.Name), "ann")
	ok(t, "volume", "upload", write(t, someDisk), "main/data")
	nbd := func(more ...string) []string {
		return append([]string{"vm", "nbd", "demo", "--key-file", "chain.key"}, more...)
	}
	base := describedBy(t, ok(t, nbd("--", "true")...)).Checkpoint
	onlyBase := []string{nameOfCheckpoint(base)}

	code, out, _ := call(nbd("--since", base, "--", "sh", "-c", "exit 42")...)
	require.Equal(t, 42, code)
	require.Empty(t, out)
	refused(t, "executable file not found", nbd("--", "no-such-program")...)
	require.Equal(t, onlyBase, checkpointsOf(t, "demo"), "a run without --since may not delete it either")

	code, _, errOut := callDuring(t, func() { pool.Fail(block.ErrMedium) }, `nbdcopy "$RINGO_NBD_URI" null:; true`, nbd("--since", base)...)
	pool.Fail(nil)
	require.Equal(t, exitFailed, code, "although the program has ignored it")
	require.Regexp(t, `NBD requests have failed, the first: disk0: .*the medium failed`, errOut)
	require.Contains(t, checkpointsOf(t, "demo"), onlyBase[0])
}

func TestNBDFailsIfItsExportHasEndedEarly(t *testing.T) {
	t.Chdir(t.TempDir())
	at(t, servertest.New(t), "ann")
	ok(t, "volume", "upload", write(t, someDisk), "main/data")
	base := describedBy(t, ok(t, "vm", "nbd", "demo", "--key-file", "chain.key", "--", "true")).Checkpoint
	rival := func() { fails(t, "vm", "nbd", "demo", "--key-file", "chain.key", "--", "false") }
	code, _, errOut := callDuring(t, rival, "true", "vm", "nbd", "demo", "--key-file", "chain.key", "--since", base)
	require.NotEqual(t, exitOK, code)
	require.Contains(t, errOut, "may not be of one instant")
	require.Equal(t, []string{nameOfCheckpoint(base)}, checkpointsOf(t, "demo"))
}

func TestNBDWritesShowInTheMapAndFailUnlessTheyAreStable(t *testing.T) {
	inNBDFolder(t)
	var flushesFail atomic.Bool
	i := servertest.Install(t)
	i.Customize = func(h *node.Host) {
		h.Disks[0].Disk = &faulty.Injector{Disk: h.Disks[0].Disk, Before: func(r *block.Request) error {
			if r.Op == block.Flush && flushesFail.Load() {
				return block.ErrMedium
			}
			return nil
		}}
	}
	at(t, i.Add(servertest.Name), "ann")
	ok(t, "volume", "create", "main/new", "1M")
	require.NoError(t, os.WriteFile("data", bytes.Repeat([]byte{1}, 1<<20), 0o600))
	nbd := []string{"volume", "nbd", "main/new", "--write"}
	code, _, errOut := callDuring(t, func() {}, `u=$RINGO_NBD_URI; nbdinfo --map "$u" >before && nbdcopy data "$u" && nbdinfo --map "$u" >after`, nbd...)
	require.Equal(t, exitOK, code, errOut)
	require.Contains(t, string(read(t, "before")), "hole")
	require.NotContains(t, string(read(t, "after")), "hole")

	for script, want := range map[string]string{
		`nbdcopy --flush data "$RINGO_NBD_URI"`: "sh has failed",
		`nbdcopy data "$RINGO_NBD_URI"`:         "the copy may be incomplete",
	} {
		code, _, errOut := callDuring(t, func() { flushesFail.Store(true) }, script, nbd...)
		flushesFail.Store(false)
		require.NotEqual(t, exitOK, code)
		require.Contains(t, errOut, want)
	}
}

func TestNBDWithoutAProgram(t *testing.T) {
	inNBDFolder(t)
	s := at(t, servertest.New(t), "ann")
	ok(t, "volume", "upload", write(t, someDisk), "main/data")
	ok(t, "volume", "create", "main/second", "1M")
	ok(t, "vm", "set", "demo", "--add-disk", "main/second")
	base := describedBy(t, ok(t, "vm", "nbd", "demo", "--key-file", "chain.key", "--skip-disk", "1", "--", "true")).Checkpoint

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	out, in := io.Pipe()
	code := make(chan int, 1)
	go func() {
		defer in.Close()
		code <- run(ctx, []string{"vm", "nbd", "demo", "--socket", "a b&c.sock", "--key-file", "chain.key", "--since", base}, in, io.Discard)
	}()
	var d nbdbridge.VMDescription
	require.NoError(t, json.NewDecoder(out).Decode(&d))
	require.Equal(t, []string{nbdbridge.Incremental, nbdbridge.Full}, []string{d.Disks[0].Mode, d.Disks[1].Mode})
	require.Regexp(t, `(?s)export="disk0".*qemu:dirty-bitmap:since.*is_read_only: true.*can_multi_conn: true.*export="disk1"`, tool(t, "nbdinfo", "--list", d.Disks[0].URI))
	require.Regexp(t, `^ +0 +1048576 +1 +dirty\n$`, tool(t, "nbdinfo", "--map=qemu:dirty-bitmap:since", d.Disks[1].URI))
	require.Regexp(t, `^ +0 +1048576 +3 +hole,zero\n$`, tool(t, "nbdinfo", "--map", d.Disks[1].URI))
	tool(t, "nbdcopy", "--request-size=4096", "--connections=4", "--threads=4", d.Disks[0].URI, "copy.raw")
	requireFile(t, someDisk, "copy.raw")
	interrupt()
	require.Equal(t, exitOK, <-code)
	require.NoFileExists(t, "a b&c.sock")
	require.Len(t, checkpointsOf(t, "demo"), 2)

	token, err := s.As("ann").Node().NewToken(t.Context(), v1.NewToken{Role: v1.RoleExport})
	require.NoError(t, err)
	t.Setenv("RINGO_TOKEN", token.Token)
	refusedWith(t, exitForbidden, "has the role export", "volume", "nbd", "main/second", "--", "true")
	otherKey := write(t, "the-key-of-another-chain")
	refusedWith(t, exitForbidden, "only the snapshots of the key", "vm", "nbd", "demo", "--key-file", otherKey, "--since", d.Checkpoint, "--", "true")
	d = describedBy(t, ok(t, "vm", "nbd", "demo", "--key-file", "chain.key", "--since", d.Checkpoint, "--", "true"))
	require.Equal(t, nbdbridge.Incremental, d.Disks[1].Mode)
	t.Setenv("RINGO_TOKEN", "")
	require.Equal(t, []string{nameOfCheckpoint(d.Checkpoint)}, checkpointsOf(t, "demo"))
}

func TestNBDRestore(t *testing.T) {
	inNBDFolder(t)
	s := at(t, servertest.New(t), "ann")
	startDB(t, "main/db")
	c := newChain(t, s)
	c.scribble(10)
	saved := ok(t, "vm", "nbd", "db", "--", "./backup.sh", "full")
	require.NoError(t, os.WriteFile("db.json", []byte(saved), 0o600))
	require.Empty(t, describedBy(t, saved).Checkpoint)
	require.NotContains(t, ok(t, "volume", "list"), "@")
	refusedWith(t, exitConflict, "in use", "volume", "nbd", "main/db", "--write", "--", "true")
	tool(t, "qemu-img", "convert", "full/disk0.qcow2", "want.raw")

	elsewhere := at(t, servertest.New(t), "ann")
	ok(t, "volume", "upload", write(t, strings.Repeat("old!", 1<<20)), "main/db")
	restore := `qemu-img convert -n -O raw full/disk0.qcow2 "$RINGO_NBD_URI" && qemu-img compare -F raw full/disk0.qcow2 "$RINGO_NBD_URI"`
	fails(t, "volume", "nbd", "main/db", "--", "sh", "-c", restore)
	ok(t, "volume", "nbd", "main/db", "--write", "--", "sh", "-c", restore)
	requireContent(t, string(read(t, "want.raw")), "main/db")
	ok(t, "vm", "define", "db.json")
	require.Equal(t, s.FindVM("db").ID(), elsewhere.FindVM("db").ID())
	refused(t, "restore.text is missing", "vm", "define", write(t, "{}"))

	ok(t, "vm", "set", "db", "delete-protection=true")
	refused(t, "delete-protection", "volume", "nbd", "main/db", "--write", "--", "true")
	ok(t, "volume", "create", "main/huge", "64M")
	refused(t, "No space left on device", "volume", "nbd", "main/huge", "--write", "--", "sh", "-c", `yes | head -c 64M | nbdcopy - "$RINGO_NBD_URI"`)
}

func TestNBDUsage(t *testing.T) {
	t.Chdir(t.TempDir())
	at(t, servertest.New(t), "ann")
	for want, line := range map[string]string{
		"give --socket":            "demo",
		"a program only after --":  "demo backup.sh",
		"need --key-file":          "demo --since x -- true",
		"--since: found":           "demo --key-file k --since null -- true",
		"--keep: found 1s":         "demo --key-file k --keep 1s -- true",
		"cannot be a checkpoint":   "demo@monday --key-file k -- true",
		"--key-file: stat k":       "demo --key-file k --since backup+c.a@b@0 -- true",
		"has no disk that can be ": "other -- true",
	} {
		refused(t, want, append([]string{"vm", "nbd"}, strings.Fields(line)...)...)
	}
	require.NoFileExists(t, "k")
}
