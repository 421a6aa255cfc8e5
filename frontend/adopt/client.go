package adopt

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"

	"ringo/api/keys"
	"ringo/api/v1"
)

var (
	// ErrAdopted says that a node has keys.
	ErrAdopted = errors.New("this node has a bundle, or was adopted already")
	// ErrImpostor says that the other side does not know the code.
	ErrImpostor = errors.New("whoever answers at this address does not know the code, and has got no keys")
)

// Adopt gives keys to the machine at an address that shows a code.
func Adopt(ctx context.Context, address string, code Code, k *keys.Node) error {
	return Through(ctx, new(net.Dialer).DialContext, address, code, k)
}

// Dialer opens TCP connections.
type Dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// Through adopts a machine like Adopt, but connects with dial instead of the
// operating system's network.
func Through(ctx context.Context, dial Dialer, address string, code Code, k *keys.Node) error {
	text, err := k.Encode()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, 3*timeout)
	defer cancel()
	c, err := greet(ctx, dial, address, code)
	if err != nil {
		return err
	}
	if c.locked != nil {
		return errLocked(c.locked.Node)
	}
	_, _, err = c.call(ctx, http.MethodPost, text)
	return err
}

// Check fails as Adopt would before it sends keys. It describes a locked node, and returns nil for a blank machine.
func Check(ctx context.Context, address string, code Code) (*Locked, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*timeout)
	defer cancel()
	c, err := greet(ctx, new(net.Dialer).DialContext, address, code)
	return c.locked, err
}

// greet has both sides prove that they know the code.
func greet(ctx context.Context, dial Dialer, address string, code Code) (*caller, error) {
	if _, _, err := net.SplitHostPort(address); err != nil {
		address = net.JoinHostPort(address, "443")
	}
	c := &caller{dial: dial, address: address, code: code}
	proof, answer, err := c.call(ctx, http.MethodGet, nil)
	switch {
	case err != nil:
	case !code.proves(proof, byMachine, c.machine):
		err = ErrImpostor
	case len(answer) > 0:
		err = json.Unmarshal(answer, &c.locked)
	}
	return c, err
}

// caller talks to one machine.
type caller struct {
	dial    Dialer
	address string
	code    Code
	machine *x509.Certificate // from the first connection on
	locked  *Locked           // nil for a blank machine
}

func (c *caller) connect(ctx context.Context) (*tls.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	plain, err := c.dial(ctx, "tcp", c.address)
	if err != nil {
		return nil, err
	}
	// No authority knows the machine yet. The proofs stand in for one.
	conn := tls.Client(plain, &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true})
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = plain.Close()
		return nil, err
	}
	return conn, nil
}

// call makes a request on a new connection, and gives the proof in its answer, and the body.
func (c *caller) call(ctx context.Context, method string, body []byte) (proof string, answer []byte, err error) {
	r, err := http.NewRequestWithContext(ctx, method, "https://"+c.address+path, bytes.NewReader(body))
	if err != nil {
		return "", nil, err
	}
	conn, err := c.connect(ctx)
	if err != nil {
		return "", nil, &url.Error{Op: "connect to", URL: c.address, Err: err}
	}
	defer conn.Close()
	chain := conn.ConnectionState().PeerCertificates
	switch {
	case len(chain) > 1:
		return "", nil, ErrAdopted
	case c.machine != nil && !c.machine.Equal(chain[0]):
		return "", nil, ErrImpostor
	}
	c.machine = chain[0]
	r.Header.Set(proofHeader, c.code.proof(byPC, c.machine))
	connected := &http.Transport{DisableKeepAlives: true, DialTLSContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil }}
	a, err := connected.RoundTrip(r)
	if err != nil {
		return "", nil, err
	}
	defer a.Body.Close()
	if a.StatusCode == http.StatusOK {
		answer, err = io.ReadAll(io.LimitReader(a.Body, maxMessage))
		return a.Header.Get(proofHeader), answer, err
	}
	e := &v1.Error{Status: a.StatusCode, Found: "the answer was " + a.Status}
	_ = json.NewDecoder(io.LimitReader(a.Body, 64<<10)).Decode(e) // or it is the status
	return "", nil, e
}
