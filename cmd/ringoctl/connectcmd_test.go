package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"ringo/ctl/command/vmcmd"
)

// lines is a buffer in which a test waits for text.
type lines struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *lines) wait(t *testing.T, pattern string) string {
	t.Helper()
	var found []string
	require.Eventually(t, func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		found = regexp.MustCompile(pattern).FindStringSubmatch(l.text.String())
		return found != nil
	}, time.Minute, 5*time.Millisecond, pattern)
	return found[len(found)-1]
}

// echo hears a client to the end, and then sends it all back.
func echo(t *testing.T) net.Addr {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer c.Close()
				all, _ := io.ReadAll(c)
				_, _ = c.Write(all)
			}()
		}
	}()
	return l.Addr()
}

// TestForward connects two clients at once to a program, and tells a third why it cannot
// have one.
func TestForward(t *testing.T) {
	program := echo(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	cmd, said := &cobra.Command{}, &lines{}
	cmd.SetContext(ctx)
	cmd.SetErr(said)
	left := make(chan bool, 2)
	left <- true
	left <- true
	ended := make(chan error, 1)
	go func() {
		ended <- vmcmd.Forward(cmd, "0", func(context.Context) (vmcmd.Stream, error) {
			select {
			case <-left:
				c, err := net.Dial("tcp", program.String())
				if err != nil {
					return nil, err
				}
				return c.(*net.TCPConn), nil
			default:
				return nil, errors.New("no more\x1b")
			}
		})
	}()
	address := said.wait(t, `listening on (127\.0\.0\.1:\d+); `)
	var clients []*net.TCPConn
	for range 2 {
		c, err := net.Dial("tcp", address)
		require.NoError(t, err)
		clients = append(clients, c.(*net.TCPConn))
	}
	for i, c := range clients {
		text := bytes.Repeat([]byte{byte('a' + i)}, 100_000)
		_, err := c.Write(text)
		require.NoError(t, err)
		require.NoError(t, c.CloseWrite())
		got, err := io.ReadAll(c)
		require.NoError(t, err)
		require.Equal(t, text, got)
	}
	c, err := net.Dial("tcp", address)
	require.NoError(t, err)
	got, _ := io.ReadAll(c)
	require.Empty(t, got)
	require.NotContains(t, said.wait(t, `(?m)^127\.0\.0\.1:\d+: (no more.*)$`), "\x1b")
	cancel()
	require.NoError(t, <-ended)
}
