package target_test

import (
	"context"
	"crypto/ed25519"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/crypto/ssh"

	"ringo/control/backup/target"
	"ringo/control/outbound"
	"ringo/internal/wait"
	"ringo/testkit/memnet"
	"ringo/testkit/tier"
)

// operations has a call of each kind.
var operations = map[string]func(context.Context, target.Store) error{
	"put": func(ctx context.Context, s target.Store) error {
		return s.Put(ctx, "a/b", make([]byte, 100<<10), target.PutOptions{Exclusive: true})
	},
	"get long": func(ctx context.Context, s target.Store) error {
		_, err := s.Get(ctx, "a/b", "", 10, make([]byte, 100<<10))
		return err
	},
	"get": func(ctx context.Context, s target.Store) error {
		_, err := s.Get(ctx, "a/b", "", 10, make([]byte, 1<<10))
		return err
	},
	"list": func(ctx context.Context, s target.Store) error {
		return s.List(ctx, "a", func(target.Object) error { return nil })
	},
	"delete": func(ctx context.Context, s target.Store) error { return s.Delete(ctx, "a/b") },
	"extend": func(ctx context.Context, s target.Store) error {
		return s.Extend(ctx, "a/b", time.Now().Add(time.Hour))
	},
}

// meter counts the bytes that a client has read, and fails a test that dials any address but one.
type meter struct {
	t       *testing.T
	network *memnet.Network
	address string
	read    atomic.Int64
}

type meteredConn struct {
	net.Conn
	*meter
}

func (c meteredConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.read.Add(int64(n))
	return n, err
}

func (m *meter) dial(ctx context.Context, network, address string) (net.Conn, error) {
	assert.Equal(m.t, m.address, address)
	conn, err := m.network.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return meteredConn{conn, m}, nil
}

const accessKey, secretKey = "SOMEACCESSKEY", "some-secret-key"

// requireBounded runs operations against a server in memory, on a simulated clock. Each must fail in bounded
// time and bytes, without quoting the secret, and leave no goroutine.
func requireBounded(t *testing.T, c target.Config, serve func(net.Listener), names ...string) {
	for _, name := range names {
		synctest.Test(t, func(t *testing.T) {
			m := &meter{t: t, network: &memnet.Network{Window: 256 << 10}, address: "server:9000"}
			l := m.network.Listen(m.address)
			defer l.Close()
			go serve(l)
			c.Outbound = outbound.Config{Dial: m.dial}
			s, began := open(t, c), time.Now()
			err := operations[name](t.Context(), s)
			require.Error(t, err, name)
			require.NotErrorIs(t, err, target.ErrNotFound, name)
			require.Less(t, time.Since(began), 31*time.Minute, name)
			require.Less(t, m.read.Load(), int64(12<<20), name)
			require.Less(t, len(err.Error()), 1000, name)
			require.NotContains(t, err.Error(), secretKey, name)
			require.NotContains(t, err.Error(), accessKey, name)
			s.Close()
			time.Sleep(time.Hour) // for the server's goroutines
		})
	}
}

func endless(w io.Writer, text string, pause time.Duration) {
	for _, err := io.WriteString(w, text); err == nil; _, err = io.WriteString(w, text) {
		if f, ok := w.(http.Flusher); ok {
			f.Flush()
		}
		time.Sleep(pause)
	}
}

func TestAHostileS3Server(t *testing.T) {
	all, documents := []string{"put", "get", "list", "delete", "extend"}, []string{"list", "delete", "extend"}
	redirect := func(status int) http.HandlerFunc {
		return func(w http.ResponseWriter, q *http.Request) {
			assert.NotEqual(t, "/moved", q.URL.Path)
			w.Header().Set("X-Amz-Bucket-Region", "eu-west-1")
			http.Redirect(w, q, map[bool]string{true: "/moved", false: "http://elsewhere:9000/moved"}[status == http.StatusFound], status)
		}
	}
	for name, c := range map[string]struct {
		operations []string
		serve      http.HandlerFunc
	}{
		"is silent": {all, func(_ http.ResponseWriter, q *http.Request) { wait.Sleep(q.Context(), time.Hour) }},
		"trickles": {append(documents, "get"), func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Range", "bytes 10-1033/2000")
			w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
			endless(w, " ", time.Minute)
		}},
		"sends an endless document": {tier.Pick(documents[:1], documents, documents), func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, "<ListVersionsResult><Name>")
			endless(w, strings.Repeat("x", 64<<10), time.Millisecond)
		}},
		"sends an endless error": {tier.Pick(all[:1], all, all), func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusBadRequest)
			endless(w, strings.Repeat("x", 64<<10), time.Millisecond)
		}},
		"sends endless pages": {documents, func(w http.ResponseWriter, _ *http.Request) {
			time.Sleep(time.Minute)
			fmt.Fprintf(w, "<ListVersionsResult><IsTruncated>true</IsTruncated><NextKeyMarker>a/b</NextKeyMarker>"+
				"<Version><Key>a/b</Key><VersionId>%d</VersionId></Version></ListVersionsResult>", time.Now().Unix())
		}},
		"ignores the range": {[]string{"get"}, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
			_, _ = w.Write(make([]byte, 2000))
		}},
		"breaks off": {[]string{"get"}, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Range", "bytes 10-1033/2000")
			w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
			_, _ = w.Write(make([]byte, 100))
			w.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		}},
		"quotes the credentials": {all, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", accessKey, strings.Repeat(secretKey, 1000))
		}},
		"redirects for good":  {all, redirect(http.StatusMovedPermanently)},
		"redirects for now":   {all, redirect(http.StatusTemporaryRedirect)},
		"redirects to itself": {all, redirect(http.StatusFound)},
	} {
		t.Run(name, func(t *testing.T) {
			config := target.Config{URL: "s3+http://server:9000/bucket", Secret: accessKey + ":" + secretKey, Lock: time.Hour}
			requireBounded(t, config, func(l net.Listener) { _ = http.Serve(l, c.serve) }, c.operations...)
		})
	}
}

func TestAnS3ServerWithoutTLSIsNamedAsSuch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := &memnet.Network{Window: 256 << 10}
		l := network.Listen("server:9000")
		server := &http.Server{Handler: http.NotFoundHandler()}
		defer server.Close()
		go server.Serve(l)
		s := open(t, target.Config{URL: "s3://server:9000/bucket", Secret: accessKey + ":" + secretKey, Outbound: outbound.Config{Dial: network.Dial}})
		defer s.Close()
		require.ErrorContains(t, operations["list"](t.Context(), s), "s3+http://")
		time.Sleep(time.Minute) // for the server's goroutines
	})
}

// Types of SFTP packets (draft-ietf-secsh-filexfer-02).
const (
	fxpInit, fxpVersion, fxpOpen, fxpOpendir = 1, 2, 3, 11
	fxpStatus, fxpHandle, fxpData, fxpName   = 101, 102, 103, 104
)

func packet(kind byte, parts ...any) []byte {
	p := []byte{0, 0, 0, 0, kind}
	for _, part := range parts {
		if text, ok := part.(string); ok {
			p = append(binary.BigEndian.AppendUint32(p, uint32(len(text))), text...)
		} else {
			p = binary.BigEndian.AppendUint32(p, uint32(part.(int)))
		}
	}
	binary.BigEndian.PutUint32(p, uint32(len(p)-4))
	return p
}

// serveSFTP takes the password, opens any file, and leaves all other requests to answer.
func serveSFTP(conn net.Conn, key ssh.Signer, answer func(w io.Writer, id int)) {
	defer conn.Close()
	config := &ssh.ServerConfig{PasswordCallback: func(_ ssh.ConnMetadata, password []byte) (*ssh.Permissions, error) {
		if string(password) != secretKey {
			return nil, io.EOF
		}
		return nil, nil
	}}
	config.AddHostKey(key)
	_, channels, _, err := ssh.NewServerConn(conn, config)
	if err != nil {
		return
	}
	channel, requests, err := (<-channels).Accept()
	if err != nil {
		return
	}
	_ = (<-requests).Reply(true, nil)
	for {
		var length uint32
		if binary.Read(channel, binary.BigEndian, &length) != nil {
			return
		}
		q := make([]byte, length)
		if _, err := io.ReadFull(channel, q); err != nil {
			return
		}
		id := int(binary.BigEndian.Uint32(q[1:]))
		switch q[0] {
		case fxpInit:
			_, _ = channel.Write(packet(fxpVersion, 3))
		case fxpOpen, fxpOpendir:
			_, _ = channel.Write(packet(fxpHandle, id, "handle"))
		default:
			answer(channel, id)
		}
	}
}

func TestAHostileSFTPServer(t *testing.T) {
	key, err := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	require.NoError(t, err)
	config := target.Config{URL: "sftp://ann@server:9000/backups", Secret: secretKey, HostKey: string(ssh.MarshalAuthorizedKey(key.PublicKey()))}
	all := []string{"put", "get", "get long", "list", "delete"}
	answering := func(answer func(w io.Writer, id int)) func(net.Conn) {
		return func(conn net.Conn) {
			asked := false
			serveSFTP(conn, key, func(w io.Writer, id int) {
				asked = true
				answer(w, id)
			})
			assert.True(t, asked, "the client has not got as far as a request")
		}
	}
	for name, serve := range map[string]func(net.Conn){
		"sends no greeting": func(conn net.Conn) { _, _ = io.Copy(io.Discard, conn) },
		"sends an endless greeting": func(conn net.Conn) {
			defer conn.Close()
			go endless(conn, "wait\r\n", time.Second)
			_, _ = io.Copy(io.Discard, conn)
		},
		"is silent": answering(func(io.Writer, int) {}),
		"trickles": answering(func(w io.Writer, _ int) {
			_, _ = w.Write([]byte{0, 1, 0, 0})
			endless(w, "x", 30*time.Second)
		}),
		"announces 4 GiB": answering(func(w io.Writer, _ int) { endless(w, strings.Repeat("\xff", 32<<10), time.Millisecond) }),
		"lists without end": answering(func(w io.Writer, id int) {
			_, _ = w.Write(packet(fxpName, id, 1, "file", strings.Repeat("x", 100<<10), 0))
		}),
		"lists tiny entries without end": answering(func(w io.Writer, id int) {
			_, _ = w.Write(packet(fxpName, append([]any{id, 1000}, slices.Repeat([]any{"f", "", 0}, 1000)...)...))
		}),
		"sends a short status": answering(func(w io.Writer, id int) { _, _ = w.Write(packet(fxpStatus, id)) }),
		"lies about a count":   answering(func(w io.Writer, id int) { _, _ = w.Write(packet(fxpName, id, 1<<30)) }),
		"lies about a length":  answering(func(w io.Writer, id int) { _, _ = w.Write(packet(fxpData, id, 1<<30)) }),
	} {
		t.Run(name, func(t *testing.T) {
			requireBounded(t, config, func(l net.Listener) {
				for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
					go serve(conn)
				}
			}, all...)
		})
	}
}
