package bundle

import "time"

// UPS is a node's uninterruptible power supply, which the node monitors through
// a server of Network UPS Tools.
type UPS struct {
	Server string        // HOST:PORT
	Name   string        // on the server
	CA     string        // the certificates in PEM format by which TLS verifies the server; "": no TLS
	Below  time.Duration // the battery runtime below which the shutdown begins
	Scope  UPSScope

	// The shutdown also begins when the charge falls below BelowCharge percent,
	// or after the time After on battery. 0 disables the condition.
	BelowCharge int
	After       time.Duration
}

// UPSScope is what shuts down when a battery runs low.
type UPSScope string

// The scopes.
const (
	UPSCluster UPSScope = "cluster"
	UPSNode    UPSScope = "node"
)

var upsKeys = []key[UPS]{
	// The NUT server, at port 3493 by default. Default: no UPS.
	{"server", func(f field, u *UPS) {
		const what = "the name or IP address of a NUT server, such as 192.168.1.9 or nas.example.org:3493"
		if s, ok := f.scalar(what); ok {
			if u.Server, ok = hostPort(s, "3493"); !ok {
				f.problem(ErrValue, "found %s, expected %s", quote(s), what)
			}
		}
	}},
	// The UPS on that server. Required.
	{"name", func(f field, u *UPS) { u.Name = f.word(63) }},
	// Turns TLS on, and verifies the server. The PEM text, not a file name. Default: no TLS.
	{"ca", func(f field, u *UPS) { u.CA = f.certificates() }},
	// The battery runtime below which the shutdown begins. Default: `10m`.
	{"below", func(f field, u *UPS) { u.Below = f.duration(24 * time.Hour) }},
	// The shutdown also begins on battery below this charge, in percent.
	{"below-charge", func(f field, u *UPS) { u.BelowCharge = f.percent(1, 100) }},
	// The shutdown also begins after this time on battery.
	{"after", func(f field, u *UPS) { u.After = f.durationFrom(time.Second, 24*time.Hour) }},
	// What shuts down. With `node`, the node's HA VMs first migrate to other
	// nodes. Default: `cluster`.
	{"scope", func(f field, u *UPS) { u.Scope = choice(f, UPSCluster, UPSNode) }},
}

// ups reads node.ups; nil if it is empty.
func (f field) ups() *UPS {
	if f.absent() {
		return nil
	}
	u := &UPS{Below: 10 * time.Minute, Scope: UPSCluster}
	if lines := mapping(f, upsKeys, u); lines != nil && (lines["server"] == 0 || lines["name"] == 0) {
		f.problem(ErrMissing, "it needs server and name, as in upsc NAME@SERVER")
	}
	return u
}
