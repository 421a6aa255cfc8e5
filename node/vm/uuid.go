package vm

import (
	"crypto/rand"
	"fmt"

	"ringo/api/bundle"
	"ringo/config/settings"
	"ringo/internal/release"
)

// assignUUIDs writes a UUID into the definitions of a changed ringo.yaml that have none: the one
// that the VM has had, or a random one for a new VM. next is the parsed t, and the result
// reports whether t was changed.
func assignUUIDs(t *settings.Tree, last, next []bundle.VM, level release.Level) (changed bool) {
	had := map[string]string{}
	for i := range last {
		had[last[i].Name] = last[i].UUID
	}
	for i := range next {
		v := &next[i]
		uuid, known := had[v.Name]
		if !known && level >= release.Level02 { // release 0.1 does not know the key
			uuid = randomUUID()
		}
		if v.UUID == "" && uuid != "" {
			t.Set("vms", v.Name, "uuid", uuid)
			changed = true
		}
	}
	return changed
}

// randomUUID returns a version 4 UUID (RFC 9562).
func randomUUID() string {
	var u [16]byte
	rand.Read(u[:])
	u[6], u[8] = u[6]&0x0F|0x40, u[8]&0x3F|0x80
	return formatUUID(u)
}

func formatUUID(u [16]byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:])
}
