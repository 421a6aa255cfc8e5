package proxy

import (
	"net"
	"net/http"
	"net/url"
	"time"
)

// originHeader has an Origin as a URL query, with a system token that vouches for it.
const originHeader = "Ringo-Origin"

// ByNode is the Origin of a request that a node makes as a step of a user's.
const ByNode = "node"

// Origin says where a request of another node has come from, for the audit log.
type Origin struct {
	Node  string // that has sent it on
	By    string // how the user has authenticated there
	Token string // by which one
	From  string // the client's address
}

// mark tells the receiver that a request is from this node.
func (p *Proxy) mark(h http.Header, o Origin) {
	h.Set(forwardedHeader, p.cfg.Keys().Name)
	h.Set(originHeader, url.Values{"proof": {p.cfg.Keys().SystemToken()}, "by": {o.By}, "token": {o.Token}, "from": {o.From}}.Encode())
}

// OriginOf gives the origin of a request, if it provably comes from another node.
func (p *Proxy) OriginOf(r *http.Request) (o Origin, ok bool) {
	v, _ := url.ParseQuery(r.Header.Get(originHeader))
	if o.Node, ok = p.cfg.Keys().CheckSystemToken(v.Get("proof"), time.Now()); ok {
		o.By, o.Token, o.From = v.Get("by"), v.Get("token"), v.Get("from")
	}
	return o, ok
}

// Address returns the address of a request's client, without the port.
func Address(r *http.Request) string {
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	return host
}
