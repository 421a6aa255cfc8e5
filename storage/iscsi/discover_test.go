package iscsi

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/iscsi/memtarget"
	"ringo/storage/iscsi/pdu"
)

func TestDiscovery(t *testing.T) {
	const a, b = "iqn.2026-01.org.example:a", "iqn.2026-01.org.example:b"
	text := strings.Join([]string{
		"TargetAddress=192.0.2.9", "TargetName=" + a, "TargetAddress=192.0.2.1:3260,1", "TargetAddress=[2001:db8::1],2", "TargetAddress=192.0.2.1,3",
		"TargetName=iqn.\x1b[2J", "TargetAddress=192.0.2.8", "Padding=" + strings.Repeat("x", 20000), "TargetName=" + b, "",
	}, "\x00")
	simulate(t, "in several PDUs", func(t *testing.T) {
		_, c := newTarget(t, 1, func(target *memtarget.Target) { target.SendTargets = text })
		all, err := Discover(t.Context(), c)
		require.NoError(t, err)
		require.Equal(t, []block.Target{{Name: a, Portals: []string{"192.0.2.1:3260", "[2001:db8::1]:3260"}}, {Name: b}}, all)
	})
	for want, change := range map[string]func(*memtarget.Target){
		"has no end": func(target *memtarget.Target) { target.SendTargets = strings.Repeat(text, 20) },
		"deadline": func(target *memtarget.Target) {
			target.Misbehave = func(h *pdu.Header) memtarget.Fault {
				return map[pdu.Op]memtarget.Fault{pdu.TextReq: memtarget.Lose}[h.Op()]
			}
		},
	} {
		simulate(t, want, func(t *testing.T) {
			_, c := newTarget(t, 1, change)
			_, err := Discover(t.Context(), c)
			require.ErrorContains(t, err, want)
		})
	}
}

func TestTgtDiscovery(t *testing.T) {
	g, c := startTgt(t)
	for tid := 2; tid <= 60; tid++ { // more than a PDU of tgt holds
		require.NoError(t, g.Run(fmt.Sprintf("--op new --mode target --tid %d -T iqn.2026-01.org.example:%0180d", tid, tid)))
		require.NoError(t, g.Run(fmt.Sprintf("--op bind --mode target --tid %d -I ALL", tid)))
	}
	all, err := Discover(t.Context(), c)
	require.NoError(t, err)
	require.Len(t, all, 60)
	require.Contains(t, all, block.Target{Name: g.Name, Portals: []string{g.Portal}})

	require.NoError(t, g.Run("--op new --mode account --user finder --password discoverysecret"))
	require.NoError(t, g.Run("--op bind --mode account --user finder"))
	for secret, want := range map[string]error{"": ErrAuth, "another secret": ErrAuth, "discoverysecret": nil} {
		c.Auth = (Auth{})
		if secret != "" {
			c.Auth = Auth{User: "finder", Secret: secret}
		}
		_, err = Discover(t.Context(), c)
		require.ErrorIs(t, err, want, secret)
	}
}
