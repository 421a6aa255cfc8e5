package nfs

import (
	"bytes"
	"context"
	"io/fs"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/internal/reservedport"
	"ringo/storage/nfs/memserver"
	"ringo/storage/share"
	"ringo/storage/share/sharetest"
)

type options = memserver.Options

// serve starts a server, by default with the export /volume1/data.
func serve(t *testing.T, o options) *memserver.Server {
	if o.Exports == nil {
		o.Exports = []memserver.Export{{Path: "/volume1/data"}}
	}
	s := memserver.New(o)
	t.Cleanup(s.Close)
	return s
}

func configOf(s *memserver.Server, path string) share.Config {
	return share.Config{Scheme: share.NFS, Host: "nas", Path: path, Dial: s.Dial}
}

func open(t *testing.T, c share.Config) share.FS {
	f, err := Open(c)
	require.NoError(t, err)
	t.Cleanup(f.Close)
	return f
}

// inVersions runs a test with a fake clock, on a server with version 4 and on one with version 3.
func inVersions(t *testing.T, o options, test func(*testing.T, *memserver.Server)) {
	for name, no41 := range map[string]bool{"4": false, "3": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o.No41 = no41
				test(t, serve(t, o))
			})
		})
	}
}

func TestConformance(t *testing.T) {
	for name, o := range map[string]options{
		"like Linux": {},
		"limited":    {No42: true, NoLinks: true, NoReadDirPlus: true, Transfer: 32 << 10, TargetSlots: 2},
		"awkward":    {Short: true, Fragment: 1001, Delay: 5},
	} {
		t.Run(name, func(t *testing.T) {
			inVersions(t, o, func(t *testing.T, s *memserver.Server) {
				f := open(t, configOf(s, "/volume1/data/ringo/backups"))
				sharetest.Run(t, f)
				f.Close()
				require.Zero(t, s.Clients(), "a client that stays prolongs the server's grace period")
				_, err := f.Stat(t.Context(), ".")
				require.ErrorIs(t, err, fs.ErrClosed)
			})
		})
	}
}

func TestReservedPort(t *testing.T) {
	inVersions(t, options{}, func(t *testing.T, s *memserver.Server) {
		c := configOf(s, "/volume1/data")
		c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			require.True(t, reservedport.Requested(ctx), address)
			return s.Dial(ctx, network, address)
		}
		_, err := open(t, c).Stat(t.Context(), ".")
		require.NoError(t, err)
	})
}

func TestRefusalsNameTheSetting(t *testing.T) {
	exports := []memserver.Export{
		{Path: "/volume1/data"}, {Path: "/volume1/theirs", Others: true}, {Path: "/volume1/isos", ReadOnly: true},
		{Path: "/volume1/squashed", Squash: true}, {Path: "/secure", Kerberos: true},
	}
	inVersions(t, options{Exports: exports}, func(t *testing.T, s *memserver.Server) {
		for path, want := range map[string]string{
			"/volume1/theirs/a": `exports "/volume1/theirs" to "192.0.2.0/24", and refuses 127.0.0.1; add that address`,
			"/data":             `/data is not in its export list, which has "/volume1/data"`,
			"/secure":           "allow the security flavor sys",
		} {
			_, err := open(t, configOf(s, path)).Stat(t.Context(), ".")
			require.ErrorIs(t, err, share.ErrRefused)
			require.NotErrorIs(t, err, fs.ErrNotExist, "it would look like an empty repository")
			require.ErrorContains(t, err, want)
		}
		for path, want := range map[string]string{"/volume1/isos": "read-only", "/volume1/squashed": "no_root_squash"} {
			err := open(t, configOf(s, path)).WriteFile(t.Context(), "a", nil)
			require.ErrorIs(t, err, fs.ErrPermission)
			require.ErrorContains(t, err, want)
			_, err = open(t, configOf(s, path+"/missing")).Stat(t.Context(), ".")
			require.ErrorIs(t, err, fs.ErrNotExist)
		}
	})
}

func TestServerWithoutUsableVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serve(t, options{No3: true, No41: true})
		_, err := open(t, configOf(s, "/volume1/data")).Stat(t.Context(), ".")
		require.ErrorContains(t, err, "neither NFS 4.1 nor NFS 3")
		s.Stop()
		began := time.Now()
		_, err = open(t, configOf(s, "/volume1/data")).Stat(t.Context(), ".")
		require.ErrorIs(t, err, share.ErrUnreachable)
		require.Zero(t, time.Since(began), "a wrong address is not waited for")
	})
}

func TestExports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := serve(t, options{Exports: []memserver.Export{{Path: "/v/data"}, {Path: "/v/theirs", Others: true}, {Path: "/isos", ReadOnly: true}}})
		s.Put("/isos/a.iso", nil)
		s.Put("/v/data/folder/file", nil)
		all, err := Exports(t.Context(), configOf(s, "/"))
		require.NoError(t, err)
		require.Equal(t, []share.Export{{Path: "/isos", Comment: "*"}, {Path: "/v/data", Comment: "*"}, {Path: "/v/theirs", Comment: "192.0.2.0/24"}}, all)

		s.Set(func(o *options) { o.NoMount, o.No3 = true, true })
		all, err = Exports(t.Context(), configOf(s, "/"))
		require.NoError(t, err)
		require.Equal(t, []share.Export{{Path: "/isos"}, {Path: "/v/data"}}, all)
		_, err = open(t, configOf(s, "/v/theirs")).Stat(t.Context(), ".")
		require.ErrorContains(t, err, "add that address to the export's clients")
	})
}

func TestRestartIsADelay(t *testing.T) {
	data := bytes.Repeat([]byte("restart"), 1<<20)
	inVersions(t, options{Grace: 90 * time.Second, VolatileHandle: true}, func(t *testing.T, s *memserver.Server) {
		s.Put("/volume1/data/a.iso", data)
		f := open(t, configOf(s, "/volume1/data"))
		file, err := f.Open(t.Context(), "a.iso")
		require.NoError(t, err)
		s.Set(func(o *options) { o.Withdrawn = true }) // as exportfs -au does
		time.AfterFunc(5*time.Second, func() {
			s.Stop()
			s.Set(func(o *options) { o.Withdrawn = false })
		})
		time.AfterFunc(20*time.Second, s.Start)
		got := make([]byte, len(data))
		_, err = file.ReadAt(t.Context(), got, 0)
		require.NoError(t, err)
		require.True(t, bytes.Equal(data, got))
		require.NoError(t, f.WriteFile(t.Context(), "b", data[:10]))

		s.Put("/volume1/data/a.iso", data)
		_, err = file.ReadAt(t.Context(), got, 0)
		require.ErrorContains(t, err, "was replaced on the server")

		s.Set(func(o *options) { o.Withdrawn = true })
		for _, want := range []time.Duration{share.WithdrawalTime, 0} {
			began := time.Now()
			_, err = f.Stat(t.Context(), "b")
			require.ErrorIs(t, err, share.ErrRefused)
			require.InDelta(t, want, time.Since(began), float64(share.LastPause))
		}
	})
}

func TestRestartDuringAWrite(t *testing.T) {
	data := bytes.Repeat([]byte("unstable"), 1<<20)
	inVersions(t, options{WriteTime: time.Second}, func(t *testing.T, s *memserver.Server) {
		f := open(t, configOf(s, "/volume1/data"))
		time.AfterFunc(2500*time.Millisecond, func() {
			s.Stop()
			s.Start()
		})
		require.NoError(t, f.WriteFile(t.Context(), "a", data))
		s.Stop()
		s.Start()
		require.True(t, bytes.Equal(data, sharetest.Content(t, f, "a")))
	})
}

func TestFullShare(t *testing.T) {
	inVersions(t, options{Capacity: 1 << 20}, func(t *testing.T, s *memserver.Server) {
		require.ErrorIs(t, open(t, configOf(s, "/volume1/data")).WriteFile(t.Context(), "a", make([]byte, 2<<20)), share.ErrNoSpace)
	})
}
