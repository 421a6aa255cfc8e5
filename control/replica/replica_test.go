package replica_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/storage/block"
	"ringo/testkit/tier"
)

func eachSize(t *testing.T, test func(t *testing.T, source, standby *side)) {
	t.Run("nodes", func(t *testing.T) { twoSides(t, false, test) })
	t.Run("local pools", func(t *testing.T) {
		tier.Long(t)
		twoSidesOf(t, newSideOnLocalPool, test)
	})
	t.Run("clusters", func(t *testing.T) {
		tier.Long(t)
		twoSides(t, true, test)
	})
}

func (s *side) patch(edit func(text string) string) {
	s.t.Helper()
	s.act(v1.ActionStop)
	old, err := s.c.VMs().Text(s.t.Context(), "db")
	require.NoError(s.t, err)
	require.NoError(s.t, s.c.VMs().SetText(s.t.Context(), "db", client.Any, edit(old.Text)))
	s.act(v1.ActionStart)
}

func (s *side) snapshots() []v1.Snapshot {
	all, err := s.c.Snapshots().List(s.t.Context(), "db")
	require.NoError(s.t, err)
	return all
}

func TestReplicaFollowsItsSource(t *testing.T) {
	eachSize(t, func(t *testing.T, source, standby *side) {
		ctx := t.Context()
		standby.add()
		require.NotEmpty(t, source.state("db").tpm)
		source.write(0, 5*page, page)
		v := source.nodeOf("db").FindVM("db")
		require.NoError(t, block.Do(v.Backends().Disk(1), &block.Request{Op: block.WriteZeroes, Length: 256 << 10, Unmap: true}))
		require.Empty(t, standby.requireCurrent())
		require.EqualValues(t, page, standby.list()[0].Received)

		require.NoError(t, source.c.Volumes().Resize(ctx, source.pool+"/db-1", client.Any, 512<<10))
		time.Sleep(time.Second)
		source.write(1, 300<<10, page)
		require.Empty(t, standby.requireCurrent(), "a larger disk")

		require.NoError(t, source.c.Volumes().Create(ctx, source.pool+"/db-2", 128<<10))
		source.patch(func(text string) string { return strings.NewReplacer("db-0", "db-2", "8M", "10M").Replace(text) })
		source.write(0, 0, page)
		require.Contains(t, standby.requireCurrent(), "disk 0, volume "+source.pool+"/db-2, is new", "one disk removed and one added")
		source.patch(func(text string) string { return strings.NewReplacer("db-2", "db-1", "db-1", "db-2").Replace(text) })
		require.Empty(t, standby.requireCurrent(), "the disks have changed places")
		require.Zero(t, standby.list()[0].FullCopies)

		require.Len(t, source.snapshots(), 1)
		require.NoError(t, source.c.Snapshots().Delete(ctx, "db", source.snapshots()[0].Name))
		source.write(0, 0, page)
		require.Contains(t, standby.resync(), "is copied in full: there is no such snapshot")
		require.Empty(t, standby.requireCurrent())
		require.Equal(t, 2, standby.list()[0].FullCopies)

		all := standby.volumes()
		require.Len(t, all, 4+3*len(standby.points()), "the lock, three disks, and a manifest and two snapshots for each point")
		for _, volume := range all {
			require.ErrorContains(t, standby.c.Volumes().Delete(ctx, volume, client.Any), "belongs to the replica db")
		}
		_, err := standby.c.VMs().Define(ctx, v1.NewDefinition{Text: "name: x\nmemory: 8M\nkernel: talk\ndisks: [{volume: " + all[0] + "}]"})
		require.ErrorContains(t, err, "belongs to the replica db")
		_, err = standby.c.VMs().Define(ctx, v1.NewDefinition{Text: "name: db\nmemory: 8M\nkernel: talk\n"})
		require.ErrorContains(t, err, "there is a replica db")
		_, err = standby.c.VMs().Act(ctx, "db", client.Any, v1.ActionStart)
		require.Error(t, err)
		_, err = standby.c.Secrets().Delete(ctx, "far")
		require.ErrorContains(t, err, "replica db")

		_, err = standby.c.Replicas().Remove(ctx, "db")
		require.NoError(t, err)
		require.Empty(t, standby.volumes())
		require.Empty(t, standby.list())
		require.Empty(t, source.snapshots())
	})
}

func TestFailoverAndBack(t *testing.T) {
	eachSize(t, func(t *testing.T, a, b *side) {
		b.add()
		_, err := b.promote(v1.PromoteReplica{})
		require.ErrorContains(t, err, "the VM is running at the source")
		_, err = b.promote(v1.PromoteReplica{Unplanned: true})
		require.ErrorContains(t, err, "the VM is running at the source")
		_, err = a.reverse(false)
		require.ErrorContains(t, err, "is on")

		// Unplanned: a goes on for a while, unseen.
		want, identity := a.state("db"), a.identity()
		b.link.down.Store(true)
		a.write(0, 0, 3*page)
		diverged := a.state("db")
		notes := b.must(b.promote(v1.PromoteReplica{Unplanned: true}))
		require.Contains(t, notes, "cannot be asked whether the VM is running")
		require.Empty(t, b.list())
		require.Equal(t, identity, b.identity())
		b.act(v1.ActionStart)
		require.True(t, want.equal(b.state("db")))
		b.write(0, 100*page, page)
		b.link.down.Store(false)

		a.act(v1.ActionStop)
		notes = a.must(a.reverse(false))
		require.NotContains(t, notes, "disk 1")
		_, kept, _ := strings.Cut(notes, "the snapshot ")
		require.Equal(t, diverged.disks[0], a.download(strings.Fields(kept)[0]))
		require.True(t, want.equal(a.replicated()), "before its first sync, it has the promoted instant")
		require.Empty(t, a.requireCurrent())
		require.LessOrEqual(t, a.link.received.Load(), int64(200<<10), "the way back is incremental")

		// Planned, and once more in the first direction.
		b.write(1, 0, page)
		want = b.state("db")
		b.act(v1.ActionStop)
		a.must(a.promote(v1.PromoteReplica{}))
		a.act(v1.ActionStart)
		require.True(t, want.equal(a.state("db")))
		require.Equal(t, identity, a.identity())
		notes = b.must(b.reverse(false))
		require.Empty(t, notes)
		a.write(0, 0, page)
		require.Empty(t, b.requireCurrent())
		require.Zero(t, b.list()[0].FullCopies)
		require.Len(t, a.snapshots(), 1)
	})
}

// identity is the UUID and the MAC address of the VM db.
func (s *side) identity() string {
	x, err := s.c.Exports().Open(s.t.Context(), "db", v1.NewExport{})
	require.NoError(s.t, err)
	require.NoError(s.t, s.c.Exports().Close(s.t.Context(), "db", x.ID))
	return x.Definition.UUID + " " + x.Definition.NICs[0].MAC
}

func (s *side) download(volume string) []byte {
	s.t.Helper()
	p, name, err := s.nodes[0].Node.Pools.Volume(volume)
	require.NoError(s.t, err)
	d, err := p.Volume(name)
	require.NoError(s.t, err)
	defer d.Close()
	data := make([]byte, d.Info().Size)
	require.NoError(s.t, block.ReadAt(d, data, 0))
	return data
}

func TestReverseNeedsACommonSnapshot(t *testing.T) {
	twoSides(t, false, func(t *testing.T, a, b *side) {
		b.add()
		a.act(v1.ActionStop)
		b.must(b.promote(v1.PromoteReplica{}))
		require.NoError(t, b.c.Snapshots().Delete(t.Context(), "db", b.snapshots()[0].Name))
		b.act(v1.ActionStart)
		_, err := a.reverse(false)
		require.ErrorContains(t, err, "common snapshot is gone")
		notes := a.must(a.reverse(true))
		require.Contains(t, notes, "main/db-0 stays as it is")
		a.requireCurrent()
	})
}

func TestScheduleAgeAndRate(t *testing.T) {
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		standby.set(func(s *v1.ReplicaSettings) { s.Every, s.Rate = 300, 64<<10 })
		time.Sleep(15 * time.Second)
		require.Nil(t, standby.list()[0].Age, "832 KiB take 13 s, after a tick")
		time.Sleep(10 * time.Second)
		require.NotNil(t, standby.list()[0].Age)
		source.write(0, 0, page)
		time.Sleep(5 * time.Minute)
		require.True(t, source.state("db").equal(standby.replicated()))

		problems := func() string {
			n, err := standby.c.Node().Get(t.Context())
			require.NoError(t, err)
			return strings.Join(n.Health.Problems, "\n")
		}
		standby.link.down.Store(true)
		time.Sleep(12 * time.Minute)
		require.NotContains(t, problems(), "replica")
		time.Sleep(4 * time.Minute)
		require.Regexp(t, "the replica db is too old: .*the link is cut", problems())
		require.Equal(t, []string{"critical replica db"}, standby.problems())
		require.Regexp(t, `ringo_replica_age_seconds\{replica="db"\} 9\d\d`, standby.metrics())
		standby.link.down.Store(false)
		time.Sleep(70 * time.Second)
		require.NotContains(t, problems(), "replica")
	})
}

func (s *side) metrics() string {
	_, token := s.byToken(v1.NewToken{Role: v1.RoleMonitor})
	_, text := s.ask(token, http.MethodGet, "/metrics")
	return text
}

// ask sends a request without a body by a token.
func (s *side) ask(token, method, path string) (status int, text string) {
	k, err := s.Keys.Node("a")
	require.NoError(s.t, err)
	transport := &http.Transport{DialContext: s.Network.Dial, DisableKeepAlives: true, TLSClientConfig: tlsFor(k)}
	q, err := http.NewRequest(method, "https://"+s.nodes[0].Address+path, nil)
	require.NoError(s.t, err)
	q.Header.Set("Authorization", "Bearer "+token)
	a, err := transport.RoundTrip(q)
	require.NoError(s.t, err)
	defer a.Body.Close()
	body, err := io.ReadAll(a.Body)
	require.NoError(s.t, err)
	return a.StatusCode, string(body)
}

func TestFailuresOfNodes(t *testing.T) {
	tier.Long(t)
	twoSides(t, true, func(t *testing.T, source, standby *side) {
		standby.add()
		to := source.nodes[1]
		if source.nodeOf("db") == to {
			to = source.nodes[2]
		}
		source.write(0, 0, page)
		source.must(source.finish(source.c.VMs().Migrate(t.Context(), "db", client.Any, v1.Move{To: to.Name})))
		time.Sleep(3 * time.Second)
		source.write(0, 40*page, page)
		require.Empty(t, standby.requireCurrent(), "after a migration")
		require.LessOrEqual(t, standby.list()[0].Received, uint64(128<<10))

		// Both sides lose the node that is at work, in the middle of a sync.
		standby.set(slowly)
		for _, lost := range []*side{source, standby} {
			before := source.state("db")
			source.write(0, 0, 768<<10)
			_, err := standby.c.Replicas().Sync(t.Context(), "db")
			require.NoError(t, err)
			time.Sleep(5 * time.Second)
			if lost == source {
				source.lose(to)
			} else {
				standby.lose(standby.nodes[0])
			}
			time.Sleep(5 * time.Minute)
			got := standby.replicated()
			require.True(t, got.equal(before) || got.equal(source.state("db")))
			require.Empty(t, standby.requireCurrent())
		}
		require.Equal(t, "b", standby.list()[0].Node)
		want := source.state("db")
		standby.link.down.Store(true)
		standby.must(standby.promote(v1.PromoteReplica{Unplanned: true}))
		standby.act(v1.ActionStart)
		require.True(t, want.equal(standby.state("db")))
	})
}

func TestQEMUFindsTheCopyEqual(t *testing.T) {
	tier.Long(t)
	qemu, err := exec.LookPath("qemu-img")
	if err != nil {
		tier.Missing(t, "qemu-img is not installed: scripts/install.sh qemu")
	}
	dir := t.TempDir()
	twoSides(t, false, func(t *testing.T, source, standby *side) {
		standby.add()
		source.write(0, 9*page, 2*page)
		source.act(v1.ActionStop)
		standby.must(standby.promote(v1.PromoteReplica{}))
		for i, s := range []*side{source, standby} {
			v, err := s.c.VMs().Get(t.Context(), "db")
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(filepath.Join(dir, fmt.Sprint(i)), s.download(v.Definition.Disks[0].Volume), 0o600))
		}
	})
	out, err := exec.Command(qemu, "compare", "-f", "raw", "-F", "raw", filepath.Join(dir, "0"), filepath.Join(dir, "1")).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.NotContains(t, string(out), "size mismatch")
}

func TestShrunkDiskIsSyncedIncrementally(t *testing.T) {
	twoSidesOf(t, newSideOnLocalPool, func(t *testing.T, source, standby *side) {
		standby.add()
		before := source.state("db")
		source.act(v1.ActionStop)
		require.NoError(t, source.c.Volumes().Resize(t.Context(), "tank/db-0", client.Any, 512<<10))
		source.act(v1.ActionStart)
		source.write(0, 0, page)
		require.NotContains(t, standby.requireCurrent(), "in full")
		require.True(t, before.equal(standby.replicatedAt(1)))

		source.act(v1.ActionStop)
		require.NoError(t, source.c.Volumes().Resize(t.Context(), "tank/db-0", client.Any, 1<<20))
		source.act(v1.ActionStart)
		standby.requireCurrent() // what was cut off does not return
	})
}
