package server_test

import (
	"bytes"
	"image"
	"image/color"
	"image/png"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/frontend/rfb"
	limits "ringo/frontend/screen"
)

func openScreen(t *testing.T, c *client.Client, watch bool) (net.Conn, *rfb.Client) {
	t.Helper()
	conn, err := c.Screen(t.Context(), "desk", watch)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	viewer, err := rfb.NewClient(conn)
	require.NoError(t, err)
	require.NoError(t, viewer.Update(true))
	return conn, viewer
}

// sees waits for a screen of that width with a colour at 10, 10.
func sees(t *testing.T, viewer *rfb.Client, width int, rgb uint32) {
	t.Helper()
	for {
		if w, _ := viewer.Picture.Size(); w == width && viewer.Picture.At(10, 10) == rgb {
			return
		}
		require.NoError(t, viewer.Update(false))
	}
}

func press(t *testing.T, viewer *rfb.Client, code uint16) {
	t.Helper()
	require.NoError(t, viewer.Key(code, true))
	require.NoError(t, viewer.Update(true))
}

func TestScreenshot(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	d, vms := s.AddDesktop("desk"), s.As("vic").VMs()
	d.VGA().Fill(317, 199, 2, 1, 0x123456)
	require.NoError(t, d.Pause(t.Context()))
	file, err := vms.Screenshot(t.Context(), "desk")
	require.NoError(t, err)
	picture, err := png.Decode(bytes.NewReader(file))
	require.NoError(t, err)
	require.Equal(t, image.Rect(0, 0, 320, 200), picture.Bounds())
	require.Equal(t, color.RGBA{0x12, 0x34, 0x56, 255}, picture.At(318, 199))
	require.Equal(t, color.RGBA{0, 0, 0, 255}, picture.At(319, 199))

	require.NoError(t, d.Stop())
	for name, want := range map[string]string{"desk": "it is stopped", "other": "has no screen"} {
		_, err = vms.Screenshot(t.Context(), name)
		require.Contains(t, refused(t, http.StatusConflict, err).Found, want)
	}
	_, err = s.As("vic").Screen(t.Context(), "other", false)
	require.Contains(t, refused(t, http.StatusConflict, err).Do, "ringo-3")
}

func TestScreenFollowsTheVM(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("web"), t}
		d := s.AddDesktop("desk")
		_, viewer := openScreen(t, s.As("oli"), false)
		draw := func(rgb uint32) {
			d.VGA().SetVBEMode(64, 48, 32)
			d.VGA().Fill(10, 10, 1, 1, rgb)
			sees(t, viewer, 64, rgb)
		}
		draw(1)
		time.AfterFunc(time.Hour, func() { d.VGA().Fill(10, 10, 1, 1, 2) })
		sees(t, viewer, 64, 2)
		require.NoError(t, d.Reset())
		sees(t, viewer, 720, 0)
		draw(3)
		require.NoError(t, d.Stop())
		sees(t, viewer, 64, 0)
		press(t, viewer, 0x1E)
		require.NoError(t, d.Start())
		draw(4)
		require.NoError(t, d.Stop())
		sees(t, viewer, 64, 0)
		require.NoError(t, s.Node.Editor.Delete("desk", "*"))
		require.Error(t, viewer.Update(false))
	})
}

func TestScreenInput(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("web"), t}
		d := s.AddDesktop("desk")
		_, byRole := openScreen(t, s.As("vic"), false)
		_, byChoice := openScreen(t, s.As("ann"), true)
		conn, operator := openScreen(t, s.As("oli"), false)
		press(t, byRole, 0x10)
		press(t, byChoice, 0x11)
		press(t, operator, 0xE048)
		require.NoError(t, d.Pause(t.Context()))
		press(t, operator, 0x12)
		require.NoError(t, operator.Key(0xE048, false))
		require.NoError(t, operator.Update(true))
		require.NoError(t, d.Resume())
		require.Equal(t, []byte{0xE0, 0x48, 0xE0, 0xC8}, d.ScanCodes())

		press(t, operator, 0x13)
		require.NoError(t, conn.Close())
		time.Sleep(time.Second)
		require.Equal(t, []byte{0x13, 0x93, 0x92}, d.ScanCodes(), "held keys are released")
	})
}

func TestScreenViewersAreBounded(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("web"), t}
		s.AddDesktop("desk")
		for user, n := range map[string]int{"vic": limits.MaxWatchers, "oli": limits.MaxViewers} {
			c := s.As(user)
			for range n {
				openScreen(t, c, false)
			}
			_, err := c.VMs().Screenshot(t.Context(), "desk")
			refused(t, http.StatusTooManyRequests, err)
			require.GreaterOrEqual(t, s.Control.Heap.Used(), uint64(n*limits.ViewerMemory))
			time.Sleep(time.Minute) // none of them reads, so none answers a ping
			require.Less(t, s.Control.Heap.Used(), uint64(limits.ViewerMemory))
		}
	})
}

func TestScreenOfMigratedVM(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		a, b := twoMembers(t, install(t))
		a.AddDesktop("desk").VGA().Fill(10, 10, 1, 1, 0x123456)
		_, viewer := openScreen(t, a.As("oli"), false)
		press(t, viewer, 0x2A)
		require.Equal(t, []byte{0x2A}, a.Desktop("desk").ScanCodes())
		began := time.Now()
		require.NoError(t, a.do(http.MethodPost, "/v1/vms/desk/move", v1.Move{To: "b"}, nil))
		for viewer.Update(false) == nil {
			require.Less(t, time.Since(began), time.Hour)
		}
		_, viewer = openScreen(t, a.As("oli").On("b"), false)
		press(t, viewer, 0x1E)
		require.EqualValues(t, 0x123456, viewer.Picture.At(10, 10))
		require.Equal(t, []byte{0xAA, 0x1E}, b.Desktop("desk").ScanCodes(), "the key that was held is released")
	})
}

// A viewer that stalls in the handshake or in an update, or sends nonsense, holds up neither the VM
// nor another viewer, and loses its place.
func TestScreenOutlastsBadViewers(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("web"), t}
		d, c := s.AddDesktop("desk"), s.As("oli")
		const hello, all = "RFB 003.008\n\x01\x01", "\x03\x00\x00\x00\x00\x00\xFF\xFF\xFF\xFF"
		for _, says := range []string{
			"", "GET / HTTP/1.1\r\n", hello + "\x07", hello + "\x06\x00\x00\x00\x00\xFF\xFF\xFF", hello + "\x02\x00\xFF\xFF",
			hello + "\x00" + strings.Repeat("\xFF", 19), hello + all,
		} {
			d.VGA().SetVBEMode(2560, 1600, 32)
			conn, err := c.Screen(t.Context(), "desk", false)
			require.NoError(t, err)
			t.Cleanup(func() { _ = conn.Close() })
			_, err = conn.Write([]byte(says))
			require.NoError(t, err)
		}
		time.Sleep(time.Second)
		require.NoError(t, d.Reset())
		require.NoError(t, d.Stop())
		require.NoError(t, d.Start())
		d.VGA().SetVBEMode(64, 48, 32)
		d.VGA().Fill(10, 10, 1, 1, 7)
		conn, viewer := openScreen(t, c, false)
		sees(t, viewer, 64, 7)
		require.NoError(t, conn.Close())
		time.Sleep(2 * time.Minute)
		require.Less(t, s.Control.Heap.Used(), uint64(limits.ViewerMemory))
	})
}

func TestSendKeys(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s, ctx := &site{install(t).AddStateful("web"), t}, t.Context()
		d, vms, since := s.AddDesktop("desk"), s.As("oli").VMs(), time.Now()
		require.NoError(t, vms.SendKeys(ctx, "desk", v1.Keys{Text: "Z", Keyboard: "de", Keys: []string{"ctrl-delete"}}))
		require.Equal(t, []byte{0x2A, 0x15, 0x95, 0xAA, 0x1D, 0xE0, 0x53, 0xE0, 0xD3, 0x9D}, d.ScanCodes())

		bad := refused(t, http.StatusUnprocessableEntity, vms.SendKeys(ctx, "desk", v1.Keys{Text: "secret", Keys: []string{"enter", "entre"}}))
		require.Equal(t, "keys[1]", (*bad.Problems)[0].Field)
		refused(t, http.StatusForbidden, s.As("vic").VMs().SendKeys(ctx, "desk", v1.Keys{Text: "secret"}))
		require.Empty(t, d.ScanCodes(), "a refused request types nothing")

		time.AfterFunc(30*time.Millisecond, func() { _ = d.Pause(ctx) })
		err := vms.SendKeys(ctx, "desk", v1.Keys{Text: "secret"})
		require.Contains(t, refused(t, http.StatusConflict, err).Found, "only 2 of 6 key strokes were sent")

		log := strings.Join(s.audited(since), "\n")
		require.Contains(t, log, "send-keys desk characters=1 keys=ctrl-delete done")
		require.NotContains(t, log, "secret")
	})
}
