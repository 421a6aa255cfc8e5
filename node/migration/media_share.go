package migration

import (
	"encoding/json"
	"errors"

	"ringo/node/storage/shares"
)

// sharedMedium is the fingerprint of an ISO image on a share.
type sharedMedium struct {
	shares.ISO
	// Down means that the source cannot read it either. An outage of the share then does not block the migration.
	Down bool `json:"down,omitempty"`
}

// describeShared returns the fingerprint, unless this node has never seen the image.
func describeShared(m *shares.Manager, full string) (string, bool) {
	_, err := m.ProbeQuickly(full)
	iso, known := m.Known(full)
	text, _ := json.Marshal(sharedMedium{iso, err != nil})
	return string(text), known
}

// checkShared checks on the destination that the image has the source's fingerprint.
func checkShared(m *shares.Manager, full, fingerprint string) error {
	var want sharedMedium
	if err := json.Unmarshal([]byte(fingerprint), &want); err != nil {
		return err
	}
	switch iso, err := m.ProbeQuickly(full); {
	case want.Down && shares.IsOutage(err):
		m.Expect(full, want.ISO)
	case err != nil:
		return err
	case iso != want.ISO:
		return errors.New(full + " has another content here")
	}
	return nil
}
