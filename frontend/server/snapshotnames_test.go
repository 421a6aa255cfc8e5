package server_test

import (
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/internal/release"
)

// snapshotsOf describes each snapshot as NAME<PARENT, with a star at the current one.
func snapshotsOf(t *testing.T, c *client.Client, vm string) (described []string) {
	all, err := c.Snapshots().List(t.Context(), vm)
	require.NoError(t, err)
	for _, s := range all {
		text := s.Name + "<" + s.StemsFrom
		if s.Parent {
			text += "*"
		}
		described = append(described, text)
	}
	return described
}

func TestARenamedSnapshotGoesByItsNewNameAlone(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx, done, snapshots := t.Context(), completes(t, r.b), r.b.Snapshots()
		r.defineOn("tank", "web")
		take := func(name, memory string) {
			_, err := r.b.VMs().Patch(ctx, "web", client.Any, v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditSet, Key: "memory", Value: memory}}})
			require.NoError(t, err)
			done(snapshots.Take(ctx, "web", v1.NewSnapshot{Name: name, Notes: "as taken"}))
			time.Sleep(time.Second)
		}
		rename := func(from, to string) error {
			_, err := snapshots.Change(ctx, "web", from, v1.SnapshotChange{Name: to})
			return err
		}
		memoryOf := func(vm string) uint64 {
			v, err := r.b.VMs().Get(ctx, vm)
			require.NoError(t, err)
			return v.Latest().Memory / mib
		}
		take("latest", "10M")
		require.NoError(t, rename("latest", "monday"))
		require.Contains(t, refused(t, http.StatusNotFound, snapshots.Delete(ctx, "web", "latest")).Found, "there are: monday")
		take("latest", "12M") // whose volumes cannot bear that name
		require.Equal(t, []string{"monday<", "latest<monday*"}, snapshotsOf(t, r.c, "web"))

		refused(t, http.StatusConflict, rename("latest", "monday"))
		refused(t, http.StatusUnprocessableEntity, rename("latest", "auto+1"))
		_, err := snapshots.Take(ctx, "web", v1.NewSnapshot{Name: "monday"})
		refused(t, http.StatusConflict, err)

		x, err := r.b.Exports().Open(ctx, "web", v1.NewExport{Snapshot: "latest"})
		require.NoError(t, err)
		require.EqualValues(t, 12*mib, x.Definition.Memory)
		require.NoError(t, r.b.Exports().Close(ctx, "web", x.ID))
		done(r.b.VMs().ProvisionFrom(ctx, "web", v1.Provision{Name: "copy", From: "web", Snapshot: "latest"}))
		require.EqualValues(t, 12, memoryOf("copy"))
		done(snapshots.Revert(ctx, "web", "monday"))
		require.EqualValues(t, 10, memoryOf("web"))
		time.Sleep(time.Second)
		take("fork", "14M")

		_, err = snapshots.Change(ctx, "web", "monday", v1.SnapshotChange{Notes: new("")})
		require.NoError(t, err)
		done(r.b.VMs().Rename(ctx, "web", client.Any, "shop"))
		require.NoError(t, r.b.VMs().Protect(ctx, "shop", client.Any, v1.Protect{}))
		time.Sleep(5 * time.Second)
		require.Equal(t, []string{"monday<", "latest<monday", "fork<monday*"}, snapshotsOf(t, r.c, "shop"))
		all, err := r.c.Snapshots().List(ctx, "shop")
		require.NoError(t, err)
		require.Equal(t, []string{"latest", "", "latest.2", "as taken"}, []string{all[0].StoredAs, all[0].Notes, all[1].StoredAs, all[1].Notes})

		require.NoError(t, snapshots.Delete(ctx, "shop", "latest"))
		require.Equal(t, []string{"monday<", "fork<monday*"}, snapshotsOf(t, r.b, "shop"))
	}, "east/1")
}

func TestWhoMayRenameASnapshot(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s, ctx := install(t).Add("a"), t.Context()
		ann := s.As("ann")
		completes(t, ann)(ann.Snapshots().Take(ctx, "other", v1.NewSnapshot{Name: "one"}))
		_, err := s.As("oli").Snapshots().Change(ctx, "other", "one", v1.SnapshotChange{Name: "two"})
		refused(t, http.StatusForbidden, err)
	})
}

// Release 0.4 would show the stored name.
func TestNoSnapshotIsRenamedBeforeTheUpgradeIsFinal(t *testing.T) {
	onBackupLab(t, release.Level04, []string{"a"}, func(t *testing.T, l *backupLab) {
		_, err := l.admin.Snapshots().Change(t.Context(), "other", "one", v1.SnapshotChange{Name: "two"})
		require.ErrorContains(t, err, "a change of a snapshot")
	})
}

// renameSnapshot renames a snapshot of the VM web.
func (r *rack) renameSnapshot(from, to string) error {
	_, err := r.b.Snapshots().Change(r.t.Context(), "web", from, v1.SnapshotChange{Name: to})
	return err
}

// Whoever follows an advice with the stored name deletes the snapshot that has this name now.
func TestErrorsCallASnapshotByItsPresentName(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx, done := t.Context(), completes(t, r.b)
		r.defineOn("tank", "web")
		volume := r.definition("web").Disks[0].Volume
		done(r.b.Snapshots().Take(ctx, "web", v1.NewSnapshot{Name: "latest"}))
		require.NoError(t, r.renameSnapshot("latest", "monday"))
		time.Sleep(5 * time.Second)

		for _, c := range []*client.Client{r.b, r.c} {
			e := refused(t, http.StatusConflict, c.Do(ctx, http.MethodDelete, "/v1/volumes/"+volume+"@latest", client.Any, nil, nil))
			assert.Contains(t, e.Found, "the snapshot monday of VM web")
			assert.Contains(t, e.Do, "snapshot delete web monday")
		}
		assert.ErrorContains(t, r.convert("web", true), "VM web has: monday")
	}, "east/1")
}

// No list has it yet. A snapshot that got its name would lose that again without a word.
func TestASnapshotThatIsBeingTakenHasItsName(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx, snapshots := t.Context(), r.Nodes[0].Control.Snapshots
		r.defineOn("tank", "db")
		r.act(v1.ActionStart)
		require.NoError(t, snapshots.Take(ctx, "db", v1.NewSnapshot{Name: "first"}, func(uint64) {}))
		var renamed error
		rename := sync.OnceFunc(func() { _, renamed = snapshots.Change(ctx, "db", "first", v1.SnapshotChange{Name: "monday"}) })
		require.NoError(t, snapshots.Take(ctx, "db", v1.NewSnapshot{Name: "monday"}, func(uint64) { rename() }))
		require.ErrorContains(t, renamed, "a snapshot monday of VM db is being taken")
	}, "east/1")
}

// After an adoption the name would mean the other snapshot.
func TestNoSnapshotGetsTheNameOfAnOrphan(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx, done := t.Context(), completes(t, r.b)
		r.defineOn("tank", "web")
		done(r.b.Snapshots().Take(ctx, "web", v1.NewSnapshot{Name: "monday"}))
		require.NoError(t, r.a.VMs().Delete(ctx, "web", client.Any))
		r.upload(r.a, "tank/new")
		_, err := r.a.VMs().Define(ctx, v1.NewDefinition{Text: "{name: web, memory: 8M, kernel: talk, disks: [{volume: tank/new}]}"})
		require.NoError(t, err)
		time.Sleep(5 * time.Second)
		done(r.b.Snapshots().Take(ctx, "web", v1.NewSnapshot{Name: "latest"}))
		require.Contains(t, refused(t, http.StatusConflict, r.renameSnapshot("latest", "monday")).Found, "belongs to an earlier VM")
	}, "east/1")
}

// The other node has none of this one's records, and the stored names are swapped.
func TestSnapshotsKeepTheirNamesAndNotesInAnotherCluster(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx := install(t), t.Context()
		a, b := i.AddStateful("a"), i.AddStateful("b")
		ca, cb := a.As("ann"), b.As("ann")
		_, err := ca.VMs().Define(ctx, v1.NewDefinition{Text: "{name: desk, memory: 8M, kernel: talk}"})
		require.NoError(t, err)
		take := func() {
			completes(t, ca)(ca.Snapshots().Take(ctx, "desk", v1.NewSnapshot{Name: "latest", Notes: "as taken"}))
			time.Sleep(time.Second)
		}
		take()
		_, err = ca.Snapshots().Change(ctx, "desk", "latest", v1.SnapshotChange{Name: "monday", Notes: new("before the update")})
		require.NoError(t, err)
		take()

		completes(t, ca)(ca.VMs().Migrate(ctx, "desk", client.Any, v1.Move{To: b.Address}))
		all, err := cb.Snapshots().List(ctx, "desk")
		require.NoError(t, err)
		require.Len(t, all, 2)
		require.Equal(t, []string{"monday", "before the update"}, []string{all[0].Name, all[0].Notes})
		require.Equal(t, []string{"latest", "as taken"}, []string{all[1].Name, all[1].Notes})

		// The first node still has the record from before.
		_, err = cb.Snapshots().Change(ctx, "desk", "monday", v1.SnapshotChange{Name: "tuesday"})
		require.NoError(t, err)
		completes(t, cb)(cb.VMs().Migrate(ctx, "desk", client.Any, v1.Move{To: a.Address}))
		all, err = ca.Snapshots().List(ctx, "desk")
		require.NoError(t, err)
		require.Equal(t, "tuesday", all[0].Name)
	})
}
