package link

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"sync"
	"sync/atomic"
)

// maxSecrets is how many secrets of a member are remembered for Config.Revoked. Heartbeats use no more.
const maxSecrets = 64

// trust has the present keys, and what was authenticated by them or by earlier ones.
type trust struct {
	keys atomic.Pointer[Keys] // replaced under mu

	mu      sync.Mutex
	open    map[*tls.Conn][]*x509.Certificate // with the chain that the peer has shown
	secrets map[string][]exportedSecret       // by member, the newest last; they outlast their connections
}

// exportedSecret is one that Config.Connected has got.
type exportedSecret struct {
	secret []byte
	shown  []*x509.Certificate
}

// admit registers a connection whose handshake has used the keys k, and reports one for messages to
// Config.Connected. It fails if SetKeys has withdrawn the trust meanwhile.
func (l *Links) admit(k *Keys, conn *tls.Conn, member string, opened bool) error {
	t, s := &l.trust, conn.ConnectionState()
	secret, err := l.c.exportSecret(&s)
	if err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if now := t.keys.Load(); now != k {
		if _, err := now.verifyPeer(s.PeerCertificates); err != nil {
			return err
		}
	}
	if t.open == nil {
		t.open, t.secrets = map[*tls.Conn][]*x509.Certificate{}, map[string][]exportedSecret{}
	}
	t.open[conn] = s.PeerCertificates
	if secret != nil {
		all := append(t.secrets[member], exportedSecret{secret, s.PeerCertificates})
		t.secrets[member] = all[max(0, len(all)-maxSecrets):]
	}
	if l.c.Connected != nil && s.NegotiatedProtocol != streamProtocol && s.NegotiatedProtocol != keyUpdateProtocol {
		l.c.Connected(member, secret, opened)
	}
	return nil
}

// remove forgets a connection that has ended. It gives false if SetKeys has ended it.
func (t *trust) remove(conn *tls.Conn) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, was := t.open[conn]
	delete(t.open, conn)
	return was
}

// SetKeys replaces the keys. It closes the connections of peers whose certificates the new keys refuse;
// those for messages are opened again by themselves. All others go on.
func (l *Links) SetKeys(k Keys) {
	for _, member := range l.replaceKeys(k) {
		l.Connect(member) // for a new secret, before the link counts as lost
	}
}

// replaceKeys returns the members of which a secret was revoked.
func (l *Links) replaceKeys(k Keys) (members []string) {
	t := &l.trust
	t.mu.Lock()
	defer t.mu.Unlock()
	t.keys.Store(&k)
	verdicts := map[string]bool{} // by chain, of which a member has few
	refused := func(shown []*x509.Certificate) bool {
		var chain []byte
		for _, c := range shown {
			chain = append(chain, c.Raw...)
		}
		if _, known := verdicts[string(chain)]; !known {
			_, err := k.verifyPeer(shown)
			verdicts[string(chain)] = err != nil
		}
		return verdicts[string(chain)]
	}
	for member, all := range t.secrets {
		t.secrets[member] = slices.DeleteFunc(all, func(x exportedSecret) bool {
			if refused(x.shown) && l.c.Revoked != nil {
				l.c.Revoked(member, x.secret)
			}
			return refused(x.shown)
		})
		if len(t.secrets[member]) < len(all) {
			members = append(members, member)
		}
	}
	for conn, shown := range t.open {
		if refused(shown) {
			delete(t.open, conn)
			_ = conn.NetConn().Close()
		}
	}
	return members
}
