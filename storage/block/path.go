package block

import "time"

// Path is the status of one path to a LUN.
type Path struct {
	Portal string
	State  string // active, slower, standby, or down
	Why    string // why it is down, or is avoided although it is up
}

// Target is an iSCSI target or an NVMe subsystem, as a portal lists it. Its fields are untrusted text from the portal.
type Target struct {
	Name    string
	Portals []string // HOST:PORT
}

// Unit is a LUN or a namespace as one portal of a target lists it.
type Unit struct {
	Number uint16
	Info   Info // its Size is 0 if the portal does not tell it
	Path   Path
}

// Penalty is the time for which a path that has failed commands is avoided. The zero value has none.
type Penalty struct {
	Why    error
	until  time.Time
	length time.Duration
}

// maxPenalty is the longest penalty, and the time without one after which the next is short again.
const maxPenalty = 30 * time.Minute

// Impose starts a penalty of at least a length, or restarts one that is running. After a recent one it
// is twice as long.
func (p *Penalty) Impose(why error, least time.Duration) {
	now := time.Now()
	switch {
	case now.Sub(p.until) > maxPenalty:
		p.length = least
	case now.Before(p.until):
		p.length = max(p.length, least)
	default:
		p.length = min(max(2*p.length, least), maxPenalty)
	}
	p.Why, p.until = why, now.Add(p.length)
}

// Active reports whether the path is to be avoided now.
func (p *Penalty) Active() bool {
	if p.Why != nil && !time.Now().Before(p.until) {
		p.Why = nil
	}
	return p.Why != nil
}
