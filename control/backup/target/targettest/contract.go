package targettest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/control/backup/target"
)

// contract checks one store.
type contract struct {
	*testing.T
	store target.Store
}

func (c contract) put(name, text string, o target.PutOptions) {
	c.Helper()
	require.NoError(c, c.store.Put(c.Context(), name, []byte(text), o))
}

func (c contract) get(name, version string, offset int64, length int) string {
	c.Helper()
	p := make([]byte, length)
	n, err := c.store.Get(c.Context(), name, version, offset, p)
	require.NoError(c, err)
	return string(p[:n])
}

func (c contract) list(dir string) map[string]int64 {
	c.Helper()
	all := map[string]int64{}
	require.NoError(c, c.store.List(c.Context(), dir, func(o target.Object) error {
		require.NotContains(c, all, o.Name)
		all[o.Name] = o.Size
		return nil
	}))
	return all
}

func (c contract) requireAbsent(name string) {
	c.Helper()
	_, err := c.store.Get(c.Context(), name, "", 0, make([]byte, 1))
	require.ErrorIs(c, err, target.ErrNotFound)
}

// Contract checks what a repository relies on, in an empty store. It lists a directory of many objects.
func Contract(t *testing.T, store target.Store, many int) {
	c, ctx := contract{t, store}, t.Context()
	require.Empty(t, c.list(""))
	c.requireAbsent("label")

	var winners atomic.Int32
	var racing sync.WaitGroup
	for i := range 4 {
		racing.Go(func() {
			if err := store.Put(ctx, "label", fmt.Append(nil, i), target.PutOptions{Exclusive: true}); err == nil {
				winners.Add(1)
			} else if !errors.Is(err, target.ErrExists) {
				t.Error(err)
			}
		})
	}
	racing.Wait()
	require.EqualValues(t, 1, winners.Load())

	c.put("a/b/c", "old text!!", target.PutOptions{})
	c.put("a/b/c", "0123456789", target.PutOptions{})
	for offset, want := range map[int64]string{0: "0123", 6: "6789", 8: "89", 10: "", 11: ""} {
		require.Equal(t, want, c.get("a/b/c", "", offset, 4), offset)
	}
	require.Equal(t, "0123456789", c.get("a/b/c", "", 0, 1<<20))
	large := string(bytes.Repeat([]byte("seventeen bytes.."), 1<<20))
	c.put("a/large", large, target.PutOptions{})
	require.True(t, large[7<<20+1:][:2<<20] == c.get("a/large", "", 7<<20+1, 2<<20))

	c.put("ab/c", "x", target.PutOptions{})
	c.put("a/b/c.more", "xy", target.PutOptions{})
	require.Equal(t, map[string]int64{"a/b/c": 10, "a/b/c.more": 2, "a/large": int64(len(large))}, c.list("a"))
	require.Len(t, c.list(""), 5)
	require.Empty(t, c.list("none"))
	stop := errors.New("enough")
	require.ErrorIs(t, store.List(ctx, "", func(target.Object) error { return stop }), stop)

	for range 2 {
		require.NoError(t, store.Delete(ctx, "a/b/c"))
	}
	c.requireAbsent("a/b/c")
	versions, err := store.Versions(ctx, "a/b/c")
	require.NoError(t, err)
	require.Empty(t, versions)
	require.Equal(t, map[string]int64{"a/b/c.more": 2}, c.list("a/b"))
	require.NoError(t, store.Delete(ctx, "a/b/c.more"))
	c.put("a/b/again", "x", target.PutOptions{})

	want := map[string]int64{}
	for i := range many {
		name := fmt.Sprintf("many/%d/%03x", i%3, i)
		c.put(name, "x", target.PutOptions{})
		want[name] = 1
	}
	require.Equal(t, want, c.list("many"))

	canceled, cancel := context.WithCancel(ctx)
	cancel()
	require.ErrorIs(t, store.List(canceled, "", func(target.Object) error { return nil }), context.Canceled)
	require.ErrorIs(t, store.Put(canceled, "late", []byte("x"), target.PutOptions{}), context.Canceled)
}

// LockContract checks a store with object locks. hide deletes an object without naming a version. It takes
// four seconds.
func LockContract(t *testing.T, store target.Store, hide func(name string)) {
	c, ctx := contract{t, store}, t.Context()
	hour := time.Now().Add(time.Hour).Truncate(time.Second)
	c.put("locks/kept", "genuine", target.PutOptions{LockUntil: hour})
	require.ErrorIs(t, store.Delete(ctx, "locks/kept"), target.ErrLocked)
	require.NoError(t, store.Extend(ctx, "locks/kept", hour.Add(-time.Minute)), "a longer lock stays")
	require.ErrorIs(t, store.Extend(ctx, "locks/none", hour), target.ErrNotFound)

	c.put("locks/kept", "a forgery", target.PutOptions{})
	hide("locks/kept")
	c.requireAbsent("locks/kept")
	require.Equal(t, map[string]int64{"locks/kept": 7}, c.list("locks"))
	versions, err := store.Versions(ctx, "locks/kept")
	require.NoError(t, err)
	require.Len(t, versions, 2)
	require.Equal(t, "nuine", c.get("locks/kept", versions[0], 2, 10))
	require.NoError(t, store.Extend(ctx, "locks/kept", hour.Add(time.Hour)))

	soon := time.Now().Add(4 * time.Second).Truncate(time.Second)
	c.put("locks/expiring", "x", target.PutOptions{LockUntil: soon})
	c.put("locks/extended", "x", target.PutOptions{LockUntil: soon})
	require.NoError(t, store.Extend(ctx, "locks/extended", hour))
	time.Sleep(time.Until(soon) + 100*time.Millisecond)
	require.NoError(t, store.Delete(ctx, "locks/expiring"))
	require.ErrorIs(t, store.Delete(ctx, "locks/extended"), target.ErrLocked)
	require.Equal(t, map[string]int64{"locks/kept": 7, "locks/extended": 1}, c.list("locks"))
}
