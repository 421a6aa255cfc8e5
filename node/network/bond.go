package network

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/network/ether"
	"ringo/network/lacp"
	"ringo/network/lldp"
	vswitch "ringo/network/switch"
)

// bonded is the running bond of a network.
type bonded struct {
	links []*uplink   // in the order of Uplinks
	lacp  *lacp.Group // nil without LACP
	made  time.Time
	life  context.Context // of LACP and LLDP
	end   context.CancelFunc
}

// uplink is a NIC as a member of its network's bond.
type uplink struct {
	*vswitch.Uplink
	nic    *NIC
	agent  *lldp.Agent
	heard  atomic.Pointer[heard] // the last LACPDU, on a network without LACP
	strays strays
}

// heard is an LACPDU that nobody answers.
type heard struct {
	from lacp.Info
	at   time.Time
}

var hashLayers = map[bundle.BondHash]ether.Layers{
	bundle.HashLayer2: ether.Layer2, bundle.HashLayer23: ether.Layer23, bundle.HashLayer34: ether.Layer34,
}

// startBond connects the NICs of a network, runs LACP if it is set to that, and hands LACP and LLDP
// their frames.
func (m *Manager) startBond(w *Network) {
	w.made = time.Now()
	w.life, w.end = context.WithCancel(m.open)
	for _, nic := range w.nics {
		w.links = append(w.links, &uplink{Uplink: w.AddUplink(nic.Link), nic: nic})
	}
	if w.def.Bond.Mode == bundle.BondLACP && len(w.links) > 0 {
		w.lacp = lacp.New(w.lacpConfig(m.imported.Load()))
	}
	for i, u := range w.links {
		u.agent = m.newAgent(w, u)
		u.OnReserved(func(f *ether.Frame) {
			u.agent.Receive(f)
			if w.lacp != nil {
				w.lacp.Receive(i, f)
			} else if from, ok := lacp.Sender(f); ok {
				u.heard.Store(&heard{from, time.Now()})
			}
		})
		if w.lacp != nil {
			u.OnChange(func() { w.lacp.LinkChanged(i) })
		}
	}
	if w.lacp != nil {
		go func() {
			defer m.env.Log.Recover("LACP of network " + w.Name)
			w.lacp.Run(w.life)
		}()
	}
}

// stopBond gives the NICs back.
func (w *Network) stopBond() {
	w.end()
	for _, u := range w.links {
		u.Remove()
	}
}

// keepsBond reports whether the bond of a network can serve its successor as it runs.
func (w *Network) keepsBond(next *Network) bool {
	was, is := w.def.Bond.Complete(), next.def.Bond.Complete()
	return w.sameNICs(next) && was.Mode == is.Mode && was.Rate == is.Rate &&
		(is.Mode != bundle.BondLACP || !slices.ContainsFunc(w.nics, func(c *NIC) bool { return w.tooSmall(c) != next.tooSmall(c) }))
}

// sameNICs compares by name and address: the list of NICs is copied when one comes or goes.
func (w *Network) sameNICs(other *Network) bool {
	return slices.EqualFunc(w.nics, other.nics, func(a, b *NIC) bool { return a.Name == b.Name && a.MAC == b.MAC })
}

// lacpConfig describes the bond to LACP. kept is nil unless a live restart has started the node.
func (w *Network) lacpConfig(kept *State) lacp.Config {
	c := lacp.Config{System: w.links[0].nic.MAC, Fast: w.def.Bond.Rate == bundle.LACPFast, Changed: w.useLinks}
	for _, u := range w.links {
		link := lacp.Link{MAC: u.nic.MAC, Up: u.nic.Up, Send: u.Emit, Reserve: w.tooSmall(u.nic)}
		if kept != nil {
			link.Partner = kept.Partners[u.nic.Name]
		}
		c.Links = append(c.Links, link)
	}
	return c
}

// tooSmall reports whether an uplink would lose packets that another one carries.
func (w *Network) tooSmall(nic *NIC) bool {
	largest := 0
	for _, o := range w.nics {
		largest = max(largest, o.Features().MTU)
	}
	return nic.Features().MTU < min(largest, w.linkMTU)
}

// useLinks tells the switch what LACP allows. Links without a partner are the fallback.
func (w *Network) useLinks(status []lacp.Status) {
	uses := map[*vswitch.Uplink]vswitch.Use{}
	for i, s := range status {
		use := vswitch.Blocked
		switch {
		case s.Actor.Flags.Has(lacp.Distributing):
			use = vswitch.Distributing
		case s.Actor.Flags.Has(lacp.Collecting):
			use = vswitch.Collecting
		case s.Individual():
			use = vswitch.Backup
		}
		uses[w.links[i].Uplink] = use
	}
	w.SetUses(uses)
}

// MemberState says whether an uplink carries traffic, or why not.
type MemberState string

// The states.
const (
	Active      MemberState = "active"
	Standby     MemberState = "standby"
	Down        MemberState = "down"
	Negotiating MemberState = "negotiating"
	NoPartner   MemberState = "no-partner"
	Looped      MemberState = "looped"
)

var lacpStates = map[lacp.State]MemberState{
	lacp.Down: Negotiating, lacp.Aggregated: Negotiating, // for a moment after a change of the link
	lacp.Negotiating: Negotiating, lacp.Standby: Standby, lacp.NoPartner: NoPartner, lacp.Looped: Looped,
}

// Bond describes how a network uses its uplinks now.
type Bond struct {
	bundle.Bond
	Fallback bool // no LACP partner answers, and one uplink serves as a plain link
	Members  []Member
}

// Member is an uplink of a Bond.
type Member struct {
	NIC     string
	State   MemberState
	Partner *lacp.Info    // nil if no LACPDUs arrive
	Stats   vswitch.Stats // Sent came from outside
}

// Bond describes the uplinks.
func (w *Network) Bond() Bond {
	b := Bond{Bond: w.def.Bond.Complete()}
	for i, u := range w.links {
		x, active := Member{NIC: u.nic.Name, State: Standby, Stats: u.Stats()}, u.Active()
		if w.lacp != nil {
			s := w.lacp.Status()[i]
			x.State = lacpStates[s.State]
			if s.State != lacp.Down && s.State != lacp.NoPartner {
				x.Partner = &s.Partner
			}
			b.Fallback = b.Fallback || active && s.Individual()
		} else if h := u.heard.Load(); h != nil && time.Since(h.at) < lacp.LongTimeout {
			x.Partner = &h.from
		}
		if !u.nic.Up() {
			x.State, x.Partner = Down, nil
		} else if active {
			x.State = Active
		}
		b.Members = append(b.Members, x)
	}
	return b
}
