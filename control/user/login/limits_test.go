package login

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/v1"
	lt "ringo/testkit/logintest"
	"ringo/testkit/memnet"
	"ringo/testkit/tier"
)

func TestOnlyConfiguredHostsAreReached(t *testing.T) {
	const other = "127.0.0.99:8443"
	for _, endpoint := range []string{"token_endpoint", "jwks_uri", "userinfo_endpoint"} {
		inMemory(t, endpoint, func(t *testing.T, l net.Listener, n *memnet.Network) {
			i := lt.ServeIssuer(t, l)
			i.Set(lt.Behavior{Claims: ann("groups", nil), Discovery: lt.Object{endpoint: "https://" + other + "/x"}})
			var reached atomic.Bool
			definition := sso(i.URL, i.CA)
			m := managerOf(t, definition, func(ctx context.Context, network, address string) (net.Conn, error) {
				reached.CompareAndSwap(false, address == other)
				return n.Dial(ctx, network, address)
			})
			_, err := enterAt(t, m, i)
			require.False(t, reached.Load())
			if endpoint == "userinfo_endpoint" {
				require.ErrorIs(t, err, ErrNoGroup)
			} else {
				_, err = m.Test(t.Context(), "sso", "")
				require.ErrorContains(t, err, `endpoint on "`+other)
			}
			definition.Hosts = []string{other}
			_, _ = enterAt(t, m, i) // nothing listens there
			require.True(t, reached.Load())
		})
	}
}

func TestTinyElementsCostLittleMemory(t *testing.T) {
	inMemory(t, "LDAP", func(t *testing.T, l net.Listener, n *memnet.Network) {
		dc, answer := lt.ServeController(t, l), "\x30\x80"+strings.Repeat("\x04\x00", maxAnswer/2)
		dc.Fail(func(c io.ReadWriter) { _, _ = io.WriteString(c, answer) })
		m := managerOf(t, corp(dc.CA, "ldaps://127.0.0.99"), n.Dial)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := m.Password(t.Context(), "corp", "ann", lt.Password("ann"))
		runtime.ReadMemStats(&after)
		require.Error(t, err)
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(8<<20))
	})
}

// distantConn delivers what is written after a delay, in order.
type distantConn struct {
	net.Conn
	delay time.Duration
	last  chan struct{} // closed when the last write has arrived
}

func (c *distantConn) Write(p []byte) (int, error) {
	data, before, done := bytes.Clone(p), c.last, make(chan struct{})
	c.last = done
	time.AfterFunc(c.delay, func() {
		defer close(done)
		if before != nil {
			<-before
		}
		_, _ = c.Conn.Write(data)
	})
	return len(p), nil
}

func TestManyGroupsOfDistantControllers(t *testing.T) {
	inMemory(t, "150 ms", func(t *testing.T, l net.Listener, n *memnet.Network) {
		const server = "ldaps://127.0.0.99"
		dc := lt.ServeController(t, l)
		dc.Set("ann", operator)
		definition := corp(dc.CA, server, server, server, server)
		for i := len(definition.Groups); i < 32; i++ {
			definition.Groups = append(definition.Groups, bundle.LoginGroup{Name: lt.GroupDN(fmt.Sprint(i)), Role: v1.RoleAdminister})
		}
		m := managerOf(t, definition, func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := n.Dial(ctx, network, address)
			return &distantConn{Conn: c, delay: 150 * time.Millisecond}, err
		})
		g, err := m.Password(t.Context(), "corp", "ann", lt.Password("ann"))
		require.NoError(t, err)
		require.Equal(t, v1.RoleOperate, recheck(t, g))
	})
}

// Two people in different branches have one uid, and log in by their mail addresses.
func TestSlapdSharedUIDGivesNoGroup(t *testing.T) {
	tier.Long(t)
	s := lt.StartSlapd(t, "../../../build")
	add := func(name string) {
		s.Add("cn="+name+","+lt.Base, "objectClass", "inetOrgPerson", "sn", name, "uid", "smith", "mail", name+"@example.org", "userPassword", lt.Password(name))
	}
	s.Add(lt.GroupDN("ops"), "objectClass", "posixGroup", "gidNumber", "1", "memberUid", "smith")
	definition := corp(s.CA, "ldaps://127.0.0.1:"+s.TLSPort)
	definition.NameFrom = "mail"
	m := managerOf(t, definition, nil)
	add("ann")
	_, err := m.Password(t.Context(), "corp", "ann@example.org", lt.Password("ann"))
	require.NoError(t, err)
	add("eve")
	_, err = m.Password(t.Context(), "corp", "eve@example.org", lt.Password("eve"))
	require.Equal(t, ErrNoGroup, err)
}
