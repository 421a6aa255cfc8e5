package iscsi

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/iscsi/memtarget"
)

func TestAuth(t *testing.T) {
	all := Auth{User: "node1", Secret: "our secret word", TargetUser: "disks", TargetSecret: "its secret word"}
	for _, c := range []struct {
		name   string
		change func(*Auth, *memtarget.Target)
		want   string
	}{
		{"mutual", func(*Auth, *memtarget.Target) {}, ""},
		{"one way", func(a *Auth, _ *memtarget.Target) { a.TargetUser, a.TargetSecret = "", "" }, ""},
		{"wrong secret", func(a *Auth, _ *memtarget.Target) { a.Secret = "another" }, "does not accept who we are"},
		{"none", func(a *Auth, _ *memtarget.Target) { *a = Auth{} }, "does not accept who we are"},
		{"wrong target", func(_ *Auth, t *memtarget.Target) { t.TargetSecret = "a guess" }, "has not proved"},
		{"silent target", func(_ *Auth, t *memtarget.Target) { t.TargetUser = "" }, "has not proved"},
		{"open target", func(_ *Auth, t *memtarget.Target) { t.User = "" }, "want CHAP"},
		{"same secret", func(a *Auth, _ *memtarget.Target) { a.TargetSecret = a.Secret }, "same as ours"},
	} {
		simulate(t, c.name, func(t *testing.T) {
			auth := all
			_, config := newTarget(t, 1, func(target *memtarget.Target) {
				target.User = all.User
				target.Secret = all.Secret
				target.TargetUser = all.TargetUser
				target.TargetSecret = all.TargetSecret
				c.change(&auth, target)
			})
			config.Auth = auth
			d, err := Open(context.Background(), config)
			if c.want != "" {
				require.ErrorContains(t, err, c.want)
				return
			}
			require.NoError(t, err)
			require.NoError(t, d.Close())
		})
	}
}

func TestRefusals(t *testing.T) {
	for _, c := range []struct {
		name   string
		change any
		want   string
	}{
		{"digests", func(t *memtarget.Target) { t.WithoutDigests = true }, "does not check data by CRC32C"},
		{"target", func(c *Config) { c.Target += "x" }, "no target of this name"},
		{"no name", func(c *Config) { c.Target = "disks" }, "want one such as iqn."},
		{"no portal", func(c *Config) { c.Portals = nil }, "no portal"},
		{"bad portal", func(c *Config) { c.Portals = []string{"a b"} }, "want HOST or HOST:PORT"},
		{"small sectors", func(t *memtarget.Target) { t.Unit.Sector = 256 }, "sectors of 256 bytes"},
	} {
		simulate(t, c.name, func(t *testing.T) {
			ofTarget, _ := c.change.(func(*memtarget.Target))
			ofConfig, _ := c.change.(func(*Config))
			if ofTarget == nil {
				ofTarget = func(*memtarget.Target) {}
			}
			_, config := newTarget(t, 1, ofTarget)
			if ofConfig != nil {
				ofConfig(&config)
			}
			_, err := Open(context.Background(), config)
			require.ErrorContains(t, err, c.want)
		})
	}
	simulate(t, "no digests at either end", func(t *testing.T) {
		_, config := newTarget(t, 1, func(t *memtarget.Target) { t.WithoutDigests = true })
		config.WithoutDigests = true
		require.NotZero(t, open(t, config).Info().Size)
	})
}

// TestMutePortal accepts connections and never says a word.
func TestMutePortal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, c := newTarget(t, 0)
		door := listen()
		defer door.Close()
		c.Portals = []string{door.Addr().String()}
		c.timeouts.Connect = 100 * time.Millisecond
		_, err := Open(context.Background(), c)
		require.ErrorContains(t, err, "no answer within 100ms")
	})
}
