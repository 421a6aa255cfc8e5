package share

import (
	"cmp"
	"context"
	"net"
	"net/url"
	"strings"
	"time"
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
	User   string // only for SMB; may be DOMAIN;USER or DOMAIN\USER
	Host   string
	Port   string // "": the default
	Path   string // clean, and with a leading slash. For SMB its first element is the share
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
