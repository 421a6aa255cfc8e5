package main

import (
	"context"
	"crypto/des"
	"image/png"
	"io"
	"math/bits"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/frontend/rfb"
	"ringo/frontend/server/servertest"
)

func TestScreenshot(t *testing.T) {
	s := at(t, servertest.New(t), "vic")
	s.AddDesktop("desk")
	file := filepath.Join(t.TempDir(), "desk.png")
	require.Equal(t, exitConflict, first(call("vm", "screenshot", "other", file)))
	require.Equal(t, exitConflict, first(call("vm", "vnc", "other")))
	require.NoFileExists(t, file)
	ok(t, "vm", "screenshot", "desk", file)
	saved := read(t, file)
	require.Equal(t, string(saved), ok(t, "vm", "screenshot", "desk", "-"))
	picture, err := png.Decode(strings.NewReader(string(saved)))
	require.NoError(t, err)
	require.Equal(t, 320, picture.Bounds().Dx())
}

func TestSendKeys(t *testing.T) {
	d := at(t, servertest.New(t), "oli").AddDesktop("desk")
	refused(t, "ctrl-entre: there is no key", "vm", "send-keys", "desk", "ctrl-entre")
	refused(t, "--text-file: the layout English (US) has no key for character 2", "vm", "send-keys", "desk", "--text-file", write(t, "aä"))
	ok(t, "vm", "send-keys", "desk", "--text-file", write(t, "a\n"), "esc")
	require.Equal(t, []byte{0x1E, 0x9E, 0x01, 0x81}, d.ScanCodes())
}

// skipWriter drops the first n bytes.
type skipWriter struct {
	io.Writer
	n int
}

func (w *skipWriter) Write(p []byte) (int, error) {
	if w.n > 0 {
		w.n -= len(p)
		return len(p), nil
	}
	return w.Writer.Write(p)
}

// vncLogin does VNC authentication, and then has an rfb.Client go on; nil if that is refused.
func vncLogin(t *testing.T, address, password string) *rfb.Client {
	const version = "RFB 003.008\n"
	conn, err := net.Dial("tcp", address)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	exchange := func(send []byte, n int) []byte {
		_, err := conn.Write(send)
		require.NoError(t, err)
		answer := make([]byte, n)
		_, err = io.ReadFull(conn, answer)
		require.NoError(t, err)
		return answer
	}
	require.Equal(t, version+"\x01\x02", string(exchange([]byte(version), 14)))
	challenge, key := exchange([]byte{2}, 16), []byte(password)
	for i := range key {
		key[i] = bits.Reverse8(key[i])
	}
	cipher, err := des.NewCipher(key)
	require.NoError(t, err)
	cipher.Encrypt(challenge, challenge)
	cipher.Encrypt(challenge[8:], challenge[8:])
	if exchange(challenge, 4)[3] != 0 {
		return nil
	}
	viewer, err := rfb.NewClient(struct {
		io.Reader
		io.Writer
	}{io.MultiReader(strings.NewReader(version+"\x01\x01\x00\x00\x00\x00"), conn), &skipWriter{conn, len(version) + 1}})
	require.NoError(t, err)
	return viewer
}

func TestVNC(t *testing.T) {
	i := servertest.Install(t)
	a, b := i.AddMember(servertest.Name), i.AddMember("second")
	admin := a.As("ann")
	a.FormCluster(b)
	a.AddDesktop("desk").VGA().Fill(10, 10, 1, 1, 0x123456)
	at(t, a, "oli")

	var out, errOut lines
	ctx, cancel := context.WithCancel(t.Context())
	exit := make(chan int)
	go func() { exit <- run(ctx, []string{"vm", "vnc", "desk"}, &out, &errOut) }()
	defer func() {
		cancel()
		require.Equal(t, exitOK, <-exit)
	}()
	address, password := out.wait(t, `vnc://(127\.0\.0\.1:\d+)\n`), out.wait(t, `password: (\w{8})\n`)
	require.Nil(t, vncLogin(t, address, "guessing"))
	viewer := vncLogin(t, address, password)
	require.NotNil(t, viewer)
	require.Nil(t, vncLogin(t, address, password), "a password is valid once")
	require.NotNil(t, vncLogin(t, address, out.wait(t, `password: \w+\npassword: (\w{8})\n`)))

	sees := func(rgb uint32) {
		for viewer.Picture.At(10, 10) != rgb {
			require.NoError(t, viewer.Update(false))
		}
	}
	sees(0x123456)
	move, err := admin.VMs().Migrate(ctx, "desk", client.Any, v1.Move{To: "second"})
	require.NoError(t, err)
	require.NoError(t, admin.Wait(ctx, move.ID, nil))
	b.Desktop("desk").VGA().Fill(10, 10, 1, 1, 0x654321)
	sees(0x654321)
}
