package guestagent

import (
	"bytes"
	"context"
	"io"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/devices/virtio/serial"
	"ringo/node/guestagent/agenttest"
)

func TestPortTakesTheLongestRequest(t *testing.T) {
	require.LessOrEqual(t, MaxRequest, serial.MaxRequest)
	withAgent(t, func(t *testing.T, p *port, c *Client) {
		_, err := c.Start(t.Context(), []string{strings.Repeat("x", MaxRequest)}, nil)
		require.ErrorIs(t, err, ErrTooLong)
		require.Empty(t, p.Commands())
	})
}

func TestReportsAreShortText(t *testing.T) {
	withAgent(t, func(t *testing.T, p *port, c *Client) {
		p.Override("guest-get-osinfo", `{"return": {"name": "a\u001b[2J\nb", "kernel-release": "`+strings.Repeat("x", 9999)+"\"}}\n")
		os, kernel, err := c.System(t.Context())
		require.NoError(t, err)
		require.Equal(t, "a?[2J b", os)
		require.Less(t, len(kernel), 2*maxLabel)

		p.Override("guest-get-fsinfo", `{"return": [`+strings.Repeat(`{"mountpoint": "/", "used-bytes": 9, "total-bytes": 5},`, 999)+"{}]}\n")
		all, err := c.FileSystems(t.Context())
		require.NoError(t, err)
		require.Len(t, all, MaxFileSystems)
		require.Equal(t, v1.GuestFileSystem{Path: "/", Size: 5}, all[0])
	})
}

func TestLongOutputIsCutAndKeepsTheExitCode(t *testing.T) {
	withAgent(t, func(t *testing.T, p *port, c *Client) {
		for _, size := range []int{v1.MaxGuestOutput, v1.MaxGuestOutput + 1, 4 * v1.MaxGuestOutput} {
			output := bytes.Repeat([]byte{0xFF}, size)
			p.Guest.Programs = map[string]func([]string, []byte) agenttest.Exit{
				"noisy": func([]string, []byte) agenttest.Exit {
					return agenttest.Exit{After: time.Minute, Code: 3, Stdout: output, Stderr: output}
				},
			}
			pid, err := c.Start(t.Context(), []string{"noisy"}, nil)
			require.NoError(t, err)
			got, err := c.Process(t.Context(), pid)
			require.NoError(t, err)
			require.False(t, got.Exited)

			time.Sleep(time.Minute)
			require.NoError(t, c.Freeze(t.Context()))
			_, err = c.Process(t.Context(), pid)
			require.ErrorIs(t, err, ErrFrozen)
			c.Release()
			require.NoError(t, c.Thaw(t.Context()))

			got, err = c.Process(t.Context(), pid)
			require.NoError(t, err)
			require.Equal(t, []any{true, int64(3), size > v1.MaxGuestOutput}, []any{got.Exited, got.ExitCode, got.Truncated})
			require.True(t, bytes.Equal(output[:v1.MaxGuestOutput], got.Stdout) && bytes.Equal(got.Stdout, got.Stderr))
		}
	})
}

func TestProcessFitsItsHeapBudget(t *testing.T) {
	text := strings.Repeat("QUFB", 1<<18)
	c := New(&fixedPort{line: []byte(`{"return": {"exited": true, "out-data": "` + text + `", "err-data": "` + text + "\"}}\n")})
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := c.Process(t.Context(), 1)
	runtime.ReadMemStats(&after)
	require.NoError(t, err)
	require.Less(t, int(after.TotalAlloc-before.TotalAlloc), ProcessHeapBytes/2, "the rest is for the encoding")
}

func TestFilesAreCopiedWholeAndClosed(t *testing.T) {
	withAgent(t, func(t *testing.T, p *port, c *Client) {
		p.Guest.Files = map[string][]byte{}
		for _, size := range []int{2*filePiece + 1, filePiece, 0} {
			data := bytes.Repeat([]byte{0, 0xFF, '\n'}, size)[:size]
			require.NoError(t, c.WriteFile(t.Context(), "/a", bytes.NewReader(data)))
			require.True(t, bytes.Equal(data, p.Guest.Files["/a"]))
			var back bytes.Buffer
			require.NoError(t, c.ReadFile(t.Context(), "/a", &back))
			require.True(t, bytes.Equal(data, back.Bytes()))
		}
		require.ErrorContains(t, c.ReadFile(t.Context(), "/b", io.Discard), "No such file")
		require.ErrorContains(t, c.WriteFile(t.Context(), "/a", iotest.ErrReader(io.ErrUnexpectedEOF)), "incomplete")
		canceled, cancel := context.WithCancel(t.Context())
		cancel()
		require.ErrorIs(t, c.ReadFile(canceled, "/a", io.Discard), context.Canceled)

		p.Override("guest-file-read", `{"return": {"count": 0, "buf-b64": "", "eof": false}}`+"\n")
		require.ErrorIs(t, c.ReadFile(t.Context(), "/a", io.Discard), ErrReply)
		p.Override("guest-file-write", `{"return": {"count": 1, "eof": false}}`+"\n")
		require.ErrorIs(t, c.WriteFile(t.Context(), "/a", strings.NewReader("ab")), errShortWrite)
		p.Restore()
		p.Override("guest-file-close", `{"error": {"desc": "No space left on device"}}`+"\n")
		require.ErrorContains(t, c.WriteFile(t.Context(), "/a", strings.NewReader("ab")), "No space left")
		require.Zero(t, p.Guest.OpenFiles())
	})
}
