package network

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/internal/wait"
)

const (
	// standardMTU is the smallest that a card is set to. A smaller one would save nothing.
	standardMTU = 1500
	// relinkLimit is how long a card may take to change its MTU, and to get its link and its place in the bond back.
	relinkLimit = 30 * time.Second
	relinkPoll  = 100 * time.Millisecond
	// relinkRest lets the physical switch use a link that has returned, before the next one goes down.
	relinkRest = 2 * time.Second
)

// adjustableCard is a NIC that receives small frames faster while its own MTU is small, as one in a driver VM does.
// A change of that MTU takes its link down for some seconds.
type adjustableCard interface {
	// CardMTU returns the MTU in force; 0 if it cannot be changed.
	CardMTU() int
	// SetCardMTU returns before the change.
	SetCardMTU(mtu int)
}

// cardMTU returns the MTU that an uplink of the network needs. card is nil unless the NIC's MTU can be changed.
func (w *Network) cardMTU(nic *NIC) (card adjustableCard, mtu int) {
	card, ok := nic.Link.(adjustableCard)
	if !ok || card.CardMTU() == 0 {
		return nil, 0
	}
	return card, min(max(w.linkMTU, standardMTU), nic.Features().MTU)
}

// relinkWarning says that a new MTU of an uplink will interrupt the network; "" if it will not.
func (w *Network) relinkWarning(nic *NIC) string {
	card, mtu := w.cardMTU(nic)
	if card == nil || card.CardMTU() == mtu || !nic.Up() {
		return ""
	}
	if slices.ContainsFunc(w.nics, func(other *NIC) bool { return other.Name != nic.Name && other.Up() }) {
		return ""
	}
	return fmt.Sprintf("network %s: its only link, %s, goes down for some seconds while the card changes to the MTU %d", w.Name, nic.Name, mtu)
}

// HasAdjustableCards reports whether any change of the networks can have Interruptions.
func (m *Manager) HasAdjustableCards() bool {
	return slices.ContainsFunc(m.NICs(), func(nic NIC) bool {
		_, ok := nic.Link.(adjustableCard)
		return ok
	})
}

// Interruptions has a warning for each network whose only link would go down if list were applied.
func (m *Manager) Interruptions(list []bundle.Network) (warnings []string) {
	next, _ := newNetworks(list, m.NICs(), m.List())
	for _, w := range next {
		for _, nic := range w.nics {
			if warning := w.relinkWarning(nic); warning != "" {
				warnings = append(warnings, warning)
			}
		}
	}
	return warnings
}

// cardFitter gives cards the MTUs that their networks need. It changes one card of the node at a time, so that a bond
// keeps a link, and so does a node with two heartbeat networks.
type cardFitter struct {
	manager *Manager
	mu      sync.Mutex
	running bool
	again   bool // the networks have changed since the present pass began
}

// start fits the cards in the background. booting says that nothing uses the networks yet.
func (f *cardFitter) start(booting bool) {
	if booting {
		f.fitAtOnce()
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.again = true
	if !f.running {
		f.running = true
		go f.run()
	}
}

func (f *cardFitter) fitAtOnce() {
	for _, w := range f.manager.List() {
		for _, nic := range w.nics {
			if card, mtu := w.cardMTU(nic); card != nil {
				card.SetCardMTU(mtu)
			}
		}
	}
}

func (f *cardFitter) run() {
	defer f.manager.env.Log.Recover("the change of the NICs' MTUs")
	for f.takePass() {
		for _, nic := range f.manager.NICs() {
			f.fit(nic.Name)
		}
	}
}

// takePass reports whether another pass is due. If not, the caller ends.
func (f *cardFitter) takePass() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.running, f.again = f.again, false
	return f.running
}

// fit sets the MTU of one NIC, and waits until its link is back. A NIC without a network keeps its MTU.
func (f *cardFitter) fit(name string) {
	m := f.manager
	w, i := m.uplinkNamed(name)
	if w == nil {
		return
	}
	nic := w.nics[i]
	card, mtu := w.cardMTU(nic)
	if card == nil {
		return
	}
	if card.CardMTU() == mtu || !nic.Up() {
		card.SetCardMTU(mtu)
		return
	}
	if warning := w.relinkWarning(nic); warning != "" {
		m.env.Log.Warnf("%s", warning)
	} else {
		m.env.Log.Infof("network %s: %s leaves the bond for some seconds while the card changes to the MTU %d", w.Name, name, mtu)
	}
	wasUsable := m.isUsable(name)
	card.SetCardMTU(mtu)
	switch {
	case f.await(func() bool { return card.CardMTU() == mtu && nic.Up() && (!wasUsable || m.isUsable(name)) }):
		wait.Sleep(m.open, relinkRest)
	case card.CardMTU() != mtu:
		m.env.Log.Errorf("network %s: %s has not taken the MTU %d within %v", w.Name, name, mtu, relinkLimit)
	default:
		m.env.Log.Errorf("network %s: the link of %s has not come back within %v after the change of its MTU", w.Name, name, relinkLimit)
	}
}

// await reports whether a condition has come true within relinkLimit, or the manager was closed.
func (f *cardFitter) await(condition func() bool) bool {
	for range relinkLimit / relinkPoll {
		if !wait.Sleep(f.manager.open, relinkPoll) || condition() {
			return true
		}
	}
	return false
}

// uplinkNamed returns the network that has a NIC as an uplink, and the NIC's index there. The network is nil if there
// is none.
func (m *Manager) uplinkNamed(name string) (*Network, int) {
	for _, w := range m.List() {
		if i := slices.IndexFunc(w.nics, func(nic *NIC) bool { return nic.Name == name }); i >= 0 {
			return w, i
		}
	}
	return nil, 0
}

// isUsable reports whether a NIC carries its network's frames, or could take over at once.
func (m *Manager) isUsable(name string) bool {
	w, i := m.uplinkNamed(name)
	if w == nil {
		return true // nobody waits for it
	}
	state := w.Bond().Members[i].State
	return state == Active || state == Standby
}
