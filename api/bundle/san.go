package bundle

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/storage/share"
)

// SAN is one of these: an iSCSI target, a Fibre Channel or SAS array, or an
// NVMe/TCP subsystem, whose namespaces count as LUNs. For cluster pools, an NFS
// share is represented as a SAN too.
type SAN struct {
	Name      string
	NFS       share.Address // set for an NFS share; of the other fields, only Name and Site are then set
	Site      string        // where the target stands; "": not stated
	Portals   []string      // HOST:PORT, each a path to it
	WWPNs     []uint64      // the target ports of a Fibre Channel or SAS array, which uses none of the fields below
	Target    string        // the target's iSCSI name or NQN
	Initiator string        // the node's iSCSI name or NQN; "": derived from the node's name
	// iSCSI names are stored in lower case. These fields keep the original
	// spelling if it differs, because some targets compare names exactly.
	TargetAsWritten, InitiatorAsWritten string
	// CHAP credentials of the initiator and, for mutual CHAP, of the target.
	User, Secret             string
	TargetUser, TargetSecret string
	Digests                  bool // CRC32C digests
	Sessions                 int  // of iSCSI, for each LUN and portal; 0: one
}

// NVMe reports whether the SAN speaks NVMe/TCP.
func (s *SAN) NVMe() bool { return isNQN(s.Target) }

// IsShare reports whether the SAN represents an NFS share, whose LUNs are
// files.
func (s *SAN) IsShare() bool { return s.NFS.Host != "" }

// Identity returns a text that is equal for two entries that describe the same
// SAN. It is normally the target's name. An array with WWPNs is identified by
// the entry's name, because no other SAN may list one of its ports.
func (s *SAN) Identity() string {
	switch {
	case len(s.WWPNs) > 0:
		return "wwpns " + s.Name
	case s.IsShare(): // its server may get another address
		return "share " + s.Name + " " + s.NFS.Path
	}
	return strings.ToLower(s.Target)
}

func isNQN(name string) bool { return strings.HasPrefix(name, "nqn.") }

// HiddenSecret replaces a secret in output. In input it means that the stored secret stays.
const HiddenSecret = "(hidden)"

// SecretKeys returns the keys in the sections san and shares whose values are
// secrets.
func SecretKeys() []string { return []string{"secret", "target-secret"} }

// Limits of the schema.
const (
	MaxSANs    = 64
	MaxPortals = 8
	MaxWWPNs   = 16
	MaxUnit    = 16383
	maxSecret  = 255
	// The sessions of a LUN: by one portal, and by all.
	maxSessions, maxLUNSessions = 4, 16
)

var sanKeys = []key[SAN]{
	// Unique in the bundle. Required.
	{"name", func(f field, s *SAN) { s.Name = f.word(63) }},
	// The site in which the target stands, named as in `node.site`.
	{"site", func(f field, s *SAN) { s.Site = f.word(maxSite) }},
	// Each is one path. The default port is 3260 for iSCSI and 4420 for NVMe/TCP. Required without `wwpns`.
	{"portals", func(f field, s *SAN) {
		for _, e := range f.words(MaxPortals) {
			s.Portals = append(s.Portals, e.portal())
		}
	}},
	// The ports of a Fibre Channel or SAS array, as 16 hexadecimal digits with
	// or without colons. Such an entry may have no other keys than `name` and
	// `site`.
	{"wwpns", func(f field, s *SAN) {
		for _, e := range f.words(MaxWWPNs) {
			s.WWPNs = append(s.WWPNs, e.wwpn())
		}
	}},
	// The target's name. A name that begins with `nqn.` selects NVMe/TCP. iSCSI
	// names are sent in lower case and, if the target refuses that, as written.
	// Required without `wwpns`.
	{"target", func(f field, s *SAN) { s.Target, s.TargetAsWritten = f.sanName() }},
	// This node's name at the target; unique among nodes. Default: `iqn.2026-01.local.ringo:` or `nqn.2026-01.local.ringo:`, and the node's name.
	{"initiator", func(f field, s *SAN) { s.Initiator, s.InitiatorAsWritten = f.sanName() }},
	// The node's CHAP user. This key and the next three are for iSCSI only.
	{"user", func(f field, s *SAN) { s.User = f.secret(false) }},
	// The user's secret.
	{"secret", func(f field, s *SAN) { s.Secret = f.secret(true) }},
	// The target's user, for mutual CHAP.
	{"target-user", func(f field, s *SAN) { s.TargetUser = f.secret(false) }},
	// The target's secret, which must differ from `secret`.
	{"target-secret", func(f field, s *SAN) { s.TargetSecret = f.secret(true) }},
	// Header and data digests. A target without them is refused unless this is `false`. Default: `true`.
	{"digests", func(f field, s *SAN) { s.Digests = f.boolean() }},
	// iSCSI sessions for each LUN and portal; at most 16 for a LUN. Default: 1.
	{"sessions", func(f field, s *SAN) { s.Sessions = f.integer(1, maxSessions) }},
}

func (f field) sans() []SAN {
	owners := map[uint64]string{}
	return unique(f, MaxSANs, sanKeys, SAN{Digests: true}, []string{"name"}, func(s *SAN) string { return s.Name }, func(e field, s *SAN, lines map[string]int) {
		e.checkSAN(s, lines)
		for _, n := range s.WWPNs {
			if owner, taken := owners[n]; taken && n != 0 {
				msg := fmt.Sprintf("SAN %s has the port %s already", quote(owner), FormatWWPNs([]uint64{n})[0])
				e.d.report(&Problem{Line: lines["wwpns"], Key: joinKey(e.key, "wwpns"), Err: ErrDuplicate, Msg: msg})
			}
			owners[n] = s.Name
		}
	})
}

// checkSAN gives portals the default port, and reports conflicts among the keys of a SAN.
func (f field) checkSAN(s *SAN, lines map[string]int) {
	port := "3260"
	if s.NVMe() {
		port = "4420"
	}
	for i, p := range s.Portals {
		if strings.HasSuffix(p, ":") {
			s.Portals[i] += port
		}
	}
	say := func(key, msg string) {
		line := lines[key]
		if line == 0 {
			line = f.node.Line
		}
		f.d.report(&Problem{Line: line, Key: joinKey(f.key, key), Err: ErrValue, Msg: msg})
	}
	has := func(key string) bool { return lines[key] != 0 }
	if has("wwpns") {
		for _, k := range sanKeys {
			if has(k.name) && !slices.Contains([]string{"name", "site", "wwpns"}, k.name) {
				say(k.name, "a SAN with wwpns is reached by Fibre Channel or SAS; remove "+k.name)
			}
		}
		if len(s.WWPNs) == 0 {
			say("wwpns", "it needs at least one port of the array")
		}
		return
	}
	for _, key := range []string{"portals", "target"} {
		if !has(key) {
			field{f.d, joinKey(f.key, key), f.node}.problem(ErrMissing, "it needs name and portals and target, or name and wwpns")
		}
	}
	chap := slices.DeleteFunc([]string{"user", "secret", "target-user", "target-secret"}, func(key string) bool { return !has(key) })
	switch {
	case s.NVMe() && len(chap) > 0:
		say(chap[0], "CHAP is for iSCSI, and Ringo has no authentication for NVMe/TCP; remove "+strings.Join(chap, ", "))
	case s.NVMe() && has("sessions"):
		say("sessions", "it is for iSCSI, and NVMe/TCP opens further connections under load; remove it")
	case s.Sessions*len(s.Portals) > maxLUNSessions:
		say("sessions", fmt.Sprintf("%d by each of %d portals are more than %d", s.Sessions, len(s.Portals), maxLUNSessions))
	case s.Target != "" && s.Initiator != "" && s.NVMe() != isNQN(s.Initiator):
		say("initiator", "target and initiator are both NQNs, for NVMe/TCP, or both iSCSI names")
	case has("user") != has("secret"):
		say("user", "user and secret belong together; give both, or neither")
	case has("target-user") != has("target-secret"):
		say("target-user", "target-user and target-secret belong together; give both, or neither")
	case has("target-user") && !has("user"):
		say("target-user", "a target proves itself only to a node that does; add user and secret")
	case has("secret") && s.Secret == s.TargetSecret && s.Secret != "":
		say("target-secret", "it is the same as secret, so anybody could answer for the target with the node's own words; choose another one")
	}
}

// secret reads a secret or its user name. Messages never quote the value.
func (f field) secret(hidden bool) string {
	const what = "a text of 1 to 255 characters"
	if f.node.Kind != yaml.ScalarNode || f.absent() {
		f.problem(ErrType, "expected %s", what)
		return ""
	}
	s := f.node.Value
	switch {
	case hidden && s == HiddenSecret:
		f.problem(ErrValue, "%s is the placeholder of a hidden secret, and there is none of this name; write the secret itself", HiddenSecret)
	case s == "" || len(s) > maxSecret || strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r == 0x7f }):
		f.problem(ErrValue, "found %d characters, or one that is none for people; expected %s", len(s), what)
	}
	return s
}

// portal parses the address of a target's portal. If the address has no port,
// the result ends in a colon.
func (f field) portal() string {
	const what = "the name or IP address of a SAN's portal, such as 192.168.50.10 or 192.168.50.10:3260"
	s, ok := f.scalar(what)
	if !ok {
		return ""
	}
	host, port, err := net.SplitHostPort(s)
	n, portErr := strconv.ParseUint(port, 10, 16)
	badPort := err == nil && (portErr != nil || n == 0)
	if err != nil { // there is no port
		host = strings.TrimSuffix(strings.TrimPrefix(s, "["), "]")
	}
	a, err := netip.ParseAddr(host)
	if badPort || err == nil && !isUnicast(a) || err != nil && (len(host) > 253 || !isWord(host)) {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
		return ""
	}
	return net.JoinHostPort(host, port)
}

// wwpn reads a WWPN or a SAS address.
func (f field) wwpn() uint64 {
	const what = "the WWPN or SAS address of an array's port: 16 hexadecimal digits, such as 50:06:01:60:3e:a0:12:34"
	s, ok := f.scalar(what)
	digits := strings.ReplaceAll(strings.TrimPrefix(strings.ToLower(s), "0x"), ":", "")
	n, err := strconv.ParseUint(digits, 16, 64)
	if ok && (err != nil || len(digits) != 16 || n == 0) {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
		return 0
	}
	return n
}

// FormatWWPNs writes WWPNs as switches and arrays show them.
func FormatWWPNs(all []uint64) (texts []string) {
	for _, n := range all {
		texts = append(texts, net.HardwareAddr(binary.BigEndian.AppendUint64(nil, n)).String())
	}
	return texts
}

// sanName parses the name of a target or an initiator. It returns an iSCSI name
// in lower case, and also the original spelling if that has capitals. It
// returns an NQN unchanged.
func (f field) sanName() (name, written string) {
	const what = "an iSCSI name such as iqn.2026-01.org.example:disks, or an NQN, which begins with nqn."
	s, ok := f.scalar(what)
	if !ok {
		return "", ""
	}
	if lower := strings.ToLower(s); lower != s && !isNQN(s) {
		s, written = lower, s
	}
	known := slices.ContainsFunc([]string{"iqn.", "eui.", "naa.", "nqn."}, func(p string) bool { return strings.HasPrefix(s, p) && s != p })
	if !known || len(s) > 223 || strings.ContainsFunc(s, func(r rune) bool { return r <= ' ' || r == '=' || r == ',' || r >= 0x7f }) {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
	}
	return s, written
}

// lun reads a LUN as SAN/NUMBER.
func (f field) lun() string {
	const what = "a LUN as SAN/NUMBER, such as array/1"
	s, ok := f.scalar(what)
	name, number, both := strings.Cut(s, "/")
	n, err := strconv.ParseUint(number, 10, 16)
	if ok && (!both || !isWord(name) || len(name) > 63 || err != nil || n > MaxUnit) {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
		return ""
	}
	return name + "/" + strconv.FormatUint(n, 10)
}

// Unit splits Disk.SAN into the SAN's name and the LUN.
func (b *Bundle) Unit(full string) (s *SAN, number uint16, ok bool) { return unitIn(b.SANs, full) }

// PoolSANs returns everything that can hold the LUNs of cluster pools: the
// SANs, followed by the NFS shares represented as SANs.
func (b *Bundle) PoolSANs() []SAN {
	all := slices.Clip(b.SANs)
	for _, s := range b.Shares {
		if a, err := share.ParseURL(s.URL); err == nil && a.Scheme == share.NFS {
			all = append(all, SAN{Name: s.Name, Site: s.Site, NFS: a})
		}
	}
	return all
}

// PoolUnit looks up a LUN by its full name, as Unit does, but also finds LUNs
// on NFS shares.
func (b *Bundle) PoolUnit(full string) (s *SAN, number uint16, ok bool) {
	return unitIn(b.PoolSANs(), full)
}

func unitIn(all []SAN, full string) (s *SAN, number uint16, ok bool) {
	name, text, _ := strings.Cut(full, "/")
	i := slices.IndexFunc(all, func(s SAN) bool { return s.Name == name })
	n, err := strconv.ParseUint(text, 10, 16)
	if i < 0 || err != nil {
		return nil, 0, false
	}
	return &all[i], uint16(n), true
}

// SameUnit reports whether two names, as SAN/NUMBER, mean the same LUN.
func (b *Bundle) SameUnit(x, y string) bool {
	s, m, ok := b.PoolUnit(x)
	t, n, also := b.PoolUnit(y)
	return ok && also && m == n && s.Identity() == t.Identity()
}
