package ft

import (
	"bytes"
	"time"

	"ringo/hv/migrate"
	"ringo/snapshot"
)

// The state of a migrate.NetworkSource travels as sections that follow the VM's own sections.
var (
	schemaConnections = snapshot.Schema{Name: "switch-connections", Version: 1}
	schemaAddresses   = snapshot.Schema{Name: "switch-addresses", Version: 1}
)

// network samples the state of the VM's switch ports. A small state is sampled with every checkpoint. A large one is
// sampled less often, so that it takes only a small share of the time.
type network struct {
	source   migrate.NetworkSource // or nil
	sections []snapshot.Section
	next     time.Time
}

// cheapSample is the time that a sample may take with every checkpoint.
const cheapSample = 50 * time.Microsecond

func (n *network) sample(last bool) []snapshot.Section {
	began := time.Now()
	if n.source == nil || began.Before(n.next) && !last {
		return n.sections
	}
	n.sections = n.sections[:0]
	for p := range n.source.Connections() {
		n.sections = append(n.sections, snapshot.Section{Schema: schemaConnections, Payload: bytes.Clone(p)})
	}
	if p := n.source.Addresses(); len(p) > 0 {
		n.sections = append(n.sections, snapshot.Section{Schema: schemaAddresses, Payload: p})
	}
	n.next = began.Add((time.Since(began) - cheapSample) * idleFactor)
	return n.sections
}
