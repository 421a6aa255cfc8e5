package share

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// The schemes of a share's URL.
const (
	NFS = "nfs"
	SMB = "smb"
)

// DefaultTimeout is Config.Timeout if that is zero. It outlasts the grace period of an NFS server.
const DefaultTimeout = 2 * time.Minute

// Dialer opens a TCP connection.
type Dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// Config says how a share is reached.
type Config struct {
	Address
	Password string // only for SMB
	Dial     Dialer // nil: dial through the operating system
	// Timeout is how long an operation waits for a server that is silent, restarts or asks for a delay.
	Timeout time.Duration
}

// Address is a parsed URL.
type Address struct {
	Scheme string
	User   string // only for SMB; may be DOMAIN;USER
	Host   string
	Port   string // "": the default
	Path   string // clean, and with a leading slash. For SMB its first element is the share
}

// ParseURL reads nfs://HOST[:PORT]/EXPORT[/FOLDER] or smb://[DOMAIN;]USER@HOST[:PORT]/SHARE[/FOLDER]. The path may be
// missing, as for a list of shares. Its errors do not quote the URL, into which a user may have put a password.
func ParseURL(text string) (Address, error) {
	const forms = "nfs://HOST/EXPORT or smb://USER@HOST/SHARE"
	u, err := url.Parse(text)
	switch {
	case strings.HasPrefix(text, `\\`) || strings.HasPrefix(text, "//"):
		return Address{}, errors.New("write a Windows path as smb://USER@HOST/SHARE")
	case err != nil || u.Scheme != NFS && u.Scheme != SMB || u.Hostname() == "" || u.RawQuery != "" || u.Fragment != "":
		return Address{}, errors.New("the URL is not " + forms)
	}
	a := Address{Scheme: u.Scheme, User: u.User.Username(), Host: u.Hostname(), Port: u.Port(), Path: path.Clean("/" + u.Path)}
	_, password := u.User.Password()
	port, err := strconv.ParseUint(a.Port, 10, 16)
	switch {
	case password:
		return Address{}, errors.New("the URL has a password; give it as the secret")
	case a.Scheme == NFS && u.User != nil:
		return Address{}, errors.New("NFS has no user; expected nfs://HOST/EXPORT")
	case a.Port != "" && (err != nil || port == 0):
		return Address{}, errors.New("the URL's port is not between 1 and 65535")
	case strings.ContainsFunc(u.Path+a.User, unicode.IsControl) || slices.Contains(strings.Split(u.Path, "/"), ".."):
		return Address{}, errors.New("the URL has a control character or .. in it")
	}
	return a, nil
}

// NFSServer returns HOST:PORT of an NFS server.
func (a Address) NFSServer() string { return net.JoinHostPort(a.Host, cmp.Or(a.Port, "2049")) }

// String returns the URL.
func (a Address) String() string {
	u := url.URL{Scheme: a.Scheme, Host: strings.TrimSuffix(net.JoinHostPort(a.Host, a.Port), ":"), Path: a.Path}
	if a.User != "" {
		u.User = url.User(a.User)
	}
	return u.String()
}

// Export is an NFS export or an SMB share that a server lists. Its fields are untrusted text from the server.
type Export struct {
	Path    string // as in Address
	Comment string // the clients that may mount an export; the remark of a share
}
