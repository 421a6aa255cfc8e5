package auth

import (
	"errors"
	"maps"
	"net/netip"
	"sync"
	"time"

	"ringo/api/keys"
	"ringo/api/v1"
)

// decoy is the hash checked for an unknown user, so that timing does not reveal which users exist.
var decoy = sync.OnceValue(func() string {
	_, hash := keys.NewPassword()
	return hash
})

// Errors of a login.
var (
	ErrPassword   = errors.New("wrong user name or password")
	ErrCodeNeeded = errors.New("the login needs a one-time code")
	ErrCode       = errors.New("the one-time code is wrong, or was used already")
)

// Throttled is the error of an attempt that came too soon after wrong ones. It is the time to wait.
type Throttled time.Duration

func (Throttled) Error() string {
	return "too many wrong passwords or codes came from this address, or for this user"
}

// Login checks a password, and the one-time code of a user who has these. With an error it gives the
// user whose name was given, if there is one.
func (a *Authenticator) Login(l *v1.Login, from string) (*keys.User, error) {
	address, now := ClientPrefix(from), time.Now()
	a.checking.Lock()
	defer a.checking.Unlock()
	u, hash := a.keys().User(l.User), decoy()
	if wait := a.addresses.wait(address, now); wait > 0 {
		return u, Throttled(wait)
	}
	if u != nil && u.Password != "" {
		hash = u.Password
	}
	var err error
	switch {
	case !keys.CheckPassword(l.Password, hash) || u == nil || u.Password == "":
		err = ErrPassword
	case u.CheckEnabled(now) != nil:
		return u, keys.ErrDisabled
	case u.TOTP != "" && l.Code == "":
		return u, ErrCodeNeeded
	case u.TOTP != "":
		err = a.checkCode(u.Name, u.TOTP, l.Code, now)
	}
	if err != nil {
		a.addresses.failed(address, now) // a login forgives none: the guesses may have been at another user
	}
	return u, err
}

// checkCode accepts each one-time code once. Guesses are throttled by account, from wherever they come.
func (a *Authenticator) checkCode(user, secret, code string, now time.Time) error {
	if wait := a.accounts.wait(user, now); wait > 0 {
		return Throttled(wait)
	}
	step, ok := keys.CheckTOTP(secret, code, now)
	if !ok || step <= a.steps[user+" "+secret] {
		a.accounts.failedFor(user, now, codeTime)
		return ErrCode
	}
	maps.DeleteFunc(a.steps, func(_ string, old int64) bool { return old < step-2 })
	a.steps[user+" "+secret] = step
	return nil
}

// Confirm checks the password of a user who is logged in, before a change of the credentials. If a
// secret is given, code must be one of it.
func (a *Authenticator) Confirm(who *Identity, password, secret, code string) error {
	now := time.Now()
	a.checking.Lock()
	defer a.checking.Unlock()
	if wait := a.accounts.wait(who.Name, now); wait > 0 {
		return Throttled(wait)
	}
	if !keys.CheckPassword(password, who.account.Password) {
		a.accounts.failed(who.Name, now)
		return ErrPassword
	}
	if secret == "" {
		return nil
	}
	return a.checkCode(who.Name, secret, code, now)
}

// CredentialsChanged reports whether the user's password or one-time codes were replaced since the
// request came, so that Confirm has checked the old ones.
func (a *Authenticator) CredentialsChanged(who *Identity) bool {
	u := a.keys().User(who.Name)
	return u == nil || u.Password != who.account.Password || u.TOTP != who.account.TOTP
}

// Secret returns the secret of the user's one-time codes, or "".
func (who *Identity) Secret() string { return who.account.TOTP }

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
