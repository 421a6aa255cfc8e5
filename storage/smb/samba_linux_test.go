package smb

import (
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/share"
	"ringo/storage/share/sharetest"
	"ringo/testkit/smbtest"
)

const build = "../../build"

func configOf(s *smbtest.Server, path string) share.Config {
	return share.Config{Scheme: share.SMB, User: smbtest.User, Host: "127.0.0.1", Port: s.Port, Path: path, Password: smbtest.Password}
}

func asGuest(c share.Config) share.Config {
	c.User, c.Password = "", ""
	return c
}

func TestSamba(t *testing.T) {
	s := smbtest.Start(t, build)
	sharetest.Run(t, open(t, configOf(s, "/data/new/folder")))
	sharetest.Run(t, open(t, asGuest(configOf(s, "/public/guest"))))
	for _, c := range []share.Config{configOf(s, "/"), asGuest(configOf(s, "/"))} {
		all, err := Exports(t.Context(), c)
		require.NoError(t, err)
		require.Len(t, all, 6)
		require.Equal(t, share.Export{Path: "/data", Comment: "Backups & more"}, all[0])
	}
}

func TestSambaDialects(t *testing.T) {
	for name, d := range dialects {
		t.Run(name, func(t *testing.T) {
			s := smbtest.Start(t, build, d.settings...)
			c := d.config(configOf(s, ""))
			f, data := open(t, c), strings.Repeat("seventeen bytes..", 100_000)
			require.NoError(t, f.WriteFile(t.Context(), "large", []byte(data)))
			require.True(t, data == string(sharetest.Content(t, f, "large")))
			require.NoError(t, f.Remove(t.Context(), "large"))
			if *update {
				record(t, name, c)
			}
		})
	}
}

func TestSambaMistakes(t *testing.T) {
	s := smbtest.Start(t, build)
	write := func(c share.Config) error { return open(t, c).WriteFile(t.Context(), "a", make([]byte, 2<<20)) }
	refused := func(c share.Config, want string) {
		t.Helper()
		err := write(c)
		require.ErrorIs(t, err, share.ErrRefused)
		require.NotErrorIs(t, err, fs.ErrNotExist)
		require.ErrorContains(t, err, want)
	}
	wrong := configOf(s, "/public")
	wrong.Password = "wrong"
	refused(wrong, "the user name or the password is wrong")
	refused(configOf(s, "/none"), `it has no share "none"`)
	refused(configOf(s, "/theirs"), "valid users")
	refused(asGuest(configOf(s, "/data")), "guest ok")
	require.ErrorContains(t, write(configOf(s, "/isos")), "read-only")
	require.ErrorIs(t, write(configOf(s, "/small")), share.ErrNoSpace)

	s.Restart("map to guest = bad password")
	refused(wrong, "only as a guest")
	s.Restart("server min protocol = NT1", "server max protocol = NT1")
	require.ErrorContains(t, write(configOf(s, "/data")), "server max protocol")
	s.Stop()
	require.ErrorContains(t, write(configOf(s, "/data")), "is the SMB service of the NAS turned on?")
}

func TestSambaRestarts(t *testing.T) {
	s := smbtest.Start(t, build)
	f, ctx, got := open(t, configOf(s, "/data")), t.Context(), make([]byte, 4)
	files := map[string]share.File{}
	for _, name := range []string{"kept", "replaced"} {
		require.NoError(t, f.WriteFile(ctx, name, []byte(name)))
		file, err := f.Open(ctx, name)
		require.NoError(t, err)
		files[name] = file
	}
	s.Stop()
	require.NoError(t, os.WriteFile(s.Dir+"/replaced", []byte("by another"), 0o600))
	read := make(chan error)
	go func() {
		_, err := files["kept"].ReadAt(ctx, got, 0)
		read <- err
	}()
	s.Restart()
	require.NoError(t, <-read)
	require.Equal(t, "kept", string(got))
	_, err := files["replaced"].ReadAt(ctx, got, 0)
	require.ErrorContains(t, err, "was replaced")

	// The server loses the first part of a file, which was not flushed, with the connection.
	c, data := configOf(s, "/data"), strings.Repeat("x", 4<<20)
	c.Dial = cutAfter(3<<20, func() { _ = os.Truncate(s.Dir+"/cut", 0) })
	require.NoError(t, open(t, c).WriteFile(ctx, "cut", []byte(data)))
	require.True(t, data == string(sharetest.Content(t, f, "cut")))
}
