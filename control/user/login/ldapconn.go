package login

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/url"
	"slices"
	"time"

	ber "github.com/go-asn1-ber/asn1-ber"
	"github.com/go-ldap/ldap/v3"

	"ringo/internal/certfile"
	"ringo/internal/locked"
)

const (
	oidStartTLS = "1.3.6.1.4.1.1466.20037"
	// oidActiveDirectory is among the supportedCapabilities of a domain controller.
	oidActiveDirectory = "1.2.840.113556.1.4.800"
	// maxMessage bounds one message, in bytes. Decoded, it may take a hundred times as much.
	maxMessage = 16 << 10
)

var errMalformed = errors.New("its answer is malformed")

func init() {
	// The decoder allocates what a packet claims, and copies the content at each level.
	ber.MaxPacketLengthBytes, ber.MaxNestingDepth = maxMessage, 12
	ldap.Logger(log.New(io.Discard, "", 0))
}

// ldapConn is an encrypted connection that is bound as the node's account.
type ldapConn struct {
	directory
	conn            *ldap.Conn
	activeDirectory bool
	configuration   string // the DN of the forest's configuration partition
}

// withLDAP runs f on one server after the other until one gives a definite answer. Each gets an equal share
// of timeout, and the one that has answered is asked first the next time.
func (d directory) withLDAP(ctx context.Context, f func(*ldapConn) error) (err error) {
	password, err := d.secret()
	if err != nil {
		return err
	}
	first := locked.Get(&d.manager.mu, func() int { return d.server })
	for n := range d.LDAP {
		i := (first + n) % len(d.LDAP)
		if err = d.withServer(ctx, d.LDAP[i], password, f); err == nil || IsDenied(err) {
			locked.Do(&d.manager.mu, func() { d.server = i })
			return err
		}
		err = fmt.Errorf("%s: %w", d.LDAP[i], err)
	}
	return err
}

func (d directory) withServer(ctx context.Context, server, password string, f func(*ldapConn) error) (err error) {
	share := timeout / time.Duration(len(d.LDAP))
	ctx, cancel := context.WithTimeout(ctx, share)
	defer cancel()
	defer func() {
		if recover() != nil { // the libraries index into answers without checking their shape
			err = errMalformed
		} else if err != nil && !IsDenied(err) && ctx.Err() != nil {
			err = fmt.Errorf("it has not answered within %v", share)
		}
	}()
	u, err := url.Parse(server)
	if err != nil {
		return err
	}
	raw, err := d.outbound().Connect(ctx, net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), map[string]string{"ldap": "389", "ldaps": "636"}[u.Scheme])))
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = raw.Close() })
	if u.Scheme == "ldap" {
		if err := startTLS(raw); err != nil {
			return fmt.Errorf("StartTLS: %w", err)
		}
	}
	secure := tls.Client(raw, d.outbound().TLS(u.Hostname()))
	if err := secure.Handshake(); err != nil {
		return certfile.Explain(err)
	}
	c := &ldapConn{directory: d, conn: ldap.NewConn(&limitedConn{Conn: secure, left: maxAnswer}, true)}
	c.conn.SetTimeout(2 * share) // bounds Close; requests end earlier, with ctx
	c.conn.Start()
	defer c.conn.Close()
	if err := c.prepare(password); err != nil {
		return err
	}
	return f(c)
}

// startTLS asks for TLS. It reads little, since anybody on the path can answer.
func startTLS(c net.Conn) error {
	request := ber.Encode(ber.ClassApplication, ber.TypeConstructed, ldap.ApplicationExtendedRequest, nil, "")
	request.AppendChild(ber.NewString(ber.ClassContext, ber.TypePrimitive, 0, oidStartTLS, ""))
	message := ber.NewSequence("")
	message.AppendChild(ber.NewInteger(ber.ClassUniversal, ber.TypePrimitive, ber.TagInteger, 1, ""))
	message.AppendChild(request)
	if _, err := c.Write(message.Bytes()); err != nil {
		return err
	}
	answer, err := ber.ReadPacket(io.LimitReader(c, 1<<10))
	if err != nil {
		return err
	}
	return ldap.GetLDAPError(answer)
}

// prepare binds as the node's account, and finds out whether the server is a domain controller.
func (c *ldapConn) prepare(password string) error {
	if c.User != "" {
		if err := c.conn.Bind(c.User, password); err != nil {
			return fmt.Errorf("the node's own login: %w", err)
		}
	}
	root, err := c.search("", ldap.ScopeBaseObject, "(objectClass=*)", "supportedCapabilities", "configurationNamingContext")
	if ldap.IsErrorAnyOf(err, ldap.LDAPResultNoSuchObject, ldap.LDAPResultInsufficientAccessRights) {
		return nil // a domain controller shows it to everybody
	}
	c.activeDirectory = len(root) == 1 && slices.Contains(root[0].GetEqualFoldAttributeValues("supportedCapabilities"), oidActiveDirectory)
	if c.activeDirectory {
		c.configuration = root[0].GetEqualFoldAttributeValue("configurationNamingContext")
	}
	return err
}

// noAttributes asks for nothing but the DNs (RFC 4511, section 4.5.1.8).
const noAttributes = "1.1"

// search follows neither aliases nor referrals, which would send passwords to servers that nobody has named.
func (c *ldapConn) search(base string, scope int, filter string, attributes ...string) ([]*ldap.Entry, error) {
	found, err := c.conn.Search(ldap.NewSearchRequest(base, scope, ldap.NeverDerefAliases, 0, int(timeout/time.Second), false, filter, attributes, nil))
	if err != nil {
		return nil, fmt.Errorf("search in %q: %w", base, err)
	}
	return found.Entries, nil
}

// limitedConn passes on whole messages of at most maxMessage, and fails after a number of bytes.
type limitedConn struct {
	net.Conn
	left    int
	message bytes.Buffer
}

var errTooLong = fmt.Errorf("an answer is longer than %d KiB, or all are longer than %d KiB", maxMessage>>10, maxAnswer>>10)

func (c *limitedConn) Read(p []byte) (int, error) {
	if c.message.Len() == 0 {
		most := min(maxMessage, c.left)
		if _, err := ber.ReadPacket(io.TeeReader(io.LimitReader(c.Conn, int64(most)), &c.message)); err != nil {
			if c.message.Len() == most {
				err = errTooLong
			}
			c.message.Reset()
			return 0, err
		}
		c.left -= c.message.Len()
	}
	return c.message.Read(p)
}
