package smb

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"strings"
	"time"

	"ringo/internal/limits"
	"ringo/storage/share"
	"ringo/storage/smb/wire"
)

const (
	dialTimeout = 10 * time.Second
	// mountTimeout bounds one attempt to connect.
	mountTimeout = 30 * time.Second
	// maxText bounds the bytes of a user's name, and of a path, so that their lengths fit the protocol's fields.
	maxText = 4096

	enableSMB2 = "set the maximum SMB protocol of the NAS to SMB 3 (Samba: server max protocol)"
)

// errLogon marks a refusal of the user or the password.
var errLogon = errors.New("the logon has failed")

// server says how to connect.
type server struct {
	share.Config
	random io.Reader
}

// mount is a connection to a share.
type mount struct {
	*wire.Conn
	writable bool
}

func newServer(c share.Config) (server, error) {
	c.Timeout = cmp.Or(c.Timeout, share.DefaultTimeout)
	if c.Dial == nil {
		c.Dial = new(net.Dialer).DialContext
	}
	switch {
	case c.User == "" && c.Password != "":
		return server{}, errors.New("a password needs a user; expected smb://USER@HOST/SHARE")
	case len(c.User)+len(c.Host)+len(c.Path) > maxText:
		return server{}, errors.New("the URL is too long")
	}
	return server{c, rand.Reader}, nil
}

// mount connects to a share. Without a user it first logs on anonymously, as Samba expects, and then as Guest, as
// Windows expects.
func (s server) mount(caller context.Context, name string) (*mount, error) {
	ctx, cancel := context.WithTimeout(caller, mountTimeout)
	defer cancel()
	a := wire.Account{User: s.User, Password: s.Password}
	if i := strings.IndexAny(s.User, `;\`); i >= 0 {
		a.Domain, a.User = s.User[:i], s.User[i+1:]
	}
	m, err := s.mountAs(ctx, a, name)
	if s.User == "" && errors.Is(err, share.ErrRefused) {
		if m, err := s.mountAs(ctx, wire.Account{User: "Guest"}, name); err == nil {
			return m, nil
		}
	}
	switch {
	case err == nil || errors.Is(err, share.ErrUnreachable) || errors.Is(err, share.ErrRefused):
	case caller.Err() == context.Canceled:
		err = caller.Err()
	case ctx.Err() != nil || errors.Is(err, wire.ErrLost) && !errors.Is(err, wire.ErrMalformed) || wire.StatusOf(err).Later():
		err = fmt.Errorf("%w: %v", share.ErrUnreachable, err)
	}
	return m, err
}

func (s server) mountAs(ctx context.Context, a wire.Account, name string) (_ *mount, err error) {
	dialing, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := s.Dial(dialing, "tcp", net.JoinHostPort(s.Host, cmp.Or(s.Port, "445")))
	if err != nil {
		return nil, fmt.Errorf("%w: %v; is the SMB service of the NAS turned on?", share.ErrUnreachable, err)
	}
	m := &mount{Conn: wire.NewConn(conn, s.Timeout/2, s.random)} // leaves time for a new connection
	defer func() {
		if err != nil {
			m.Fail(err)
		}
	}()
	switch err := m.Negotiate(ctx); {
	case errors.Is(err, wire.ErrSMB1):
		return nil, fmt.Errorf("%w: %v; %s", share.ErrRefused, wire.ErrSMB1, enableSMB2)
	case errors.Is(err, wire.ErrLost) && !errors.Is(err, wire.ErrMalformed):
		return nil, fmt.Errorf("%w: %v; if it has only SMB 1, %s; else check its list of allowed hosts", share.ErrUnreachable, err, enableSMB2)
	case err != nil:
		return nil, err
	}
	if err := m.Logon(ctx, a, s.User == ""); err != nil {
		return nil, s.explainLogon(err)
	}
	if m.writable, err = m.Connect(ctx, s.Host, name); err != nil {
		return nil, s.explainShare(name, err)
	}
	return m, nil
}

func (s server) who() string {
	if s.User == "" {
		return "guests"
	}
	return "the user " + limits.Quote(s.User)
}

func isRefusal(err error) bool {
	return wire.StatusOf(err).Refuses() || errors.Is(err, wire.ErrNoCipher) || errors.Is(err, wire.ErrGuest) || errors.Is(err, wire.ErrSignature)
}

// asOutage reports a status that is no refusal as an outage. A NAS that is starting has many ways to say so.
func asOutage(err error) error {
	if wire.StatusOf(err) == 0 {
		return err
	}
	return fmt.Errorf("%w: %v", share.ErrUnreachable, err)
}

// explainLogon and explainShare hide the status, so that a refusal never passes for a missing file.
func (s server) explainLogon(err error) error {
	advice := "check the account on the NAS"
	switch {
	case !isRefusal(err):
		return asOutage(err)
	case s.User == "":
		advice = "name a user, as in smb://USER@HOST/SHARE, or enable guest access on the NAS"
	case errors.Is(err, wire.ErrGuest):
		advice = "the user name or the password is wrong"
	case errors.Is(err, wire.ErrLogonFailure):
		advice = "check the account on the NAS, and write a domain's user as DOMAIN;USER"
	case errors.Is(err, wire.ErrAccessDenied):
		advice = "allow the account to use SMB on the NAS; if that demands encryption, enable SMB 3 there"
	}
	return fmt.Errorf("%w: %w for %s: %v; %s", share.ErrRefused, errLogon, s.who(), err, advice)
}

func (s server) explainShare(name string, err error) error {
	name = limits.Quote(name)
	switch {
	case !isRefusal(err):
		return asOutage(err)
	case errors.Is(err, wire.ErrBadNetworkName):
		return fmt.Errorf("%w: it has no share %s, or its volume is not mounted; check the shared folders of the NAS", share.ErrRefused, name)
	case errors.Is(err, wire.ErrAccessDenied) && s.User == "":
		return fmt.Errorf("%w: guests have no access to %s; name a user, as in smb://USER@HOST/SHARE, or allow guests in the share's permissions on the NAS (Samba: guest ok)", share.ErrRefused, name)
	case errors.Is(err, wire.ErrAccessDenied):
		return fmt.Errorf("%w: %s has no access to %s; grant it in the share's permissions on the NAS (Samba: valid users, hosts allow)", share.ErrRefused, s.who(), name)
	}
	return fmt.Errorf("%w: %s: %v", share.ErrRefused, name, err)
}

// explainChange names the setting that keeps a session from changing a folder.
func (s server) explainChange(m *mount, err error) error {
	switch {
	case !errors.Is(err, fs.ErrPermission):
		return err
	case !m.writable || errors.Is(err, wire.ErrWriteProtected):
		return fmt.Errorf("%w: the share is read-only for %s; grant read/write in the share's permissions on the NAS (Samba: read only, write list)", err, s.who())
	}
	return fmt.Errorf("%w; let %s write to the folder in its permissions on the NAS", err, s.who())
}
