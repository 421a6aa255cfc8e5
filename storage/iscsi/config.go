package iscsi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"
)

// Dial makes a connection, as net.Dialer's DialContext does.
type Dial func(ctx context.Context, network, address string) (net.Conn, error)

// Config is how a unit of a target is reached, and who asks for it.
type Config struct {
	Dial      Dial
	Initiator string   // our own name: iqn.2026-01.example:node1
	Portals   []string // HOST or HOST:PORT of the target, each a path to it
	Target    string   // its name; not needed to discover
	LUN       uint16
	Auth      Auth
	// WithoutDigests accepts what the network makes of the data, unchecked.
	WithoutDigests bool
	Log            func(format string, args ...any) // may be nil

	times times
}

// Auth is what CHAP needs. Without a User none is done.
type Auth struct {
	User, Secret             string // ours
	TargetUser, TargetSecret string // the target's; "" if it need not prove itself
}

// port is that of iSCSI.
const port = "3260"

// times are the limits of patience. None of them is the target's to choose.
type times struct {
	connect time.Duration // for a connection, and for each step until it can be used
	quiet   time.Duration // without a sign of the target, until it is asked for one
	dead    time.Duration // without a sign, until the connection is given up
	command time.Duration // for one command, while the target shows that it is there
	retry   time.Duration // longest time between two attempts to connect
	visit   time.Duration // between two questions for what has happened to an idle unit
	closing time.Duration // for requests under way when the disk is closed
	lost    time.Duration // for requests that nobody takes, and for writes while the reservation is forgotten
	next    time.Duration // for a path, before another one is tried too when the disk is opened; between two checks of a forgotten reservation
}

var patience = times{
	connect: 5 * time.Second, quiet: 1500 * time.Millisecond, dead: 4 * time.Second,
	command: 30 * time.Second, retry: 3 * time.Second, visit: 10 * time.Second, closing: 10 * time.Second,
	lost: 2 * time.Minute, next: time.Second,
}

// check looks at a configuration and completes it.
func (c *Config) check() error {
	c.times = cmp.Or(c.times, patience)
	if c.Log == nil {
		c.Log = func(string, ...any) {}
	}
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

// withPort completes an address; "" if it is none.
func withPort(address string) string {
	host, p, err := net.SplitHostPort(address)
	if err != nil {
		host, p = strings.Trim(address, "[]"), port
		if strings.Contains(host, ":") && net.ParseIP(host) == nil {
			return ""
		}
	}
	if host == "" || p == "" || strings.ContainsAny(host, " \t\n/") {
		return ""
	}
	return net.JoinHostPort(host, p)
}

// checkName judges an iSCSI name, which is to be unique in the world.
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
