package vsphere

import (
	"context"
	"fmt"
	"net"
	"net/http/httptrace"
	"net/netip"
	"slices"
	"strings"
)

// This file recognizes the VMs on which vSphere or the import itself depends.

// traceAddresses records both ends of the connections that are used with the returned context.
func (s *Session) traceAddresses(ctx context.Context) context.Context {
	ip := func(a net.Addr) netip.Addr {
		p, _ := netip.ParseAddrPort(a.String())
		return p.Addr().Unmap().WithZone("")
	}
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) {
		s.local, s.remote = ip(c.Conn.LocalAddr()), ip(c.Conn.RemoteAddr())
	}})
}

// guestHas reports whether VMware Tools list host as the guest's host name or one of its IP addresses.
func (r *reader) guestHas(host string) bool {
	if host == "" {
		return false
	}
	all := []string{r.source.str("guest.hostName"), r.source.str("guest.ipAddress")}
	for _, nic := range r.source.get("guest.net").items() {
		for _, a := range nic.all("ipAddress") {
			all = append(all, a.text)
		}
		for _, a := range nic.get("ipConfig").all("ipAddress") {
			all = append(all, a.str("ipAddress"))
		}
	}
	want, notIP := netip.ParseAddr(host)
	return slices.ContainsFunc(all, func(text string) bool {
		a, _ := netip.ParseAddr(text)
		return strings.EqualFold(text, host) || notIP == nil && a.Unmap().WithZone("") == want
	})
}

// isAppliance reports whether the VM is a vCenter Server. If it was deployed directly on a host, it has the
// annotation but no vApp product.
func (r *reader) isAppliance() bool {
	const product = "vmware vcenter server"
	return strings.HasPrefix(strings.ToLower(r.settings.str("annotation")), product+" appliance") ||
		slices.ContainsFunc(r.settings.get("vAppConfig").all("product"), func(p *element) bool {
			return strings.HasPrefix(strings.ToLower(p.str("name")), product)
		})
}

// readRole sets NoShutdown if vSphere or the import itself depends on the VM. It also notes an extension that
// manages the VM.
func (r *reader) readRole() {
	manager := r.settings.str("managedBy", "extensionKey")
	if strings.Contains(strings.ToLower(r.settings.str("managedBy", "type")), "placeholder") {
		r.vm.Refuse("the VM is a placeholder of %.80q, without data; import the VM that it stands for", manager)
	}
	switch {
	case r.isAppliance() || r.guestHas(r.remote.String()) || r.guestHas(r.origin().Hostname()):
		r.vm.NoShutdown = "it is a vCenter Server, or the server through which the disks are read; import it last, from its ESXi host, after you have shut it down"
	case r.guestHas(r.local.String()):
		r.vm.NoShutdown = "it has the address of the PC or the node that imports it; import it from another one"
	case manager != "":
		r.vm.NoShutdown = fmt.Sprintf("the vSphere extension %.80q manages it; if you need it here, shut it down there", manager)
		if !r.vm.Running {
			r.vm.Note("the vSphere extension %.80q manages the VM, and may start it again", manager)
		}
	case strings.HasPrefix(r.vm.Name, "vCLS") || r.vm.Settings["hdcs.agent"] != "": // an ESXi host by itself does not show these VMs' manager
		r.vm.NoShutdown = "it belongs to vSphere Cluster Services, and is of no use elsewhere"
	}
}
