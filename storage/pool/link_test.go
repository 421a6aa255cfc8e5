package pool

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/ram"
)

func requireVolume(t *testing.T, p *Pool, name string, want []byte) {
	t.Helper()
	d, got := use(t, p, name), make([]byte, len(want))
	require.NoError(t, block.ReadAt(d, got, 0))
	require.NoError(t, d.Close())
	require.Equal(t, want, got, name)
}

func writeVolume(t *testing.T, p *Pool, name string, data []byte) {
	t.Helper()
	d := use(t, p, name)
	require.NoError(t, block.WriteAt(d, data, 0))
	require.NoError(t, block.Sync(d))
	require.NoError(t, d.Close())
}

func TestLink(t *testing.T) {
	p := create(t, ram.NewBytes(fill(0xee, small), false))
	all, _ := p.Space()
	require.NoError(t, p.Create("base", 64<<10))
	writeVolume(t, p, "base", fill(1, 32<<10))
	require.NoError(t, p.Link("base", "a"))
	require.NoError(t, p.Link("base", "b"))
	require.ErrorIs(t, p.Link("base", "b"), ErrExists)
	require.ErrorIs(t, p.Link("none", "c"), ErrAbsent)
	_, free := p.Space()
	require.Equal(t, all-32<<10, free, "they take nothing")

	writeVolume(t, p, "a", fill(2, 4096))
	p.check(t)
	p = reopened(t, p)
	writeVolume(t, p, "base", fill(3, 32<<10))
	require.NoError(t, p.Delete("base"))
	p.check(t)
	p = reopened(t, p)
	requireVolume(t, p, "a", append(fill(2, 4096), fill(1, 28<<10)...))
	requireVolume(t, p, "b", fill(1, 32<<10))
	require.NoError(t, p.Delete("a"))
	require.NoError(t, p.Delete("b"))
	_, free = p.Space()
	require.Equal(t, all, free)
}

func TestRenameWithSnapshots(t *testing.T) {
	p := create(t, ram.NewBytes(fill(0xee, small), false))
	require.NoError(t, p.Create("a", 64<<10))
	require.NoError(t, p.Create("ab", 64<<10))
	writeVolume(t, p, "a", fill(1, 4096))
	require.NoError(t, p.Snapshot(Pair{"a", "a@1"}, Pair{"ab", "ab@1"}, Pair{"ab", "taken@1"}))
	writeVolume(t, p, "a", fill(2, 4096))
	require.ErrorIs(t, p.RenameWithSnapshots("a", "taken"), ErrExists)
	d := use(t, p, "a")
	require.ErrorIs(t, p.RenameWithSnapshots("a", "c"), ErrInUse)
	require.NoError(t, d.Close())
	require.NoError(t, p.RenameWithSnapshots("a", "c"))

	p = reopened(t, p)
	var names []string
	for _, v := range p.Volumes() {
		names = append(names, v.Name)
	}
	require.Equal(t, []string{"ab", "ab@1", "c", "c@1", "taken@1"}, names)
	requireVolume(t, p, "c", fill(2, 4096))
	requireVolume(t, p, "c@1", fill(1, 4096))
}
