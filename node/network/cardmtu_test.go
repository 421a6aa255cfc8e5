package network

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/node/log"
)

// negotiation is how long a card needs for its link after a reset, as with 10GBASE-T.
const negotiation = 5 * time.Second

// resettingCard resets itself for a new MTU, as Linux's drivers for Intel's and Broadcom's cards do.
type resettingCard struct {
	ether.Link

	mu      sync.Mutex
	mtu     int
	resets  int
	back    time.Time // when the link is up again
	changed func()
}

func newCards(count int) (cards []*resettingCard, nics []NIC) {
	for i := range count {
		link, _ := nettest.Cable()
		cards = append(cards, &resettingCard{Link: link, mtu: 9000})
		nics = append(nics, NIC{Name: fmt.Sprint("eth", i), MAC: ether.MAC{2, 5: byte(i)}, Link: cards[i]})
	}
	return cards, nics
}

func (c *resettingCard) Features() ether.Features { return ether.Features{MTU: 9000} }

func (c *resettingCard) Up() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !time.Now().Before(c.back)
}

func (c *resettingCard) OnChange(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.changed = f
}

func (c *resettingCard) CardMTU() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mtu
}

func (c *resettingCard) SetCardMTU(mtu int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if mtu == c.mtu {
		return
	}
	c.mtu = mtu
	c.resets++
	c.back = time.Now().Add(negotiation)
	if c.changed != nil {
		go c.changed()
		time.AfterFunc(negotiation, c.changed)
	}
}

func (n *natNode) warnings() (all []string) {
	for _, e := range n.env.Log.Since(0) {
		if e.Level >= log.LevelWarn {
			all = append(all, e.Text)
		}
	}
	return all
}

func TestCardsGetTheMTUThatTheirNetworksNeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cards, nics := newCards(4)
		n := newNATNode(t, `networks:
- {name: small, uplinks: eth0, mtu: 1400}
- {name: lan, uplinks: eth1}
- {name: storage, on: lan, vlan: 30, mtu: 4000}
- {name: jumbo, uplinks: eth2, mtu: 9000}`, nics...)
		for i, want := range []int{1500, 4000, 9000, 9000} {
			require.Equal(t, want, cards[i].CardMTU(), "eth%d", i)
		}
		time.Sleep(time.Minute)
		require.Empty(t, n.warnings(), "nothing uses the networks during the boot")
	})
}

func TestABondKeepsALinkWhileItsMTUChanges(t *testing.T) {
	const config = "networks: [{name: lan, uplinks: [eth0, eth1], mtu: %d}]"
	synctest.Test(t, func(t *testing.T) {
		cards, nics := newCards(2)
		n := newNATNode(t, fmt.Sprintf(config, 1500), nics...)
		time.Sleep(time.Minute)
		require.Equal(t, 1500, cards[0].CardMTU())
		keepsLink := func(d time.Duration) {
			for range d / relinkPoll {
				time.Sleep(relinkPoll)
				require.True(t, slices.ContainsFunc(cards, (*resettingCard).Up))
			}
		}
		n.apply(fmt.Sprintf(config, 4000))
		keepsLink(time.Second)
		n.apply(fmt.Sprintf(config, 9000)) // while the first link is down
		keepsLink(time.Minute)
		require.Equal(t, []int{9000, 9000}, []int{cards[0].CardMTU(), cards[1].CardMTU()})
		require.Empty(t, n.warnings())
	})
}

func TestAChangeThatTakesTheOnlyLinkDownWarns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cards, nics := newCards(1)
		n := newNATNode(t, "networks: [{name: lan, uplinks: eth0}]", nics...)
		time.Sleep(time.Minute)
		next := slices.Clone(n.bundle.Networks)
		next[0].Roles = []bundle.Role{bundle.RoleGuests}
		require.Empty(t, n.Interruptions(next))
		require.NoError(t, n.Apply(next))
		time.Sleep(time.Minute)
		require.Equal(t, 1, cards[0].resets, "only that of the boot")

		next = slices.Clone(next)
		next[0].MTU = 9000
		warning := strings.Join(n.Interruptions(next), "\n")
		require.Contains(t, warning, "network lan: its only link, eth0, goes down")
		require.NoError(t, n.Apply(next))
		time.Sleep(time.Minute)
		require.Equal(t, 9000, cards[0].CardMTU())
		require.Equal(t, []string{warning}, n.warnings())
	})
}
