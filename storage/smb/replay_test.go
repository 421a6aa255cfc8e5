package smb

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/storage/share"
)

// The quick tests replay what Samba has answered to script. With the same random numbers the client derives the
// same keys, so the recorded signatures and ciphertexts are valid.

var update = flag.Bool("update", false, "record the sessions in testdata anew, in TestSambaDialects")

type dialect struct {
	share    string
	settings []string
}

var dialects = map[string]dialect{
	"guest":      {"public", nil},
	"2.0.2":      {"data", []string{"server max protocol = SMB2_02"}},
	"2.1":        {"data", []string{"server max protocol = SMB2_10"}},
	"3.0":        {"data", []string{"server max protocol = SMB3_00"}},
	"3.0.2-ccm":  {"secret", []string{"server max protocol = SMB3_02"}},
	"3.1.1-cmac": {"data", []string{"server smb3 signing algorithms = AES-128-CMAC"}},
	"3.1.1-gmac": {"data", nil},
	"3.1.1-gcm":  {"secret", nil},
	"3.1.1-256":  {"data", []string{"server smb encrypt = required", "server smb3 encryption algorithms = AES-256-GCM"}},
}

func (d dialect) config(c share.Config) share.Config {
	c.Path, c.User, c.Password = "/"+d.share, "daemon", "Password"
	if d.share == "public" {
		c.User, c.Password = "", ""
	}
	return c
}

func open(t *testing.T, c share.Config) folder {
	f, err := Open(c)
	require.NoError(t, err)
	t.Cleanup(f.Close)
	return f.(folder)
}

type constant struct{}

func (constant) Read(p []byte) (int, error) { return rand.NewChaCha8([32]byte{}).Read(p) }

func openRepeatable(t *testing.T, c share.Config) folder {
	f := open(t, c)
	f.random = constant{}
	return f
}

// script uses each command, one at a time. It goes on after a failure.
func script(ctx context.Context, f folder) error {
	const text = "the content"
	errs := []error{f.WriteFile(ctx, "a", []byte(text)), f.Rename(ctx, "a", "b", true)}
	check := func(err error, right bool, got any) {
		if err == nil && !right {
			err = fmt.Errorf("wrong result: %v", got)
		}
		errs = append(errs, err)
	}
	entries, err := f.ReadDir(ctx, ".", 10)
	check(err, len(entries) == 1 && entries[0].Name == "b" && entries[0].Size == int64(len(text)), entries)
	file, err := f.Open(ctx, "b")
	if err == nil {
		got := make([]byte, len(text))
		_, err = file.ReadAt(ctx, got, 0)
		check(err, string(got) == text, got)
		file.Close()
	}
	errs = append(errs, err)
	total, free, err := f.Space(ctx)
	check(err, free > 0 && free <= total, free)
	errs = append(errs, f.Remove(ctx, "b"))
	shares, err := f.exports(ctx)
	check(err, len(shares) == 6 && shares[0].Path == "/data", shares)
	return errors.Join(errs...)
}

// tap is a connection with hooks.
type tap struct {
	net.Conn
	read  func([]byte)
	write func([]byte)
}

func (c tap) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.read(p[:n])
	return n, err
}

func (c tap) Write(p []byte) (int, error) {
	c.write(p)
	return c.Conn.Write(p)
}

// cutAfter breaks one connection when it has sent some bytes.
func cutAfter(limit int64, then func()) share.Dialer {
	var sent atomic.Int64
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if sent.Load() >= limit {
			then()
		}
		c, err := new(net.Dialer).DialContext(ctx, network, address)
		return tap{c, func([]byte) {}, func(p []byte) {
			if now := sent.Add(int64(len(p))); now >= limit && now-int64(len(p)) < limit {
				_ = c.Close()
			}
		}}, err
	}
}

// record saves the server's frames. An empty frame stands for a request.
func record(t *testing.T, name string, c share.Config) {
	var mu sync.Mutex
	var all []byte
	add := func(p []byte) {
		mu.Lock()
		defer mu.Unlock()
		all = append(all, p...)
	}
	c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return tap{conn, add, func([]byte) { add(make([]byte, 4)) }}, err
	}
	require.NoError(t, script(t.Context(), openRepeatable(t, c)))
	mu.Lock()
	defer mu.Unlock()
	require.NoError(t, os.WriteFile("testdata/"+name+".session", all, 0o644))
}

func readFrame(r io.Reader) ([]byte, error) {
	var size uint32
	if err := binary.Read(r, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	m := make([]byte, size)
	_, err := io.ReadFull(r, m)
	return m, err
}

func frame(m []byte) []byte { return append(binary.BigEndian.AppendUint32(nil, uint32(len(m))), m...) }

// replier sends the reply to the nth request of a replay, or something else.
type replier func(conn net.Conn, n int, request, reply []byte)

func faithful(conn net.Conn, _ int, _, reply []byte) { _, _ = conn.Write(frame(reply)) }

// replay returns a client of a recorded server. It is for a synctest bubble.
func replay(t *testing.T, name string, send replier) folder {
	data, err := os.ReadFile("testdata/" + name + ".session")
	require.NoError(t, err)
	var replies [][]byte // the last for each request, since an interim reply is optional
	for r := bytes.NewReader(data); r.Len() > 0; {
		m, err := readFrame(r)
		require.NoError(t, err)
		if len(m) == 0 {
			replies = append(replies, nil)
		} else {
			replies[len(replies)-1] = m
		}
	}
	var next atomic.Int64
	c := dialects[name].config(share.Config{Host: "127.0.0.1"})
	c.Dial = func(context.Context, string, string) (net.Conn, error) {
		near, far := net.Pipe()
		go func() {
			defer far.Close()
			for request, err := readFrame(far); err == nil; request, err = readFrame(far) {
				n := int(next.Add(1)) - 1
				send(far, n, request, slices.Clone(replies[min(n, len(replies)-1)]))
			}
		}()
		return near, nil
	}
	return openRepeatable(t, c)
}

func TestRecordedSessions(t *testing.T) {
	for name, d := range dialects {
		synctest.Test(t, func(t *testing.T) {
			var plain atomic.Bool
			require.NoError(t, script(t.Context(), replay(t, name, func(conn net.Conn, n int, request, reply []byte) {
				if bytes.Contains(request, []byte("the content")) {
					plain.Store(true)
				}
				faithful(conn, n, request, reply)
			})), name)
			require.Equal(t, d.share != "secret" && name != "3.1.1-256", plain.Load(), name)
		})
	}
}

func TestNamesThatSMBWouldMisread(t *testing.T) {
	f := open(t, share.Config{Path: "/data", Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("no name gets here")
	}})
	for _, name := range []string{`..\up`, "file:stream", "*", "../up", ""} {
		_, err := f.Stat(t.Context(), name)
		require.ErrorIs(t, err, fs.ErrInvalid, name)
		require.ErrorIs(t, f.Rename(t.Context(), "a", name, false), fs.ErrInvalid, name)
	}
	for want, c := range map[string]share.Config{
		"has no share":   {Address: share.Address{Path: "/"}},
		"does not allow": {Address: share.Address{Path: `/data/..\up`}},
		"needs a user":   {Address: share.Address{Path: "/data"}, Password: "x"},
	} {
		_, err := Open(c)
		require.ErrorContains(t, err, want)
	}
}
