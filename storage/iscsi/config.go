package iscsi

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"ringo/storage/block"
	"ringo/storage/scsi"
)

// Dial makes a connection, as net.Dialer's DialContext does.
type Dial func(ctx context.Context, network, address string) (net.Conn, error)

// Config names a LUN, its portals and the initiator.
type Config struct {
	Dial      Dial
	Initiator string   // our own name: iqn.2026-01.example:node1
	Portals   []string // HOST or HOST:PORT of the target, each a path to it
	Target    string   // its iSCSI name
	LUN       uint16
	Auth      Auth
	// Sessions is how many each portal gets, each with one connection and an ISID of its own; 0 means 1.
	Sessions int
	// WithoutDigests turns the CRC32C header and data digests off.
	WithoutDigests bool
	// Instance selects a set of ISIDs. Disks of one initiator with different instances have
	// independent sessions and registrations at the same LUN.
	Instance int
	Log      func(format string, args ...any) // may be nil
	// Aborts is shared by all openings of the LUN on this node. It may be nil.
	Aborts *block.AbortRecord

	timeouts scsi.Timeouts
}

// Auth holds the CHAP credentials. Without a User, CHAP is not used.
type Auth struct {
	User, Secret             string // ours
	TargetUser, TargetSecret string // for mutual CHAP; "" if the target need not authenticate
}

// defaultPort is the TCP port of iSCSI.
const defaultPort = "3260"

// check validates a configuration, and gives each portal a port.
func (c *Config) check() error {
	if c.Dial == nil {
		return errors.New("iSCSI: nothing to connect with")
	}
	if err := checkName("initiator", c.Initiator); err != nil {
		return err
	}
	if len(c.Portals) == 0 {
		return errors.New("iSCSI: no portal: give the target's address, such as 192.0.2.10:3260")
	}
	portals := make([]string, len(c.Portals))
	for i, p := range c.Portals {
		if portals[i] = withPort(p); portals[i] == "" {
			return fmt.Errorf("iSCSI: portal %q: want HOST or HOST:PORT", p)
		}
	}
	c.Portals = portals
	return c.Auth.check()
}

// withPort adds the default port to an address; "" if the address is invalid.
func withPort(address string) string {
	host, p, err := net.SplitHostPort(address)
	if err != nil {
		host, p = strings.Trim(address, "[]"), defaultPort
		if strings.Contains(host, ":") && net.ParseIP(host) == nil {
			return ""
		}
	}
	if host == "" || p == "" || strings.ContainsAny(host, " \t\n/") {
		return ""
	}
	return net.JoinHostPort(host, p)
}

// checkName validates an iSCSI name.
func checkName(whose, name string) error {
	kind := strings.ToLower(name[:min(len(name), 4)])
	known := kind == "iqn." || kind == "eui." || kind == "naa."
	if !known || len(name) > 223 || strings.ContainsFunc(name, func(r rune) bool { return r <= ' ' || r == '=' || r == 0x7f }) {
		return fmt.Errorf("iSCSI: the %s's name is %.300q, want one such as iqn.2026-01.org.example:disks", whose, name)
	}
	return nil
}

func (a *Auth) check() error {
	switch {
	case a.User == "" && a.Secret == "" && a.TargetUser == "" && a.TargetSecret == "":
		return nil
	case a.User == "" || a.Secret == "":
		return errors.New("iSCSI: CHAP needs a user and a secret")
	case (a.TargetUser == "") != (a.TargetSecret == ""):
		return errors.New("iSCSI: a target that is to prove itself needs a user and a secret of its own")
	case a.Secret == a.TargetSecret:
		return errors.New("iSCSI: the target's secret is the same as ours: then anybody could answer for it with our own words; choose another one")
	}
	return nil
}
