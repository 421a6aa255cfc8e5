package logintest

import (
	"crypto/tls"
	"io"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	ber "github.com/go-asn1-ber/asn1-ber"
	"github.com/go-ldap/ldap/v3"
)

// Account is a user of a Controller.
type Account struct {
	GUID    string
	Groups  []string // the DNs of the groups that have it, directly or not
	Control string   // userAccountControl
	Expires string   // accountExpires
}

// Controller models a domain controller of Active Directory behind TLS, for the searches that a node makes.
type Controller struct {
	CA string

	mu       sync.Mutex
	accounts map[string]Account
	fault    func(io.ReadWriter)
}

// ServeController answers the connections of a listener until the test ends.
func ServeController(t testing.TB, l net.Listener) *Controller {
	_, config, ca := certificate(t)
	c := &Controller{CA: ca, accounts: map[string]Account{}}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go c.serve(tls.Server(conn, config))
		}
	}()
	return c
}

// Set adds or replaces a user; one without a GUID is removed.
func (c *Controller) Set(name string, a Account) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.accounts[name] = a
	if a.GUID == "" {
		delete(c.accounts, name)
	}
}

// Fail has a function take over each connection after its next request; nil ends that.
func (c *Controller) Fail(fault func(io.ReadWriter)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fault = fault
}

// Hang is a fault that never answers.
func Hang(c io.ReadWriter) { _, _ = io.Copy(io.Discard, c) }

func (c *Controller) serve(conn net.Conn) {
	defer conn.Close()
	for request, err := ber.ReadPacket(conn); err == nil; request, err = ber.ReadPacket(conn) {
		c.mu.Lock()
		fault, answers := c.fault, c.answer(request.Children[1])
		c.mu.Unlock()
		if fault != nil {
			fault(conn)
			return
		}
		for _, a := range answers {
			_, _ = conn.Write(constructed(ber.ClassUniversal, ber.TagSequence, request.Children[0], a).Bytes()) // the next read fails too
		}
	}
}

var (
	byName  = regexp.MustCompile(`^\(&\(objectCategory=person\)\(objectClass=user\)\(\|\(sAMAccountName=([^()]*)\)\(userPrincipalName=([^()]*)\)\)\)$`)
	inChain = regexp.MustCompile(`^\(memberOf:1\.2\.840\.113556\.1\.4\.1941:=(.*)\)$`)
)

func (c *Controller) answer(op *ber.Packet) (answers []*ber.Packet) {
	switch op.Tag {
	case ldap.ApplicationBindRequest:
		dn, password := op.Children[1].Data.String(), op.Children[2].Data.String()
		ok := password == "" || dn == Reader && password == ReaderPassword
		for name := range c.accounts {
			ok = ok || dn == UserDN(name) && password == Password(name)
		}
		if !ok {
			return append(answers, result(ldap.ApplicationBindResponse, ldap.LDAPResultInvalidCredentials))
		}
		return append(answers, result(ldap.ApplicationBindResponse, 0))
	case ldap.ApplicationSearchRequest:
		filter, _ := ldap.DecompileFilter(op.Children[6])
		return append(c.search(op.Children[0].Data.String(), filter), result(ldap.ApplicationSearchResultDone, 0))
	}
	return nil
}

func (c *Controller) search(base, filter string) (found []*ber.Packet) {
	switch {
	case base == "":
		return append(found, entry("", "supportedCapabilities", "1.2.840.113556.1.4.800"))
	case filter == "(objectClass=*)":
		return append(found, entry(base))
	case base == Base: // each search from a domain's root has these
		found = append(found, constructed(ber.ClassApplication, ldap.ApplicationSearchResultReference, text("ldap://zones.invalid/dc=zones,"+Base)))
	}
	for name, a := range c.accounts {
		if m := byName.FindStringSubmatch(filter); m != nil && (strings.EqualFold(m[1], name) || strings.EqualFold(m[2], name+"@example.org")) {
			found = append(found, entry(UserDN(name), "sAMAccountName", name, "objectGUID", a.GUID, "userAccountControl", a.Control, "accountExpires", a.Expires))
		}
		if m := inChain.FindStringSubmatch(filter); m != nil && base == UserDN(name) && slices.Contains(a.Groups, m[1]) {
			found = append(found, entry(base))
		}
	}
	return found
}

func text(s string) *ber.Packet {
	return ber.NewString(ber.ClassUniversal, ber.TypePrimitive, ber.TagOctetString, s, "")
}

func constructed(class ber.Class, tag ber.Tag, children ...*ber.Packet) *ber.Packet {
	p := ber.Encode(class, ber.TypeConstructed, tag, nil, "")
	for _, c := range children {
		p.AppendChild(c)
	}
	return p
}

func result(tag ber.Tag, code int) *ber.Packet {
	return constructed(ber.ClassApplication, tag, ber.NewInteger(ber.ClassUniversal, ber.TypePrimitive, ber.TagEnumerated, code, ""), text(""), text(""))
}

// entry has pairs of an attribute and a value. Empty values are left out.
func entry(dn string, pairs ...string) *ber.Packet {
	attributes := ber.NewSequence("")
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			attributes.AppendChild(constructed(ber.ClassUniversal, ber.TagSequence, text(pairs[i]), constructed(ber.ClassUniversal, ber.TagSet, text(pairs[i+1]))))
		}
	}
	return constructed(ber.ClassApplication, ldap.ApplicationSearchResultEntry, text(dn), attributes)
}
