package discovery

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"unicode"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/node/storage/san"
	"ringo/storage/iscsi"
)

// Targets lists the targets of a portal, with their LUNs.
func (f *Finder) Targets(ctx context.Context, q v1.SANQuery) (v1.FoundTargets, error) {
	query, err := queryOf(q)
	if err == nil {
		err = fault.Reserve(f.Heap, heapBytes, "a list of targets")
	}
	if err != nil {
		return v1.FoundTargets{}, err
	}
	defer f.Heap.Give(heapBytes)
	d, err := f.SAN.Discover(ctx, query)
	switch {
	case errors.Is(err, iscsi.ErrAuth):
		return v1.FoundTargets{}, errcode.Conflict.Suggest(fmt.Sprintf("%s refuses to list its targets for %s", query.Portal, d.Initiator),
			remedy.GiveDiscoveryCHAP)
	case err != nil:
		return v1.FoundTargets{}, errcode.PeerFailed.New(query.Portal+": "+err.Error(), "")
	}
	found := v1.FoundTargets{Initiator: d.Initiator, Targets: []v1.FoundTarget{}, Partial: d.Partial}
	for _, t := range d.Targets {
		x := v1.FoundTarget{Name: sanitize(t.Name), NoDigests: t.WithoutDigests, LUNs: []v1.FoundLUN{}}
		for _, p := range t.Portals {
			x.Portals = append(x.Portals, sanitize(p))
		}
		for _, u := range t.Units {
			x.LUNs = append(x.LUNs, v1.FoundLUN{Number: int(u.Number), Size: u.Info.Size, Model: sanitize(u.Info.Model), Serial: sanitize(u.Info.Serial)})
		}
		if t.Err != nil {
			x.Problem = fault.Text(t.Err.Error())
		}
		found.Targets = append(found.Targets, x)
	}
	return found, nil
}

func queryOf(q v1.SANQuery) (san.Query, error) {
	host, port, err := net.SplitHostPort(q.Portal)
	if err != nil {
		host, port = strings.Trim(q.Portal, "[]"), "3260"
		if q.Protocol == "nvme-tcp" {
			port = "4420"
		}
	}
	query := san.Query{
		Portal: net.JoinHostPort(host, port), Initiator: q.Initiator, NVMe: q.Protocol == "nvme-tcp" || q.Protocol == "" && (port == "4420" || port == "8009"),
		Auth: iscsi.Auth{User: q.User, Secret: q.Secret}, Discovery: iscsi.Auth{User: q.DiscoveryUser, Secret: q.DiscoverySecret},
	}
	number, _ := strconv.ParseUint(port, 10, 32)
	kind := strings.ToLower(q.Initiator[:min(4, len(q.Initiator))])
	switch {
	case host == "" || number == 0 || number > 65535 || net.ParseIP(host) == nil && strings.ContainsAny(host, ":/, ") || strings.ContainsFunc(host, unicode.IsControl):
		return query, fault.Field("portal", "expected HOST or HOST:PORT, such as 192.168.50.10")
	case strings.ContainsFunc(q.User+q.DiscoveryUser+q.Initiator, unicode.IsControl):
		return query, fault.Field("user", "a user or the initiator has a control character")
	case query.NVMe && q.User != "":
		return query, fault.Field("user", "CHAP is for iSCSI")
	case query.NVMe && q.DiscoveryUser != "":
		return query, fault.Field("discovery-user", "CHAP is for iSCSI")
	case (q.User == "") != (q.Secret == ""):
		return query, fault.Field("user", "user and secret belong together")
	case (q.DiscoveryUser == "") != (q.DiscoverySecret == ""):
		return query, fault.Field("discovery-user", "discovery-user and discovery-secret belong together")
	case kind != "" && (query.NVMe && kind != "nqn." || !query.NVMe && kind != "iqn." && kind != "eui." && kind != "naa."):
		return query, fault.Field("initiator", "expected a name that begins with iqn. for iSCSI, or with nqn. for NVMe/TCP")
	}
	return query, nil
}
