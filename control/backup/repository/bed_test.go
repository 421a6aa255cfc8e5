package repository

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/control/backup"
	"ringo/control/backup/backuptest"
	"ringo/control/backup/target"
	"ringo/control/backup/target/targettest"
)

const (
	block        = backuptest.Block
	regionBlocks = regionSize / block
	pageBlocks   = pageSpan / block
)

var testKey, _ = NewKey()

// bed is the VM web, and a repository in memory.
type bed struct {
	*testing.T
	vm    *backuptest.VM
	store *targettest.Memory
	repo  *Repository
	notes string
}

func newBed(t *testing.T, size uint64) *bed {
	return bedOn(t, backuptest.NewVM("web", size), targettest.NewMemory())
}

func bedOn(t *testing.T, vm *backuptest.VM, store *targettest.Memory) *bed {
	return &bed{T: t, vm: vm, store: store, repo: open(t, store)}
}

func open(t testing.TB, store target.Store) *Repository {
	r, err := OpenOrCreate(t.Context(), store, testKey)
	require.NoError(t, err)
	return r
}

// through returns the repository as another client of the bucket has it.
func (b *bed) through(store target.Store) *Repository {
	r := *b.repo
	r.store = store
	return &r
}

// clone copies the VM and the bucket.
func (b *bed) clone() *bed {
	store := b.store.Clone()
	return &bed{T: b.T, vm: b.vm.Clone(), store: store, repo: b.through(store)}
}

func (b *bed) engine() backup.Engine {
	e := b.vm.Engine(b.repo)
	e.Note = func(format string, args ...any) { b.notes += fmt.Sprintf(format+"\n", args...) }
	return e
}

func (b *bed) run() *backup.Backup {
	b.Helper()
	b.notes = ""
	made, err := b.engine().Run(b.Context())
	require.NoError(b, err)
	return made
}

func (b *bed) prune(o PruneOptions) Pruned {
	b.Helper()
	result, err := b.repo.Prune(b.Context(), "web", o)
	require.NoError(b, err)
	return result
}

func keepLast(n int) PruneOptions { return PruneOptions{Keep: backup.Retention{Last: n}} }

func (b *bed) compare(x *backup.Backup) error {
	return b.vm.Instant(x).Compare(b.repo.Reader(b.Context(), x, &x.VM.Disks[0]))
}

// restoreAll compares each backup with the disk of its instant, and returns their IDs.
func (b *bed) restoreAll() (ids []string) {
	b.Helper()
	all, bad, err := b.repo.List(b.Context(), "web")
	require.NoError(b, err)
	require.Empty(b, bad)
	for _, x := range all {
		require.NoError(b, b.repo.Check(b.Context(), x))
		require.NoError(b, b.compare(x), x.ID)
		ids = append(ids, x.ID)
	}
	return ids
}

// packsOf returns the objects that hold a backup's pages, and the objects that hold its data.
func (b *bed) packsOf(x *backup.Backup) (pages, data []string) {
	n, _ := b.repo.namespace("web")
	for _, entry := range x.VM.Disks[0].Index {
		if entry != (backup.Sum{}) {
			uses, err := n.readUses(b.Context(), decodePageRef(entry))
			require.NoError(b, err)
			pages = append(pages, n.object(decodePageRef(entry).pack))
			for _, u := range uses {
				data = append(data, n.object(u.pack))
			}
		}
	}
	return pages, data
}

// requireTidy checks that the bucket has just the label, and what one backup needs.
func (b *bed) requireTidy(x *backup.Backup) {
	b.Helper()
	pages, data := b.packsOf(x)
	require.ElementsMatch(b, append(pages, data...), b.store.Names(packsDir))
	require.Len(b, b.store.Names(backupsDir), 2)
}
