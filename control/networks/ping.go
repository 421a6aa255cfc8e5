package networks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/internal/wait"
	"ringo/network/probe"
	"ringo/network/stack"
	"ringo/node/network"
)

const (
	defaultSize, defaultCount, maxCount = 64, 3, 20
	pingInterval                        = 100 * time.Millisecond
	// defaultPatience is long enough for two ARP retransmissions, or one SYN retransmission.
	defaultPatience = 3 * time.Second
	// pingTime bounds a whole ping.
	pingTime = 30 * time.Second
)

// Pinger tests network paths from the node. A test addresses a single machine, and sends only ARP, neighbour
// solicitations, echo requests and TCP handshakes.
type Pinger struct {
	Networks *network.Manager
	// Patience is how long to wait for an answer; 0 means 3 s.
	Patience time.Duration
}

// ping holds the state of one test.
type ping struct {
	v1.Ping
	network *network.Network
	host    probe.Host
	path    probe.Path
	result  v1.PingResult
}

// Ping tests the path to a host. If the address is the node's own, Ping instead checks that no other machine uses
// it. A failed test is reported in the result; an error means that the request is invalid or was canceled.
func (p Pinger) Ping(ctx context.Context, name string, request v1.Ping) (v1.PingResult, error) {
	w := p.Networks.Find(name)
	if w == nil {
		return v1.PingResult{}, errcode.NotFound.New(fmt.Sprintf("there is no network %q", name), "net list shows them")
	}
	if w.Stack() == nil {
		return v1.PingResult{}, errcode.Conflict.Suggest("the node has no address on the network "+name, remedy.CheckCluster)
	}
	limited, cancel := context.WithTimeout(ctx, pingTime)
	defer cancel()
	x := &ping{Ping: request, network: w, host: probe.Host{Wire: w.Stack(), MAC: w.Stack().MAC(), Patience: cmp.Or(p.Patience, defaultPatience)}}
	if err := x.prepare(limited); err != nil {
		return v1.PingResult{}, err
	}
	x.run(limited)
	return x.result, ctx.Err()
}

// prepare checks the request, and finds the host's address.
func (x *ping) prepare(ctx context.Context) (err error) {
	switch {
	case x.Count < 0 || x.Count > maxCount:
		return fault.Field("count", "found %d, expected 1 to %d", x.Count, maxCount)
	case x.Port < 0 || x.Port > 0xFFFF:
		return fault.Field("port", "found %d, expected 1 to 65535", x.Port)
	case x.Port != 0 && x.Size != 0:
		return fault.Field("size", "a TCP check sends no data; leave out the size or the port")
	}
	if x.path.To, err = x.lookup(ctx); err != nil {
		return err
	}
	x.Size, x.Count, x.result.Address = cmp.Or(x.Size, defaultSize), cmp.Or(x.Count, defaultCount), x.path.To.String()
	if least := probe.MinSize(x.path.To); x.Size < least || x.Size > x.network.MTU {
		return fault.Field("size", "found %d, expected %d to %d, the MTU of the network %s", x.Size, least, x.network.MTU, x.network.Name)
	}
	return nil
}

// lookup resolves the host. It returns the first address that has a route, or else the first address.
func (x *ping) lookup(ctx context.Context) (netip.Addr, error) {
	s := x.network.Stack()
	all, err := s.Lookup(ctx, x.Host)
	if err != nil || len(all) == 0 {
		why := "it has no address"
		if e, ok := errors.AsType[*net.DNSError](err); ok {
			why = e.Err
		}
		return netip.Addr{}, fault.Field("host", "%q is no IP address, and is not found as a name: %s", x.Host, why)
	}
	to := all[max(0, slices.IndexFunc(all, func(a netip.Addr) bool {
		_, _, ok := s.Route(a)
		return ok
	}))].WithZone("")
	if !to.IsGlobalUnicast() && !to.IsLinkLocalUnicast() || slices.ContainsFunc(s.Addresses(), func(p netip.Prefix) bool { return isBroadcast(to, p) }) {
		return to, fault.Field("host", "found %s, expected the address of one other machine", to)
	}
	return to, nil
}

// isBroadcast reports whether a is the broadcast address of an IPv4 subnet.
func isBroadcast(a netip.Addr, subnet netip.Prefix) bool {
	return a.Is4() && subnet.Bits() < 31 && subnet.Contains(a) && !subnet.Contains(a.Next())
}

func (x *ping) conclude(outcome, fix, format string, args ...any) {
	x.result.Outcome, x.result.Fix, x.result.Text = outcome, fix, fmt.Sprintf(format, args...)
}

func (x *ping) run(ctx context.Context) {
	w, to := x.network, x.path.To
	own := slices.ContainsFunc(w.Addresses(), func(p netip.Prefix) bool { return p.Addr() == to })
	from, hop, routed := w.Stack().Route(to)
	if own {
		from, hop, x.host.Patience = to, to, x.host.Patience/3 // no answer is the normal case, so wait less
	} else if !routed {
		x.conclude(v1.PingNoRoute, "give the network an address in that subnet, a gateway or a route, or use another network", "the network %s has no route to %s", w.Name, to)
		return
	}
	x.path.From, x.result.Source = from, from.String()
	neighbour := hop.String()
	if hop != to {
		x.result.Gateway, neighbour = hop.String(), "the gateway "+neighbour
	}
	owners := x.host.Owners(ctx, from, hop)
	for _, mac := range owners {
		x.result.MACs = append(x.result.MACs, mac.String())
	}
	const unique = "give one of them another address"
	macs := strings.Join(x.result.MACs, " and ")
	switch {
	case own && len(owners) > 0:
		x.conclude(v1.PingDuplicate, unique, "the node's address %s is also used by %s", to, macs)
	case own:
		x.conclude(v1.PingOK, "", "%s is the node's own address, and no other machine answers for it", to)
	case len(owners) > 1:
		x.conclude(v1.PingDuplicate, unique, "%s is used by several machines: %s", neighbour, macs)
	case len(owners) == 0:
		x.noNeighbour(neighbour)
	case x.Port != 0:
		x.connect(ctx)
	default:
		x.path.NextHop = owners[0]
		x.echo(ctx)
	}
}

func (x *ping) noNeighbour(neighbour string) {
	w, question := x.network, "ARP"
	uplinks := strings.Join(w.Carrier().Uplinks, ", ")
	if x.path.To.Is6() {
		question = "neighbour discovery"
	}
	switch {
	case uplinks == "":
		x.conclude(v1.PingNoLink, "give the network an uplink", "%s does not answer %s, and the network %s has no uplink", neighbour, question, w.Name)
	case !w.HasLink():
		x.conclude(v1.PingNoLink, "check the cables and the switch ports of "+uplinks, "no uplink of the network %s has a link", w.Name)
	default:
		vlan := VLANName(w.Definition().Own.VLAN)
		x.conclude(v1.PingNoNeighbour, fmt.Sprintf("check that it is up, and that its switch port and those of %s carry %s", uplinks, vlan),
			"%s does not answer %s in %s", neighbour, question, vlan)
	}
}

// VLANName names a VLAN in a sentence.
func VLANName(id int) string {
	if id == 0 {
		return "the untagged VLAN"
	}
	return fmt.Sprint("VLAN ", id)
}

func (x *ping) echo(ctx context.Context) {
	to := x.path.To
	e := x.host.Echo(ctx, x.path, slices.Repeat([]int{x.Size}, x.Count), pingInterval)
	x.count(e.RoundTrips)
	switch r := &x.result; {
	case r.Received > 0:
		x.conclude(v1.PingOK, "", "%s answers %d of %d packets of %d bytes, in %.2f ms", to, r.Received, r.Sent, x.Size, r.RoundTrip)
	case e.Reached:
		x.searchMTU(ctx, e)
	case e.Router.IsValid() && !e.TooBig:
		x.conclude(v1.PingUnreachable, "check that the host is up, and the routes and filters of "+e.Router.String(), "%s reports that %s is unreachable", e.Router, to)
	default:
		x.conclude(v1.PingTimeout, "a firewall may drop ICMP, or the host has no route back to "+r.Source+"; try a TCP port", "%s does not answer ping%s", to, x.neighbourAnswers())
	}
}

// searchMTU finds the largest packet that gets through. It is called when only small echo requests were answered.
func (x *ping) searchMTU(ctx context.Context, e probe.Echoes) {
	largest, to := x.host.Largest(ctx, x.path, x.Size), x.path.To
	if largest == x.Size || ctx.Err() != nil {
		x.conclude(v1.PingTimeout, "look for a congested or faulty link", "%s has answered none of %d packets of %d bytes, but some later ones", to, x.Count, x.Size)
		return
	}
	where := "on the host and on each switch port on the way"
	if e.TooBig {
		where = "behind the router " + e.Router.String()
	}
	x.result.Largest = largest
	x.conclude(v1.PingTooLarge, fmt.Sprintf("allow an MTU of %d %s, or lower the mtu of the network %s", x.Size, where, x.network.Name),
		"packets of %d bytes do not reach %s and come back; the largest that do have %d", x.Size, to, largest)
}

func (x *ping) neighbourAnswers() string {
	if x.result.Gateway != "" {
		return ", though the gateway " + x.result.Gateway + " is there"
	}
	return ", though it is on the link"
}

// connect opens up to x.Count TCP connections, and stops at the first failure.
func (x *ping) connect(ctx context.Context) {
	to := netip.AddrPortFrom(x.path.To, uint16(x.Port))
	var trips []time.Duration
	var err error
	for err == nil && len(trips) < x.Count && (trips == nil || wait.Sleep(ctx, pingInterval)) {
		var trip time.Duration
		trip, err = x.handshake(ctx, to)
		trips = append(trips, trip)
	}
	x.count(trips)
	switch r := &x.result; {
	case r.Received > 0:
		x.conclude(v1.PingOK, "", "%s accepts %d of %d connections, in %.2f ms", to, r.Received, r.Sent, r.RoundTrip)
	case stack.IsRefused(err):
		x.conclude(v1.PingRefused, "check the port's number, and that the service listens on this address", "%s refuses the connection", to)
	case errors.Is(err, context.DeadlineExceeded):
		x.conclude(v1.PingTimeout, "a firewall may drop the port, or the host has no route back to "+r.Source, "%s does not answer by TCP%s", to, x.neighbourAnswers())
	default:
		x.conclude(v1.PingUnreachable, "check that the host is up, and the routes and filters on the way", "%v", err)
	}
}

func (x *ping) handshake(ctx context.Context, to netip.AddrPort) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, x.host.Patience)
	defer cancel()
	began := time.Now()
	c, err := x.network.Stack().Dial(ctx, "tcp", to.String())
	if err != nil {
		return 0, err
	}
	defer c.Close()
	return max(time.Since(began), 1), nil
}

// count fills in the result's packet counts and mean round-trip time. A trip of 0 is a lost packet.
func (x *ping) count(trips []time.Duration) {
	var sum time.Duration
	for _, trip := range trips {
		x.result.Sent++
		if trip > 0 {
			x.result.Received, sum = x.result.Received+1, sum+trip
		}
	}
	x.result.RoundTrip = float64((sum / time.Duration(max(x.result.Received, 1))).Microseconds()) / 1000
}
