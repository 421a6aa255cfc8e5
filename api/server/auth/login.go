package auth

import (
	"net/netip"
	"sync"
	"time"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/node/log"
)

// decoy is the hash checked for an unknown user, so that timing does not reveal which users exist.
var decoy = sync.OnceValue(func() string {
	_, hash := keys.NewPassword()
	return hash
})

// Login gives the user whose password it is, or nil, or how long the address from has to wait.
func (a *Authenticator) Login(l *v1.Login, from string) (*keys.User, time.Duration) {
	address := ClientPrefix(from)
	a.checking.Lock()
	defer a.checking.Unlock()
	if wait := a.throttle.wait(address, time.Now()); wait > 0 {
		return nil, wait
	}
	u, hash := a.keys.User(l.User), decoy()
	if u != nil && u.Password != "" {
		hash = u.Password
	}
	if !keys.CheckPassword(l.Password, hash) || u == nil || u.Password == "" {
		a.throttle.failed(address, time.Now())
		a.log.Logf(log.LevelWarn, "a login from %v was refused: user or password are wrong", address)
		return nil, 0
	}
	a.throttle.forget(address)
	a.log.Logf(log.LevelInfo, "%s has logged in from %v", u.Name, address)
	return u, 0
}

// ClientPrefix identifies a client: an IPv4 address, or a /64 of IPv6.
func ClientPrefix(address string) netip.Addr {
	a, _ := netip.ParseAddrPort(address)
	ip := a.Addr().Unmap().WithZone("")
	if ip.Is6() {
		p, _ := ip.Prefix(64)
		return p.Addr()
	}
	return ip
}
