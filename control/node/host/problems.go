package host

import (
	"errors"
	"maps"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode/remedy"
	"ringo/hv"
	"ringo/node/audit"
	"ringo/node/health"
)

const (
	// urgentExpiry is how long before its end a certificate of the installation becomes a critical problem.
	urgentExpiry = 7 * 24 * time.Hour
	// browserExpiry is the remaining lifetime below which a certificate for browsers is a problem. ACME clients
	// renew earlier.
	browserExpiry = 14 * 24 * time.Hour
)

// faults lists the parts of the node that do not work.
func (h *Host) faults() (all []health.Problem) {
	if err := h.Node.NoBackend(); err != nil {
		all = append(all, health.Criticalf(health.Virtualization, "", "VMs cannot run on this machine: %v", err))
	}
	for _, v := range h.Node.VMs.List() {
		st, object := v.Status(), "vm "+v.Name()
		if st.State == hv.StateCrashed {
			all = append(all, health.Criticalf(health.VMCrashed, object, "the VM %s has crashed: %s", v.Name(), st.Reason))
		}
		if st.Held > 0 {
			all = append(all, health.Warningf(health.MemoryHeld, object, "the VM %s holds %s of a run that did not stop in time", v.Name(), bundle.FormatSize(st.Held)))
		}
	}
	unusable := h.Node.Pools.Unusable()
	for _, name := range slices.Sorted(maps.Keys(unusable)) {
		all = append(all, health.Criticalf(health.PoolUnreachable, "pool "+name, "%v", unusable[name]))
	}
	for _, name := range h.Node.Networks.Linkless() {
		all = append(all, health.Criticalf(health.NoLink, "network "+name, "no uplink of the network %s has a link", name))
	}
	if err := h.Node.Audit.Err(); err != nil && !errors.Is(err, audit.ErrNotStored) {
		all = append(all, health.Warningf(health.Audit, "", "the audit log is not stored on node.state: %v", err))
	}
	return all
}

// certificateProblems lists the certificates that expire soon, or have expired.
func (h *Host) certificateProblems(now time.Time) (all []health.Problem) {
	for _, x := range h.Users.Keys().Expiring(now) {
		p := health.Warningf(health.Certificate, "", "%s", x.Text)
		if x.CA {
			p.Object, p.Cluster = "ca", true
		}
		if x.End.Sub(now) < urgentExpiry {
			p.Severity = health.Critical
		}
		all = append(all, p)
	}
	for _, c := range h.Users.Keys().Certificates {
		if end, ok := c.End(); ok && end.Sub(now) < browserExpiry && !h.Renewed(c.Name) {
			all = append(all, health.Warningf(health.Certificate, "certificate "+c.Name,
				"the certificate for %s is valid until %s", c.Name, end.UTC().Format(time.DateOnly)).Suggest(remedy.RenewCertificate).OfCluster())
		}
	}
	for _, c := range h.Requested() {
		if end, ok := c.End(); ok && end.Sub(now) < browserExpiry {
			all = append(all, health.Warningf(health.Certificate, "certificate "+c.Name,
				"the certificate for %s is valid until %s, and its renewal needs a new request", c.Name, end.UTC().Format(time.DateOnly)).Suggest(remedy.RequestCertificate))
		}
	}
	return all
}
