package tang

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
)

const (
	maxAnswer = 64 << 10
	// maxSignatures bounds the work for an advertisement.
	maxSignatures = 16
	pointSize     = 1 + 2*coordinateSize
	// BindingSize is the length of a binding, which is the server's point followed by the client's. A binding is no
	// secret.
	BindingSize = 2 * pointSize
)

// ErrUntrusted says that the server has not signed with the key of the thumbprint.
var ErrUntrusted = errcode.Invalid.Suggest("it is not trusted", remedy.GiveThumbprint)

// Server is a Tang server.
type Server struct {
	URL    *url.URL
	Client *http.Client
}

// ParseURL reads the address of a server.
func ParseURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return nil, errors.New("want http://HOST[:PORT][/PATH], or https, without a user, a query or a fragment")
	}
	return u, nil
}

// Bind returns a new secret, and the binding with which Recover can get it back.
func (s Server) Bind(ctx context.Context, thumbprint string) (secret, binding []byte, err error) {
	server, err := s.exchangeKey(ctx, thumbprint)
	if err != nil {
		return nil, nil, err
	}
	scalar, client := newPair()
	return server.times(scalar).bytes(), slices.Concat(server.bytes(), client.bytes()), nil
}

// Recover returns the secret of a binding. A false server can make the result wrong, but cannot learn the secret.
func (s Server) Recover(ctx context.Context, binding []byte) ([]byte, error) {
	if len(binding) != BindingSize {
		return nil, errors.New("the binding is damaged")
	}
	server, errServer := parsePoint(binding[:pointSize])
	client, errClient := parsePoint(binding[pointSize:])
	if errServer != nil || errClient != nil {
		return nil, errors.New("the binding is damaged")
	}
	scalar, blind := newPair()
	var answer jwk
	if err := s.call(ctx, "rec/"+server.jwk().thumbprint(), client.plus(blind).jwk(), &answer); err != nil {
		return nil, err
	}
	p, err := answer.point()
	if err != nil {
		return nil, err
	}
	return p.minus(server.times(scalar)).bytes(), nil
}

// signature is one signature of a JWS (RFC 7515, section 7.2).
type signature struct {
	Protected string `json:"protected"`
	Signature string `json:"signature"`
}

// advertisement is a server's current keys, with the signatures over them.
type advertisement struct {
	Payload string `json:"payload"`
	signature
	Signatures []signature `json:"signatures"`
	keys       []jwk
}

func signs(k jwk) bool     { return slices.Contains(k.Operations, "verify") }
func exchanges(k jwk) bool { return k.Algorithm == "ECMR" }

// advertisement fetches the server's keys. It does not check the signatures.
func (s Server) advertisement(ctx context.Context) (a advertisement, err error) {
	if err := s.call(ctx, "adv", nil, &a); err != nil {
		return a, err
	}
	var set struct {
		Keys []jwk `json:"keys"`
	}
	payload, _ := b64.DecodeString(a.Payload)
	_ = json.Unmarshal(payload, &set) // a failure leaves no keys, which is checked below
	a.keys = set.Keys
	if !slices.ContainsFunc(a.keys, exchanges) || !slices.ContainsFunc(a.keys, signs) || len(a.Signatures) > maxSignatures {
		return a, errors.New("it does not advertise the keys of a Tang server")
	}
	return a, nil
}

// Advertises reports whether the key of a binding is still a current one. After a rotation the server only hides it,
// and its administrator may delete it at any time.
func (s Server) Advertises(ctx context.Context, binding []byte) (bool, error) {
	a, err := s.advertisement(ctx)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(a.keys, func(k jwk) bool {
		p, err := k.point()
		return err == nil && bytes.HasPrefix(binding, p.bytes())
	}), nil
}

// exchangeKey fetches the server's advertisement, and returns its key for the exchange. The advertisement must be
// signed by the key with the given thumbprint.
func (s Server) exchangeKey(ctx context.Context, thumbprint string) (point, error) {
	a, err := s.advertisement(ctx)
	if err != nil {
		return point{}, err
	}
	trusted := slices.IndexFunc(a.keys, func(k jwk) bool { return signs(k) && k.hasThumbprint(thumbprint) })
	if trusted < 0 {
		signer := a.keys[slices.IndexFunc(a.keys, signs)]
		return point{}, fmt.Errorf("%w: %s; its signing key has the thumbprint %s", ErrUntrusted, a.mismatch(thumbprint), signer.thumbprint())
	}
	if !slices.ContainsFunc(append(a.Signatures, a.signature), func(x signature) bool {
		return a.keys[trusted].verifies(x.Protected+"."+a.Payload, x.Signature)
	}) {
		return point{}, fmt.Errorf("%w: the signature of its keys is wrong", ErrUntrusted)
	}
	return a.keys[slices.IndexFunc(a.keys, exchanges)].point()
}

// mismatch says why a thumbprint belongs to none of the signing keys.
func (a advertisement) mismatch(thumbprint string) string {
	_, hash := parseThumbprint(thumbprint)
	switch {
	case thumbprint == "":
		return "no thumbprint was given"
	case hash == nil:
		return "the given thumbprint is no SHA-1 or SHA-2 digest in base64url"
	case slices.ContainsFunc(a.keys, func(k jwk) bool { return k.hasThumbprint(thumbprint) }):
		return "the given thumbprint belongs to its exchange key"
	}
	return "the given thumbprint belongs to none of its current keys"
}

// call sends a POST with a key, or a GET if key is nil, and decodes the answer.
func (s Server) call(ctx context.Context, path string, key *jwk, answer any) error {
	method, body := http.MethodGet, []byte(nil)
	if key != nil {
		method = http.MethodPost
		body, _ = json.Marshal(key) // strings never fail
	}
	q, err := http.NewRequestWithContext(ctx, method, s.URL.JoinPath(path).String(), bytes.NewReader(body))
	if err != nil {
		return err
	}
	q.Close = true
	if key != nil {
		q.Header.Set("Content-Type", "application/jwk+json")
	}
	r, err := s.Client.Do(q)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return failed.Err
	} else if err != nil {
		return err
	}
	defer r.Body.Close()
	switch {
	case r.StatusCode == http.StatusNotFound && key != nil:
		return errors.New("it no longer has the key to which the pool was bound")
	case r.StatusCode != http.StatusOK:
		return fmt.Errorf("it answers with the HTTP status %d", r.StatusCode)
	case json.NewDecoder(io.LimitReader(r.Body, maxAnswer)).Decode(answer) != nil:
		return errors.New("it does not answer like a Tang server")
	}
	return nil
}
