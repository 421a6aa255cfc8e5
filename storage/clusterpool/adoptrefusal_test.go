package clusterpool_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
)

// afterRegister calls f after each Register.
type afterRegister struct {
	block.Registry
	f func()
}

func (r *afterRegister) Register(ctx context.Context, key uint64) error {
	defer r.f()
	return r.Registry.Register(ctx, key)
}

// When another connection of the adopting node loses its key, LIO refuses that node's sessions.
func TestAdoptionRepeatsHeaderWriteThatLIORefuses(t *testing.T) {
	overISCSI(t, lan, []string{x}, asLIOWithGroups, func(b *sanBed) {
		ctx, lun := b.Context(), &catalog.LUN{Name: x}
		d := b.create("a", "v")
		b.put(d, 0, 1)
		require.NoError(b, d.Close())
		for _, n := range b.nodes {
			n.Close() // its host stays on the target's network
		}

		// The holder is never refused, so it must not be on the host that adopts.
		holder, free, err := b.connect(ctx, "a", lun, 0)
		require.NoError(b, err)
		defer free()
		f, err := holder.Fences(ctx)
		require.NoError(b, err)
		require.NoError(b, holder.Register(ctx, 98))
		require.NoError(b, holder.Evict(ctx, f.Keys...))

		var once sync.Once
		loseKey := func() {
			once.Do(func() {
				second, free, err := b.connect(ctx, "c", lun, 1)
				require.NoError(b, err)
				defer free()
				time.Sleep(time.Minute) // all paths come up
				require.NoError(b, second.Register(ctx, 99))
				require.NoError(b, holder.Evict(ctx, 99))
			})
		}
		open := func(ctx context.Context, _ string, l *catalog.LUN, instance int) (block.Registry, func() error, error) {
			r, free, err := b.connect(ctx, "c", l, instance)
			if err != nil || instance != 0 {
				return r, free, err
			}
			return &afterRegister{r, loseKey}, free, nil
		}
		next := newBed(b.T, pooltest.Config{ID: 0xc4, Open: open}, "n")
		require.NoError(b, next.nodes["n"].AdoptLUN(ctx, "p", clusterpool.NewLUN{Name: x}))
		_, err = next.nodes["n"].Adopt(ctx, "p", false)
		require.NoError(b, err)
		next.expect(next.open("n", "v"), 0, 1)
	})
}
