package clusterpool_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
)

// define tells some nodes, or else all, the definitions of the VMs by their volumes.
func (b *bed) define(index uint64, texts map[string]string, nodes ...string) {
	all := map[string]clusterpool.Definition{}
	for volume, text := range texts {
		all["p/"+volume] = clusterpool.Definition{Text: text, Identity: "id"}
	}
	for name, n := range b.nodes {
		if nodes == nil || name == nodes[0] {
			n.SetDefinitions(index, all)
		}
	}
}

// adoptAgain loses the cluster, and returns the next one with what it has found.
func (b *bed) adoptAgain(id uint64) (*bed, *clusterpool.Adoption) {
	b.Close()
	next := newBed(b.T, pooltest.Config{ID: id, Open: b.luns.Open}, "n")
	next.luns = b.luns
	require.NoError(b, next.nodes["n"].AdoptLUN(b.Context(), "p", clusterpool.NewLUN{Name: "x/1"}))
	a, err := next.nodes["n"].Adopt(b.Context(), "p", false)
	require.NoError(b, err)
	return next, a
}

func TestHeadersFollowDefinitionsAndTrash(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{"x/1"}, func(b *bed) {
		b.define(1, map[string]string{"open": "one", "idle": "two", "left": "three"})
		b.create("a", "open")
		for _, name := range []string{"idle", "left", "trashed", "back"} {
			require.NoError(b, b.pool("a").Create(name, volumeSize))
		}
		require.NoError(b, b.pool("a").MoveToTrash("back"))
		time.Sleep(10 * time.Second)
		require.NoError(b, b.pool("b").Restore(b.pool("b").Trash()[0].ID, "renamed"))
		require.NoError(b, b.pool("b").MoveToTrash("trashed"))
		b.define(2, map[string]string{"open": "one, edited", "idle": "two, edited"})
		time.Sleep(10 * time.Second)
		clock := b.state().Clock
		time.Sleep(time.Minute)
		require.Equal(b, clock, b.state().Clock, "changes of the catalog when all is stamped")

		b, found := b.adoptAgain(0xc4)
		require.ElementsMatch(b, []string{"one, edited", "two, edited"}, found.Definitions)
		require.Equal(b, "id", found.Identities["one, edited"])
		require.NotNil(b, b.volume("renamed"))
		require.Nil(b, b.volume("trashed"))
		require.Len(b, b.pool("n").Trash(), 1)

		// A definition that the adoption could not use stays for the next one.
		b.define(1, map[string]string{"open": "one, edited"})
		time.Sleep(10 * time.Second)
		b.define(2, nil)
		time.Sleep(10 * time.Second)
		_, found = b.adoptAgain(0xc5)
		require.Equal(b, []string{"two, edited"}, found.Definitions)
	})
}

func TestNewestDefinitionComesFirst(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{"x/1"}, func(b *bed) {
		b.define(1, map[string]string{"v": "old", "w": "old"})
		require.NoError(b, b.pool("a").Create("w", volumeSize))
		d := b.create("a", "v")
		b.define(2, map[string]string{"v": "new", "w": "old"}, "a")
		require.NoError(b, d.Stamp())
		b.failOver("b") // which is behind, and must not bring the old one back
		b.open("c", "w")
		_, found := b.adoptAgain(0xc4)
		require.Equal(b, []string{"new", "old"}, found.Definitions)
	})
}

// revokeReaders does what the leader does for a node whose lease has expired.
func (b *bed) revokeReaders(node string) {
	for _, end := range b.state().RevocableReaders(node) {
		require.NoError(b, b.nodes[node].View.Propose(b.Context(), &catalog.Change{Share: &end}))
	}
}

func TestOnlyReadersOfTasksAreRevoked(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{"x/1"}, func(b *bed) {
		require.NoError(b, b.pool("a").Create("v", volumeSize))
		require.NoError(b, b.pool("a").Seal("v"))
		task, err := b.pool("a").Volume("v")
		require.NoError(b, err)
		b.revokeReaders("a")
		require.Empty(b, b.volume("v").Readers)
		vm, err := b.pool("a").OpenReadOnly("v")
		require.NoError(b, err)
		require.ErrorContains(b, task.Close(), "cut off", "although the node is a reader again")
		b.expect(vm, 0, 0)
		require.NoError(b, vm.Close())

		task, err = b.pool("a").Volume("v")
		require.NoError(b, err)
		vm, err = b.pool("a").OpenReadOnly("v")
		require.NoError(b, err)
		require.Empty(b, b.state().RevocableReaders("a"), "a VM reads too")
		require.NoError(b, task.Close())
		require.NoError(b, vm.Close())

		task, err = b.pool("a").Volume("v")
		require.NoError(b, err)
		b.isolate("a", true)
		require.ErrorIs(b, task.Close(), clusterpool.ErrUnavailable, "it cannot know")
	})
}
