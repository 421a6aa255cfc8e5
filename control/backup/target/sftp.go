package target

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/url"
	"path"
	"strings"
	"sync"

	"github.com/pkg/sftp"
	"golang.org/x/crypto/ssh"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/control/outbound"
	"ringo/internal/limits"
	"ringo/internal/locked"
	"ringo/internal/panics"
)

// maxSessions is how many connections a store has to its SFTP server.
const maxSessions = 4

// sessionPool gives each operation an SSH connection of its own. Closing that cancels the operation, and
// counting its bytes bounds the answer; the SFTP library can do neither.
type sessionPool struct {
	address, root, hostKey string
	user                   string
	auth                   []ssh.AuthMethod
	outbound               outbound.Config
	slots                  chan struct{}
	retrier

	mu     sync.Mutex // guards what follows
	idle   []*session
	closed bool
}

func openSFTP(c Config, u *url.URL) (Store, error) {
	p := &sessionPool{
		address: net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "22")), root: path.Clean(strings.TrimPrefix(u.Path, "/~/")),
		hostKey: strings.TrimSpace(c.HostKey), user: u.User.Username(), outbound: c.Outbound, slots: make(chan struct{}, maxSessions),
	}
	switch password := strings.TrimRight(c.Secret, "\r\n"); {
	case password == "":
		return nil, errors.New("an SFTP target needs a password or a private key as its secret")
	case isPublicKey(password):
		return nil, errors.New("the secret is a public key; an SFTP target needs the private key, or a password")
	case strings.Contains(password, "-----BEGIN"):
		key, err := ssh.ParsePrivateKey([]byte(c.Secret))
		if err != nil {
			return nil, errors.New("the secret is not a private key in PEM format without a passphrase")
		}
		p.auth = []ssh.AuthMethod{ssh.PublicKeys(key)}
	default:
		p.auth = []ssh.AuthMethod{ssh.Password(password), ssh.KeyboardInteractive(func(_, _ string, questions []string, _ []bool) ([]string, error) {
			if len(questions) > 1 {
				return nil, errors.New("the server asks for more than a password")
			}
			return []string{password}[:len(questions)], nil
		})}
	}
	return &fileStore{name: c.URL, use: p.use, close: p.close}, nil
}

func isPublicKey(text string) bool {
	_, _, _, _, err := ssh.ParseAuthorizedKey([]byte(text))
	return err == nil
}

func (p *sessionPool) use(ctx context.Context, bytes int, operation func(fileSystem) error) error {
	select {
	case p.slots <- struct{}{}:
		defer func() { <-p.slots }()
	case <-ctx.Done():
		return ctx.Err()
	}
	return p.retry(ctx, timeFor(bytes), func(ctx context.Context) error {
		s, err := p.take(ctx)
		if err != nil {
			return err
		}
		s.conn.reset(bytes)
		stop := context.AfterFunc(ctx, s.close)
		err = guarded(func() error { return operation(s) })
		_, refused := errors.AsType[*sftp.StatusError](err)
		answered := err == nil || refused || errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) ||
			errors.Is(err, ErrNotFound) || errors.Is(err, ErrExists) || errors.Is(err, ErrUnreadable)
		if stop() && answered {
			p.give(s)
			if refused {
				return fmt.Errorf("the server refuses, and may be full: %s", limits.Quote(err.Error()))
			}
			return err
		}
		s.close()
		if err == nil {
			return nil
		} else if s.conn.exceeded() {
			return errTooLong
		}
		p.closeIdle() // they have probably broken too
		return transient{err}
	})
}

// guarded turns a panic into an error: the SFTP library trusts the lengths in some answers.
func guarded(f func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the server's answer is malformed: %v", p)
		}
	}()
	return f()
}

func (p *sessionPool) take(ctx context.Context) (*session, error) {
	if s := p.takeIdle(); s != nil {
		return s, nil
	}
	return p.connect(ctx)
}

// takeIdle returns nil if no session is idle.
func (p *sessionPool) takeIdle() *session {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := len(p.idle) - 1
	if last < 0 {
		return nil
	}
	s := p.idle[last]
	p.idle = p.idle[:last]
	return s
}

func (p *sessionPool) give(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		s.close()
	} else {
		p.idle = append(p.idle, s)
	}
}

func (p *sessionPool) closeIdle() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.idle {
		s.close()
	}
	p.idle = nil
}

func (p *sessionPool) close() {
	locked.Do(&p.mu, func() { p.closed = true })
	p.closeIdle()
}

func (p *sessionPool) connect(ctx context.Context) (*session, error) {
	conn, err := p.outbound.Connect(ctx, p.address)
	if err != nil {
		return nil, transient{err}
	}
	s := &session{conn: &meter{Conn: conn}, root: p.root}
	s.conn.reset(0)
	defer context.AfterFunc(ctx, s.close)()
	config := &ssh.ClientConfig{User: p.user, Auth: p.auth, HostKeyCallback: p.checkHostKey, HostKeyAlgorithms: hostKeyAlgorithms(p.hostKey)}
	c, channels, requests, err := ssh.NewClientConn(s.conn, p.address, config)
	if err == nil {
		s.client, err = startSFTP(ssh.NewClient(c, channels, requests), s.conn)
	}
	if err == nil {
		return s, nil
	}
	s.close()
	if _, broken := errors.AsType[net.Error](err); broken || errors.Is(err, io.EOF) {
		return nil, transient{err}
	}
	if loginRefused(err) { // a wrong password is not tried again
		return nil, fmt.Errorf("authentication failed: the server refuses this password or key for the user %s", limits.Quote(p.user))
	}
	return nil, errors.New(limits.Cut(err.Error(), 400))
}

// startSFTP starts the SFTP subsystem. The server's packets are counted by m.
func startSFTP(c *ssh.Client, m *meter) (*sftp.Client, error) {
	channel, requests, err := c.OpenChannel("session", nil)
	if err != nil {
		return nil, err
	}
	panics.Go(func() { ssh.DiscardRequests(requests) })
	panics.Go(func() { _, _ = io.Copy(io.Discard, channel.Stderr()) }) // unread stderr would use up the channel's window
	ok, err := channel.SendRequest("subsystem", true, ssh.Marshal(struct{ Name string }{"sftp"}))
	if err != nil || !ok {
		return nil, cmp.Or(err, errors.New("the SSH server does not offer SFTP"))
	}
	return sftp.NewClientPipe(&packetReader{from: channel, meter: m}, channel, sftp.UseConcurrentWrites(true))
}

// loginRefused goes by the text, since the SSH library has no error type for it. Message 51 is
// SSH_MSG_USERAUTH_FAILURE, which OpenSSH sends if it offers keyboard-interactive but has no prompt.
func loginRefused(err error) bool {
	return strings.Contains(err.Error(), "unable to authenticate") || strings.Contains(err.Error(), "unexpected message type 51 ")
}

// hostKeyAlgorithms asks for the type of a configured public key. For a fingerprint, the order is OpenSSH's,
// so that the server shows the key that ssh shows.
func hostKeyAlgorithms(hostKey string) []string {
	rsa := []string{ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256}
	switch key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(hostKey)); {
	case err != nil:
		return append([]string{ssh.KeyAlgoED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521}, rsa...)
	case key.Type() == ssh.KeyAlgoRSA:
		return rsa
	default:
		return []string{key.Type()}
	}
}

func (p *sessionPool) checkHostKey(_ string, _ net.Addr, key ssh.PublicKey) error {
	found, expected := ssh.FingerprintSHA256(key), p.hostKey
	if k, _, _, _, err := ssh.ParseAuthorizedKey([]byte(expected)); err == nil {
		expected = ssh.FingerprintSHA256(k)
	}
	switch expected {
	case found:
		return nil
	case "":
		return errcode.PeerFailed.WrapSuggest(fmt.Errorf("%w; the server's is %s", ErrNoHostKey, found), remedy.GiveHostKey.For(found))
	}
	return fmt.Errorf("the server's host key is %s, which is not the configured one", found)
}

// ErrNoHostKey means that an SFTP target has no host key with which to authenticate its server.
var ErrNoHostKey = errors.New("no host key is configured")
