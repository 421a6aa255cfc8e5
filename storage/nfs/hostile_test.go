package nfs

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/disktest"
	"ringo/storage/nfs/memserver"
	"ringo/storage/share"
)

func TestServerThatHangs(t *testing.T) {
	inVersions(t, options{}, func(t *testing.T, s *memserver.Server) {
		f := open(t, configOf(s, "/volume1/data"))
		require.NoError(t, f.MakeDir(t.Context(), "a"))
		s.Set(func(o *options) { o.Hang = true })
		began := time.Now()
		_, err := f.Stat(t.Context(), "a")
		require.ErrorIs(t, err, share.ErrUnreachable)
		require.Equal(t, share.DefaultTimeout, time.Since(began))

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err = f.Stat(ctx, "a")
		require.ErrorIs(t, err, context.DeadlineExceeded)
		s.Set(func(o *options) { o.Hang = false })
		_, err = f.Stat(t.Context(), "a")
		require.NoError(t, err)
	})
}

func TestListingWithoutEnd(t *testing.T) {
	inVersions(t, options{Endless: true}, func(t *testing.T, s *memserver.Server) {
		f := open(t, configOf(s, "/volume1/data"))
		all, err := f.ReadDir(t.Context(), ".", 5000)
		require.ErrorIs(t, err, share.ErrTooMany)
		require.Len(t, all, 5000)

		var first []byte // it ignores the cookie
		s.Set(func(o *options) {
			o.Tamper = func(reply []byte) []byte {
				if len(reply) < 4096 {
					return reply
				}
				if first == nil {
					first = reply
				}
				head := map[bool]int{true: 4, false: 80}[o.No41] // up to the results of SEQUENCE
				return append(reply[:head:head], first[head:]...)
			}
		})
		_, err = f.ReadDir(t.Context(), ".", 5000)
		require.ErrorContains(t, err, "does not end")
	})
}

// FuzzReplies damages the replies from one on. Each operation must end in time, and without a panic.
func FuzzReplies(f *testing.F) {
	for n := range uint8(40) {
		f.Add(n%2 == 0, n, uint8(n%3), disktest.Word(uint64(n%16)*8+16, 0xffffffff7fffffff>>(n%5*15)))
	}
	f.Fuzz(func(t *testing.T, no41 bool, from, cut uint8, patch []byte) {
		synctest.Test(t, func(t *testing.T) {
			replies := 0
			s := serve(t, options{No41: no41, Tamper: func(reply []byte) []byte {
				replies++
				if replies <= int(from) {
					return reply
				}
				return disktest.Patch(reply, patch)[:len(reply)-min(len(reply), 4*int(cut))]
			}})
			s.Put("/volume1/data/iso", make([]byte, 10000))
			c, ctx := configOf(s, "/volume1/data"), t.Context()
			c.Timeout = 10 * time.Second
			fs, began := open(t, c), time.Now()
			_, _ = fs.ReadDir(ctx, ".", 100)
			if file, err := fs.Open(ctx, "iso"); err == nil {
				_, _ = file.ReadAt(ctx, make([]byte, 20000), 0)
			}
			_ = fs.WriteFile(ctx, "a", make([]byte, 300<<10))
			_ = fs.Rename(ctx, "a", "b", true)
			_, _, _ = fs.Space(ctx)
			_, _ = Exports(ctx, c)
			require.Less(t, time.Since(began), 20*c.Timeout)
		})
	})
}
