package vsphere

import (
	"context"
	"fmt"
	"net"
	"net/http/httptrace"
	"net/netip"
	"slices"
	"strings"

	"github.com/vmware/govmomi/vim25/types"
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

// guestHas reports whether VMware Tools report a host name or an IP address as the guest's.
func (r *reader) guestHas(host string) bool {
	g := r.source.Guest
	if g == nil || host == "" {
		return false
	}
	all := []string{g.HostName, g.IpAddress}
	for _, nic := range g.Net {
		if all = append(all, nic.IpAddress...); nic.IpConfig != nil {
			for _, a := range nic.IpConfig.IpAddress {
				all = append(all, a.IpAddress)
			}
		}
	}
	want, notIP := netip.ParseAddr(host)
	return slices.ContainsFunc(all, func(text string) bool {
		a, _ := netip.ParseAddr(text)
		return strings.EqualFold(text, host) || notIP == nil && a.Unmap().WithZone("") == want
	})
}

// isAppliance recognizes vCenter Server. Deployed directly on a host, it has the annotation but no vApp product.
func (r *reader) isAppliance() bool {
	const product = "vmware vcenter server"
	c := r.source.Config
	return strings.HasPrefix(strings.ToLower(c.Annotation), product+" appliance") ||
		c.VAppConfig != nil && slices.ContainsFunc(c.VAppConfig.GetVmConfigInfo().Product, func(p types.VAppProductInfo) bool {
			return strings.HasPrefix(strings.ToLower(p.Name), product)
		})
}

// readRole sets NoShutdown, and reports an extension that manages the VM.
func (r *reader) readRole() {
	manager := r.source.Config.ManagedBy
	if manager == nil {
		manager = &types.ManagedByInfo{}
	}
	if strings.Contains(strings.ToLower(manager.Type), "placeholder") {
		r.vm.Refuse("the VM is a placeholder of %.80q, without data; import the VM that it stands for", manager.ExtensionKey)
	}
	switch {
	case r.isAppliance() || r.guestHas(r.remote.String()) || r.guestHas(r.soap.URL().Hostname()):
		r.vm.NoShutdown = "it is a vCenter Server, or the server through which the disks are read; import it last, from its ESXi host, after you have shut it down"
	case r.guestHas(r.local.String()):
		r.vm.NoShutdown = "it has the address of this PC, so ringoctl runs in it; import it from another PC"
	case manager.ExtensionKey != "":
		r.vm.NoShutdown = fmt.Sprintf("the vSphere extension %.80q manages it; if you need it here, shut it down there", manager.ExtensionKey)
		if !r.vm.Running {
			r.vm.Note("the vSphere extension %.80q manages the VM, and may start it again", manager.ExtensionKey)
		}
	case strings.HasPrefix(r.vm.Name, "vCLS") || r.vm.Settings["hdcs.agent"] != "": // a host alone does not show their manager
		r.vm.NoShutdown = "it belongs to vSphere Cluster Services, and is of no use elsewhere"
	}
}
