package bundle

import "cmp"

// Bond says how a network uses several uplinks. Empty fields have their defaults; see Complete.
type Bond struct {
	Mode BondMode
	Rate LACPRate
	Hash BondHash
}

// BondMode is the kind of a bond.
type BondMode string

// Bond modes.
const (
	BondActiveBackup BondMode = "active-backup"
	BondLACP         BondMode = "lacp"
	BondStatic       BondMode = "static" // a port channel without LACP
)

// LACPRate is how often the partner is asked to send LACPDUs.
type LACPRate string

// LACP rates.
const (
	LACPSlow LACPRate = "slow" // every 30 seconds
	LACPFast LACPRate = "fast" // every second
)

// BondHash names the headers that choose the uplink of a frame.
type BondHash string

// Hash policies.
const (
	HashLayer2  BondHash = "layer2"
	HashLayer23 BondHash = "layer2+3"
	HashLayer34 BondHash = "layer3+4"
)

// Complete returns the bond with its defaults filled in. It clears Rate unless
// the mode is LACP, and Hash unless the mode is LACP or static.
func (b Bond) Complete() Bond {
	switch b.Mode {
	case BondLACP:
		return Bond{BondLACP, cmp.Or(b.Rate, LACPSlow), cmp.Or(b.Hash, HashLayer34)}
	case BondStatic:
		return Bond{Mode: BondStatic, Hash: cmp.Or(b.Hash, HashLayer34)}
	}
	return Bond{Mode: BondActiveBackup}
}

var bondKeys = []key[Network]{
	// `active-backup` uses the first uplink that has a link; `lacp` and `static` use all, in a port channel with or without LACP. Default: `active-backup`.
	{"bond", func(f field, n *Network) { n.Bond.Mode = choice(f, BondActiveBackup, BondLACP, BondStatic) }},
	// With `lacp`: the switch is asked for an LACPDU every 30 s, or every second. An uplink that misses three leaves the bond. Default: `slow`.
	{"lacp-rate", func(f field, n *Network) { n.Bond.Rate = choice(f, LACPSlow, LACPFast) }},
	// In a port channel, what selects a frame's uplink: MAC addresses; MAC and IP addresses; IP addresses and ports. Default: `layer3+4`.
	{"bond-hash", func(f field, n *Network) { n.Bond.Hash = choice(f, HashLayer2, HashLayer23, HashLayer34) }},
}

// checkBond checks that the keys of a network's bond go together.
func (f field) checkBond(n *Network, lines map[string]int) {
	if n.Bond.Mode == BondLACP && len(n.Uplinks) == 0 {
		f.badKey(lines, "bond", "LACP needs NICs, and there are none; add uplinks")
	}
	if n.Bond.Mode == BondStatic && len(n.Uplinks) == 0 {
		f.badKey(lines, "bond", "a port channel needs NICs, and there are none; add uplinks")
	}
	backup := n.Bond.Mode == BondActiveBackup || lines["bond"] == 0
	if backup || n.Bond.Mode == BondStatic {
		f.refuse(lines, "it is only for LACP; add bond: lacp", "lacp-rate")
	}
	if backup {
		f.refuse(lines, "it is only for a port channel; add bond: lacp or bond: static", "bond-hash")
	}
}
