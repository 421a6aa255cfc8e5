package vsphere

import (
	"errors"
	"net/url"
	"strings"
)

// Scheme begins an address.
const Scheme = "vsphere://"

// Address names VMs on a server.
type Address struct {
	User    string // may be empty
	Host    string // with a port, if one is given
	Pattern string // a VM's name or the end of its inventory path, with the wildcards of path.Match
}

// IsAddress reports whether a text has the scheme.
func IsAddress(text string) bool { return strings.HasPrefix(strings.ToLower(text), Scheme) }

// ParseAddress takes vsphere://[USER@]HOST[:PORT]/VM. Its errors do not quote the text, which may have a password.
func ParseAddress(text string) (a Address, err error) {
	malformed := errors.New("an address is vsphere://[USER@]HOST[:PORT]/VM, without a password")
	if !IsAddress(text) {
		return a, malformed
	}
	a.Host, a.Pattern, _ = strings.Cut(text[len(Scheme):], "/")
	if i := strings.LastIndex(a.Host, "@"); i >= 0 {
		a.User, a.Host = a.Host[:i], a.Host[i+1:]
	}
	if !IsHost(a.Host) || a.Pattern == "" || strings.Contains(a.User, ":") {
		return Address{}, malformed
	}
	a.User = unescape(a.User)
	return a, nil
}

// IsHost reports whether a text is HOST or HOST:PORT.
func IsHost(text string) bool {
	u, err := url.Parse("https://" + text)
	return err == nil && u.Host == text && u.Hostname() != ""
}

// unescape undoes the escapes of a URL, which vSphere also uses for %, / and \ in names.
func unescape(name string) string {
	if plain, err := url.PathUnescape(name); err == nil {
		return plain
	}
	return name
}
