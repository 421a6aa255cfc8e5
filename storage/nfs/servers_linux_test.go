package nfs

import (
	"errors"
	"io/fs"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/share"
	"ringo/storage/share/sharetest"
	"ringo/testkit/targettest"
	"ringo/testkit/tier"
)

// startNAS boots an emulated NAS, and gives it commands.
func startNAS(t *testing.T, commands ...string) (vm *targettest.VM, at func(path string) share.Config) {
	tier.Long(t)
	vm, err := targettest.StartNAS("../../build", t.TempDir(), "128M")
	if errors.Is(err, targettest.ErrNoVM) {
		t.Skip(err)
	}
	require.NoError(t, err)
	t.Cleanup(func() {
		vm.Close()
		if t.Failed() {
			t.Log(vm.Console())
		}
	})
	for _, command := range commands {
		require.NoError(t, vm.Run(command))
	}
	return vm, func(path string) share.Config {
		return share.Config{Scheme: share.NFS, Host: "nas", Path: path, Dial: vm.Dial}
	}
}

// openIn opens a share in one version of the protocol.
func openIn(t *testing.T, c share.Config, v Versions) share.FS {
	f := open(t, c)
	f.(folder).protocol.versions = v
	return f
}

func conform(t *testing.T, c share.Config) {
	for name, v := range map[string]Versions{"3": Version3, "4": Version4} {
		t.Run(name, func(t *testing.T) {
			c := c
			c.Path += "/new/" + name
			sharetest.Run(t, openIn(t, c, v))
		})
	}
	all, err := Exports(t.Context(), c)
	require.NoError(t, err)
	require.Contains(t, all, share.Export{Path: c.Path, Comment: "*"})
	visible, err := newServer(c).browse(t.Context())
	require.NoError(t, err)
	require.Contains(t, visible, share.Export{Path: c.Path})
}

func TestGanesha(t *testing.T) {
	_, at := startNAS(t, "ganesha /srv/data")
	require.Eventually(t, func() bool { // it listens before it registers with the port mapper
		_, err := newServer(at("/")).listMounts(t.Context())
		return err == nil
	}, time.Minute, time.Second)
	conform(t, at("/srv/data"))
	_, err := open(t, at("/srv/other")).Stat(t.Context(), ".")
	require.ErrorContains(t, err, "is not in its export list")
}

func TestLinuxServer(t *testing.T) {
	vm, at := startNAS(t, "nfsd", "export /srv/data * rw,insecure,no_root_squash", "export /srv/squashed * rw,insecure",
		"export /srv/isos * ro,insecure", "export /srv/theirs 192.0.2.0/24 rw,insecure", "export /srv/secure * rw")
	conform(t, at("/srv/data"))
	for _, v := range []Versions{Version3, Version3 | Version4} {
		for path, want := range map[string]string{
			"/srv/theirs": `exports "/srv/theirs" to "192.0.2.0/24", and refuses`, "/data": "is not in its export list",
			"/srv/secure": "allow non-privileged ports", "/srv/squashed": "no_root_squash", "/srv/isos": "read-only",
		} {
			err := openIn(t, at(path), v).WriteFile(t.Context(), "a", nil)
			require.ErrorContains(t, err, want, "%s in versions %b", path, v)
			require.NotErrorIs(t, err, fs.ErrNotExist)
		}
		f := openIn(t, at("/srv/data"), v)
		require.NoError(t, f.WriteFile(t.Context(), "before", []byte("restart")))
		require.NoError(t, vm.Run("restart"))
		require.NoError(t, f.Rename(t.Context(), "before", "after", false))
		require.Equal(t, "restart", string(sharetest.Content(t, f, "after")))
		require.NoError(t, vm.Run("fill"))
		require.ErrorIs(t, f.WriteFile(t.Context(), "large", make([]byte, 4<<20)), share.ErrNoSpace)
		require.NoError(t, errors.Join(f.Remove(t.Context(), "large"), vm.Run("empty")))
	}
}
