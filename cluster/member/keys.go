package member

import (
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
