package guestagent

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node/guestagent/agenttest"
)

// port has the fake agent answer at once, in pieces of three bytes.
type port struct {
	agenttest.Agent
	closed, marked bool
	noise          string // precedes each answer to a sync
	receiver       func([]byte)
}

func (p *port) IsOpen() bool               { return !p.closed }
func (p *port) SetReceiver(f func([]byte)) { p.receiver = f }
func (p *port) SetMark(on bool)            { p.marked = on }
func (p *port) Marked() bool               { return p.marked }

func (p *port) Send(request []byte) {
	out := p.Serve(request)
	if request[0] == sentinel {
		out = append([]byte(p.noise), out...)
	}
	for ; len(out) > 0; out = out[min(3, len(out)):] {
		p.receiver(out[:min(3, len(out))])
	}
}

func withAgent(t *testing.T, test func(*testing.T, *port, *Client)) {
	synctest.Test(t, func(t *testing.T) {
		p := &port{}
		test(t, p, New(p))
	})
}

func TestStaleOutputIsSkipped(t *testing.T) {
	withAgent(t, func(t *testing.T, p *port, c *Client) {
		p.noise = "\xFF{\"return\": 1}\n{\"return\": []}\n\xFF" + strings.Repeat("x", 1000) + "\xFF{\"ret"
		found, err := c.Addresses(t.Context())
		require.NoError(t, err)
		require.Equal(t, "[192.0.2.7 2001:db8::7]", fmt.Sprint(found))
	})
}

func TestBadAnswers(t *testing.T) {
	withAgent(t, func(t *testing.T, p *port, c *Client) {
		const command = "guest-network-get-interfaces"
		for reply, want := range map[string]error{
			"": ErrSilent, `{"return": [`: ErrSilent,
			"\n": ErrReply, "{}\n": ErrReply, "{\"return\": 7}\n": ErrReply,
			`{"return": [` + strings.Repeat(" ", MaxReply) + "]}\n":                      ErrReply,
			`{"error": {"desc": "\u001b[2J\u009b` + strings.Repeat("a", 9999) + "\"}}\n": ErrRefused,
		} {
			p.Override(command, reply)
			begin := time.Now()
			_, err := c.Addresses(t.Context())
			require.ErrorIs(t, err, want)
			require.Regexp(t, `^[ -~]{1,200}$`, err.Error())
			require.LessOrEqual(t, time.Since(begin), ReplyTimeout)
		}
		many := `{"ip-address": "2001:db8::1%\u001b"}, {"ip-address": "\n"}`
		for i := range 100 {
			many += fmt.Sprintf(`, {"ip-address": "10.0.0.%d"}`, i)
		}
		p.Override(command, `{"return": [{"ip-addresses": [`+many+"]}]}\n")
		found, err := c.Addresses(t.Context())
		require.NoError(t, err)
		require.Len(t, found, MaxAddresses)
		require.True(t, found[MaxAddresses-1].Is4())
	})
}

func TestNoFreezeIsSentToASilentAgent(t *testing.T) {
	withAgent(t, func(t *testing.T, p *port, c *Client) {
		p.Override("guest-sync-delimited", "")
		require.ErrorIs(t, c.Freeze(t.Context()), ErrSilent)
		p.closed = true
		require.ErrorIs(t, c.Freeze(t.Context()), ErrAbsent)
		require.Empty(t, p.Commands())
		require.False(t, c.NeedsThaw())
	})
}

func TestThawIsOwedUntilItIsConfirmed(t *testing.T) {
	withAgent(t, func(t *testing.T, p *port, c *Client) {
		require.NoError(t, c.Freeze(t.Context()))
		require.NoError(t, c.Thaw(t.Context()))
		require.Equal(t, []string{"guest-fsfreeze-freeze"}, p.Commands(), "the freeze is still needed")
		c.Release()
		p.Override("guest-fsfreeze-thaw", "")
		require.ErrorIs(t, c.Thaw(t.Context()), ErrSilent)
		require.True(t, c.NeedsThaw())
		p.Restore()
		require.NoError(t, c.Thaw(t.Context()))
		require.False(t, c.NeedsThaw())

		p.Override("guest-fsfreeze-freeze", "")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.ErrorIs(t, c.Freeze(ctx), context.DeadlineExceeded)
		require.NoError(t, c.Thaw(t.Context()))
		frozen, _ := p.State()
		require.False(t, frozen)
	})
}
