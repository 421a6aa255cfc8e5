package proxy

import (
	"context"
	"fmt"
	"net/http"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/control/cluster/peers"
	"ringo/control/replicated"
	"ringo/control/user/users"
)

// maxPeerAnswer is the most bytes that this node reads of another node's
// answer.
const maxPeerAnswer = 64 << 20

// API implements peers.Transport.
func (p *Proxy) API(u users.User, node string) peers.API {
	if name, _ := peers.FindMember(p.cfg.Member, node); name == "" {
		node = withPort(node)
	}
	token := func() (string, error) { return p.token(u) }
	return peers.API{Client: client.Over(peerTransport{p, token}, node)}
}

// Exchange implements peers.Transport.
func (p *Proxy) Exchange(ctx context.Context, node string, x keys.Exchange) (answer keys.Exchange, err error) {
	err = p.asSystem(node).Do(ctx, http.MethodPost, "/v1/directory", "", x, &answer)
	return answer, err
}

// ExchangeTables implements peers.Transport.
func (p *Proxy) ExchangeTables(ctx context.Context, node string, x replicated.Exchange) (answer replicated.Exchange, err error) {
	err = p.asSystem(node).Do(ctx, http.MethodPost, "/v1/directory/tables", "", x, &answer)
	return answer, err
}

// asSystem returns a client whose requests carry the system token, and no
// user's identity.
func (p *Proxy) asSystem(node string) *client.Client {
	token := func() (string, error) { return p.cfg.Keys().SystemToken(), nil }
	return client.Over(peerTransport{p, token}, node)
}

// peerTransport sends this node's own requests over its connections to other nodes.
type peerTransport struct {
	proxy *Proxy
	// token is called for each request, because tokens are short-lived and a client may follow a long task.
	token func() (string, error)
}

// RoundTrip implements http.RoundTripper.
func (t peerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	token, err := t.token()
	if err != nil {
		return nil, err
	}
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+token)
	t.proxy.mark(r.Header, Origin{By: ByNode})
	answer, err := t.proxy.transport.RoundTrip(r)
	if err != nil {
		return nil, fmt.Errorf("node %s: %w", r.URL.Host, err)
	}
	answer.Body = http.MaxBytesReader(nil, answer.Body, maxPeerAnswer)
	return answer, nil
}
