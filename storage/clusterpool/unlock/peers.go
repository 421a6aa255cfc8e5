package unlock

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"

	"ringo/storage/catalog"
	"ringo/storage/clusterpool/remote"
	"ringo/storage/crypt/poolkey"
)

// question asks a peer for the key of a pool.
type question struct {
	Pool  string `json:"pool"`
	KeyID string `json:"keyID"`
}

// answer has the key if the peer has it, and otherwise the peer's share, if any.
type answer struct {
	Key   []byte `json:"key,omitempty"`
	Share []byte `json:"share,omitempty"`
}

var errPeerLocked = errors.New("it is locked there too")

func (r *Keyring) members(s *catalog.State) []string {
	if r.env.Members != nil {
		return r.env.Members()
	}
	return slices.Sorted(maps.Keys(s.Nodes))
}

// Answer is the remote.Answerer for an authenticated peer.
func (r *Keyring) Answer(peer string, text json.RawMessage) (any, error) {
	var q question
	s, _ := r.env.Log.State()
	switch {
	case !slices.Contains(r.members(s), peer):
		return nil, errors.New("it does not know this node as a member")
	case json.Unmarshal(text, &q) != nil || q.KeyID == "" || s.Pools[q.Pool].KeyID() != q.KeyID:
		return nil, errors.New("it does not know the pool")
	}
	if k := r.Key(q.KeyID); k != nil {
		return answer{Key: k.Bytes()}, nil
	}
	share, _ := r.stored(s.Pools[q.Pool], catalog.Peers) // after an error this node has no share to offer
	return answer{Share: share}, nil
}

// peerSources returns a source for each other member. A locked peer answers with its share, which yields the key
// together with this node's share or another peer's.
func (r *Keyring) peerSources(s *catalog.State, p *catalog.Pool) (all []source) {
	shares := &shareSet{keyID: p.KeyID()}
	if own, _ := r.stored(p, catalog.Peers); own != nil {
		shares.shares = [][]byte{own}
	}
	for _, peer := range r.members(s) {
		if peer == r.env.Node {
			continue
		}
		all = append(all, source{"node " + peer, func(ctx context.Context) (*poolkey.Key, error) {
			conn, err := r.env.Dial(ctx, peer)
			if err != nil {
				return nil, errors.New("it is not reachable")
			}
			var a answer
			switch err := remote.Ask(ctx, conn, question{p.Name, p.KeyID()}, &a); {
			case err != nil:
				return nil, err
			case a.Key != nil:
				return poolkey.FromBytes(a.Key, p.KeyID())
			case a.Share == nil:
				return nil, errPeerLocked
			}
			return shares.add(a.Share)
		}})
	}
	return all
}

// shareSet collects the shares of one attempt.
type shareSet struct {
	keyID  string
	mu     sync.Mutex
	shares [][]byte
}

// add enters a share. It returns the key if the share and an earlier one yield it.
func (c *shareSet) add(share []byte) (*poolkey.Key, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, other := range c.shares {
		if k, err := poolkey.Combine(share, other, c.keyID); err == nil {
			return k, nil
		}
	}
	c.shares = append(c.shares, share)
	return nil, errPeerLocked
}
