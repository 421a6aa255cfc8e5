package bundle

import (
	"crypto/x509"
	"net/url"
	"strconv"
	"strings"
	"time"

	"ringo/internal/certfile"
)

// This file reads the values that definitions of other servers have in common.

// secretName does not quote what it refuses, which may be the secret itself.
func (f field) secretName() string {
	const what = "the name of a secret; ringoctl secret set stores its value"
	s, ok := f.scalar(what)
	if ok && !IsName(s) {
		f.problem(ErrValue, "expected %s", what)
		return ""
	}
	return s
}

func (f field) certificates() string {
	const what = "certificates in PEM format, from -----BEGIN CERTIFICATE----- on"
	s := f.text(what)
	if !x509.NewCertPool().AppendCertsFromPEM([]byte(s)) { // package strict checks the other blocks of a new text
		f.problem(ErrValue, "%v", certfile.Check(s))
	} else if strings.Contains(s, "PRIVATE KEY-----") {
		f.problem(ErrValue, "it has a private key; give only the certificates")
	}
	return s
}

func (f field) proxy() string {
	const what = "http://HOST:PORT, without credentials"
	s, ok := f.scalar(what)
	if u, err := url.Parse(s); ok && (err != nil || u.Scheme != "http" || u.Hostname() == "" || u.User != nil || len(u.Path) > 1) {
		f.problem(ErrValue, "expected %s", what)
		return ""
	}
	return s
}

// days parses a duration from lo to hi. Unlike durationFrom, it also accepts
// days, such as 30d.
func (f field) days(lo, hi time.Duration) time.Duration {
	number, ok := strings.CutSuffix(strings.NewReplacer(" ", "", "days", "d", "day", "d").Replace(f.node.Value), "d")
	n, err := strconv.ParseUint(number, 10, 16)
	if !ok || err != nil {
		return f.durationFrom(lo, hi)
	}
	if d := time.Duration(n) * day; d >= lo && d <= hi {
		return d
	}
	f.problem(ErrValue, "found %s, expected from %v to %dd", quote(f.node.Value), lo, hi/day)
	return 0
}

// names reads a list of names.
func (f field) names(limit int) (all []string) {
	for _, e := range f.words(limit) {
		all = append(all, e.word(63))
	}
	return all
}

// require reports each of keys that a mapping lacks. lines maps the keys that
// are present to their line numbers.
func (f field) require(lines map[string]int, why string, keys ...string) {
	for _, k := range keys {
		if lines[k] == 0 {
			field{f.d, joinKey(f.key, k), f.node}.problem(ErrMissing, "%s", why)
		}
	}
}

// refuse reports each of some keys that a mapping has.
func (f field) refuse(lines map[string]int, why string, keys ...string) {
	for _, k := range keys {
		if lines[k] != 0 {
			f.d.report(&Problem{Line: lines[k], Key: joinKey(f.key, k), Err: ErrValue, Msg: why})
		}
	}
}
