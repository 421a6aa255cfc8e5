package server_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/frontend/server"
	"ringo/node"
	"ringo/node/log"
	"ringo/node/storage/hostdisk"
	"ringo/node/store"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/ram"
)

// These tests run each long-lived or slow request past all timeouts.

func TestEventsOutliveTimeouts(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rig) {
		c, _ := r.client()
		defer time.AfterFunc(long, func() { r.Node.Log.Infof("much later") }).Stop()
		err := c.Events(t.Context(), 0, func(e client.Event) error {
			if e.Name == v1.EventLog && bytes.Contains(e.Data, []byte("much later")) {
				return errEnough
			}
			return nil
		})
		require.ErrorIs(t, err, errEnough)
	})
}

// TestConnectionSurvivesSlowRequest: net/http cancels the context of the whole connection
// when a read deadline expires during a handler, and every later request on it with that.
func TestConnectionSurvivesSlowRequest(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := &site{install(t).Add("web", func(c *server.Config) {
			c.Page = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/slow" {
					time.Sleep(100 * time.Second)
				}
				if r.Context().Err() != nil {
					w.WriteHeader(http.StatusGone)
				}
			})
		}), t}
		b, _ := s.login("ann", s.Passwords["ann"])
		slow, _, _ := s.ask(b, http.MethodGet, "/slow", "")
		next, _, _ := s.ask(b, http.MethodGet, "/next", "")
		require.Equal(t, []int{http.StatusOK, http.StatusOK}, []int{slow, next})
	})
}

func TestEventsTellCurrentUptime(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rig) {
		r.start("other")
		time.Sleep(time.Minute)
		c, _ := r.client()
		uptimes := map[string]float64{}
		err := c.Events(t.Context(), 0, func(e client.Event) error {
			var v v1.VM
			if e.Name == v1.EventVM {
				require.NoError(t, json.Unmarshal(e.Data, &v))
				uptimes[v.Name] = v.Uptime
			}
			if len(uptimes) == 2 {
				return errEnough
			}
			return nil
		})
		require.ErrorIs(t, err, errEnough)
		require.InDelta(t, 60, uptimes["other"], 1)
		require.Zero(t, uptimes["demo"])
	})
}

// watch reads a browser's event stream to its end, and returns how long it lasted.
func (r *rig) watch(b *http.Client, limit time.Duration) time.Duration {
	ctx, cancel := context.WithTimeout(r.t.Context(), limit)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+r.entry.Address+r.prefix+"events", nil)
	require.NoError(r.t, err)
	begin := time.Now()
	a, err := b.Do(q)
	require.NoError(r.t, err)
	defer a.Body.Close()
	require.Equal(r.t, http.StatusOK, a.StatusCode)
	_, _ = io.Copy(io.Discard, a.Body)
	return time.Since(begin)
}

// TestOpenStreamKeepsSession: a page that only listens stays logged in for the session's
// 12 hours. A session without requests or streams ends after one.
func TestOpenStreamKeepsSession(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		r := newRig(t, false)
		open, _ := r.login("vic", r.Passwords["vic"])
		idle, _ := r.login("vic", r.Passwords["vic"])
		require.Equal(t, 61*time.Minute, r.watch(open, 61*time.Minute))
		require.Equal(t, http.StatusUnauthorized, r.statusOf(idle, http.MethodGet, "/v1/session", ""))
		require.InDelta(t, 12*60-61, r.watch(open, 13*time.Hour).Minutes(), 1)
	})
}

func TestLogoutEndsStream(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rig) {
		b, _ := r.entry.login("vic", r.Passwords["vic"])
		var logout sync.WaitGroup
		defer logout.Wait() // the stream may end before the logout is answered
		logout.Go(func() {
			time.Sleep(time.Minute)
			r.entry.ask(b, http.MethodPost, "/v1/logout", "")
		})
		require.InDelta(t, 70, r.watch(b, long).Seconds(), 10)
	})
}

func TestConsoleOutlivesTimeouts(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rig) {
		r.start("other")
		c, _ := r.client()
		s := openConsole(t, c, "other")
		s.shows("ready")
		defer time.AfterFunc(long, func() { s.types("much later") }).Stop()
		s.shows("much later")
	})
}

// TestConsoleSurvivesBlockedInput: the client's pongs queue up behind text that the guest
// does not take.
func TestConsoleSurvivesBlockedInput(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rig) {
		v := r.start("other")
		c, _ := r.client()
		s := openConsole(t, c, "other")
		s.shows("ready")
		require.NoError(t, v.Pause(t.Context()))
		for range 30 {
			require.NoError(t, s.socket.Write(t.Context(), websocket.MessageBinary, bytes.Repeat([]byte("x"), 4000)))
		}
		defer time.AfterFunc(4*time.Minute, func() { _ = v.Stop() }).Stop()
		s.until("is stopped", func() bool { return s.last.State == v1.StateStopped })
	})
}

func TestVsockOutlivesTimeouts(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rig) {
		c, _ := r.client()
		s, err := c.Dial(t.Context(), "other", 22)
		require.NoError(t, err)
		defer s.Close()
		guest, data := <-r.guests, noise(t, mib)
		go func() {
			defer guest.Close()
			_, _ = io.CopyN(io.Discard, guest, 2)
			_, _ = guest.Write(data)
		}()
		time.Sleep(long + time.Minute) // neither side sends or reads
		_, err = s.Write([]byte("go"))
		require.NoError(t, err)
		time.Sleep(3 * time.Minute) // the reader pauses, and the buffers fill
		got, err := io.ReadAll(s)
		require.NoError(t, err)
		require.True(t, bytes.Equal(data, got))
	})
}

// slowly runs a transfer of so many bytes at a rate that makes it long.
func (r *rig) slowly(size int, transfer func(*client.Client) error) {
	r.t.Helper()
	c, conns := r.client()
	_, err := client.Get[v1.Node](r.t.Context(), c, "/v1/node") // the handshakes are not slow
	require.NoError(r.t, err)
	r.Network.Rate.Store(int64(size) / int64(long/time.Second))
	defer r.Network.Rate.Store(0)
	begin := time.Now()
	require.NoError(r.t, transfer(c))
	require.GreaterOrEqual(r.t, time.Since(begin), long)
	require.Len(r.t, conns, 1, "connections: the client must not have to resume")
}

func TestSlowUpload(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rig) {
		data := noise(t, 4*mib)
		r.slowly(len(data), func(c *client.Client) error {
			return c.Upload(t.Context(), "main/slow", bytes.NewReader(data), int64(len(data)), nil)
		})
		var back bytes.Buffer
		require.NoError(t, r.As("ann").Download(t.Context(), "main/slow", &back, nil))
		require.True(t, bytes.Equal(data, back.Bytes()))
	})
}

func TestSlowDownload(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rig) {
		data := noise(t, 2*mib)
		require.NoError(t, r.As("ann").Upload(t.Context(), "main/slow", bytes.NewReader(data), int64(len(data)), nil))
		var back bytes.Buffer
		r.slowly(len(data), func(c *client.Client) error { return c.Download(t.Context(), "main/slow", &back, nil) })
		require.True(t, bytes.Equal(data, back.Bytes()))
	})
}

// TestSlowAnswer: a large JSON answer may take as long as the client keeps reading.
func TestSlowAnswer(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rig) {
		for i := range 60 {
			r.Node.Log.Source().Logf(log.LevelInfo, "%d %s", i, strings.Repeat(`"`, 8000)) // JSON makes 2 bytes of each
		}
		whole := fetch[json.RawMessage](t, r.As("ann"), "/v1/log")
		r.slowly(len(whole), func(c *client.Client) error {
			_, err := client.Get[[]v1.LogEntry](t.Context(), c, "/v1/log")
			return err
		})
	})
}

// slowReader yields 4 KiB every 20 s.
type slowReader struct{ *bytes.Reader }

func (r slowReader) Read(p []byte) (int, error) {
	if r.Len() > 0 {
		time.Sleep(20 * time.Second)
	}
	return r.Reader.Read(p[:min(len(p), 4<<10)])
}

// TestSlowUpdate: the image arrives in 5 minutes, and writing it takes 100 s more.
func TestSlowUpdate(t *testing.T) {
	disk, image := mediumtest.Disk(t), mediumtest.Image(7, mediumtest.SlotSize)
	bothWays(t, func(t *testing.T, r *rig) {
		c, _ := r.client()
		require.NoError(t, c.Send(t.Context(), http.MethodPost, "/v1/node/update", slowReader{bytes.NewReader(image)}, int64(len(image)), nil))
	}, func(h *node.Host) {
		h.Slot = "a"
		slow := &faulty.Injector{Disk: ram.NewBytes(bytes.Clone(disk), false)}
		var written atomic.Bool
		slow.Before = func(r *block.Request) error {
			if r.Op == block.Write && !written.Swap(true) {
				time.Sleep(100 * time.Second)
			}
			return nil
		}
		h.Disks = append(h.Disks, hostdisk.Disk{Name: "sdb", Disk: slow})
	})
}

// TestSlowJSONBody: a body has 30 s, not the 5 s that huma would give it.
func TestSlowJSONBody(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rig) {
		c, _ := r.entry.dialTLS()
		_, err := io.WriteString(c, r.head(http.MethodPost, "tokens", "Content-Type: application/json\r\nContent-Length: 2\r\n")+"{")
		require.NoError(t, err)
		time.Sleep(25 * time.Second)
		_, _ = io.WriteString(c, "}")
		a, err := http.ReadResponse(bufio.NewReader(c), nil)
		require.NoError(t, err)
		require.Equal(t, http.StatusForbidden, a.StatusCode, "the handler has run: a token makes no tokens")
	})
}

// TestSlowMigration covers the connection between the nodes, and the wait for a task.
func TestSlowMigration(t *testing.T) {
	bothWays(t, func(t *testing.T, r *rig) {
		destination := r.Add("destination")
		data := noise(t, 4*mib)
		require.NoError(t, r.As("ann").Upload(t.Context(), "main/data", bytes.NewReader(data), int64(len(data)), nil))
		require.NoError(t, r.Node.Editor.Delete("demo", store.Any))
		require.NoError(t, destination.Node.Editor.Delete("demo", store.Any))
		vm := v1.Definition{Name: "guest", Memory: 8 * mib, Kernel: "talk", Disks: []v1.DefinedDisk{{Volume: "main/data"}}}
		require.NoError(t, r.do(http.MethodPost, "/v1/vms", vm, nil))
		r.start("guest")
		r.slowly(len(data), func(c *client.Client) error {
			var task v1.Task
			if err := c.Do(t.Context(), http.MethodPost, "/v1/vms/guest/move", client.Any, v1.Move{To: destination.Address, Downtime: 60}, &task); err != nil {
				return err
			}
			return c.Wait(t.Context(), task.ID, nil)
		})
		require.Equal(t, v1.StateRunning, destination.FindVM("guest").Status().State.String())
	})
}
