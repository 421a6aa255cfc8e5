package member

import (
	"time"

	"context"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/cluster/keyupdate"
)

// SetKeys puts rotated keys into effect. Leases and sessions go on.
func (m *Member) SetKeys(k *keys.Node) error {
	own, err := keyupdate.LinkKeys(k)
	if err != nil {
		return err
	}
	m.change.Lock()
	defer m.change.Unlock()
	m.keys = k
	if s := m.session(); s != nil {
		s.links.SetKeys(own)
	}
	return nil
}

// WitnessKeys gives a witness an update, unless that is nil, and returns the state of its keys.
func (m *Member) WitnessKeys(ctx context.Context, name string, u *v1.KeyUpdate) (v1.NodeKeys, error) {
	s := m.session()
	if s == nil {
		return v1.NodeKeys{}, ErrNoCluster
	}
	return keyupdate.Ask(ctx, s.links, name, u)
}

// NewestKeys returns when the youngest keys of the members became valid, as far as this node has seen them. The true time
// is later, whatever this node's clock says.
func (m *Member) NewestKeys() time.Time {
	if s := m.session(); s != nil {
		return s.links.NewestKeys()
	}
	return time.Time{}
}
