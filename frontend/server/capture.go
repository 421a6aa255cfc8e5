package server

import (
	"fmt"
	"math"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/frontend/server/quota"
	"ringo/network/capture"
	"ringo/node/network"
)

const maxCaptureSeconds = 24 * 60 * 60

func (s *Server) captureRoutes(r *routes) {
	ofVM := captureOperation("/v1/vms/{name}/capture", "download-vm-capture", "Capture the packets of a VM's NIC")
	ofVM.Parameters = append(ofVM.Parameters, query("nic", "the number in the name of the NIC's port; default 0", huma.TypeInteger))
	r.stream(v1.RoleAdminister, ofVM, func(w http.ResponseWriter, q *http.Request) {
		s.capture(w, q, func() (network.Cable, error) {
			v, err := s.findVM(q)
			if err != nil {
				return nil, err
			}
			numbers := numberReader{query: q.URL.Query()}
			nic := numbers.read("nic", 0, 0, math.MaxUint8)
			if numbers.err != nil {
				return nil, numbers.err
			}
			return s.cfg.Node.Networks.CableOfVM(v.Name(), int(nic))
		})
	})

	ofUplink := captureOperation("/v1/nics/{name}/capture", "download-uplink-capture", "Capture the packets of an uplink")
	r.stream(v1.RoleAdminister, ofUplink, func(w http.ResponseWriter, q *http.Request) {
		s.capture(w, q, func() (network.Cable, error) { return s.cfg.Node.Networks.CableOfUplink(q.PathValue("name")) })
	})
}

const pcapType = "application/vnd.tcpdump.pcap"

func captureOperation(route, id, summary string) huma.Operation {
	op := operation(http.MethodGet, route, id, summary)
	op.Parameters = []*huma.Param{
		path("name"),
		query("filter", "in tcpdump's syntax, such as: host 10.0.0.5 and tcp port 443", huma.TypeString),
		query("count", "end after so many packets", huma.TypeInteger),
		query("size", "end before the file has more bytes; default 100 MiB", huma.TypeInteger),
		query("seconds", "end after that time; default 600, at most a day", huma.TypeInteger),
		query("snap-length", "keep only so many bytes of each packet", huma.TypeInteger),
	}
	op.Responses = map[string]*huma.Response{"200": {
		Description: "a pcap file, sent as it grows; the trailer " + v1.CaptureTrailer + " counts the packets and the lost ones",
		Content:     map[string]*huma.MediaType{pcapType: {Schema: &huma.Schema{Type: huma.TypeString, Format: "binary"}}},
	}}
	return op
}

// numberReader reads numbers from a query, and keeps the first error.
type numberReader struct {
	query url.Values
	err   error
}

func (r *numberReader) read(name string, standard, least, most uint64) uint64 {
	text := r.query.Get(name)
	if text == "" {
		return standard
	}
	n, err := strconv.ParseUint(text, 10, 64)
	if r.err == nil && (err != nil || n < least || n > most) {
		r.err = fault.Field(name, "found %q, expected %d to %d", text, least, most)
	}
	return n
}

func captureConfig(q *http.Request) (capture.Config, error) {
	numbers := numberReader{query: q.URL.Query()}
	c := capture.Config{
		Count:      numbers.read("count", 0, 1, math.MaxInt64),
		Bytes:      numbers.read("size", v1.DefaultCaptureSize, capture.MinBytes, math.MaxInt64),
		Duration:   time.Duration(numbers.read("seconds", v1.DefaultCaptureSeconds, 1, maxCaptureSeconds)) * time.Second,
		SnapLength: int(numbers.read("snap-length", capture.MaxSnapLength, 1, capture.MaxSnapLength)),
	}
	if peer, err := netip.ParseAddrPort(q.RemoteAddr); err == nil {
		c.Except = netip.AddrPortFrom(peer.Addr().Unmap().WithZone(""), peer.Port())
	}
	var err error
	if c.Filter, err = capture.ParseFilter(numbers.query.Get("filter")); err != nil {
		return c, fault.Field("filter", "%v", err)
	}
	return c, numbers.err
}

// capture answers with the packets on a cable, until a limit is reached or the client leaves.
func (s *Server) capture(w http.ResponseWriter, q *http.Request, find func() (network.Cable, error)) {
	name := q.PathValue("name")
	noteAudit(q.Context(), name, captureDetail(q.URL.Query()))
	config, err := captureConfig(q)
	var cable network.Cable
	if err == nil {
		cable, err = find()
	}
	if err != nil {
		fail(w, q, err)
		return
	}
	share, err := s.acquire(q, quota.Stream, capture.Memory)
	if err != nil {
		failAdmission(w, q, err)
		return
	}
	defer share.Release()

	w.Header().Set("Content-Type", pcapType)
	w.Header().Set("Content-Disposition", fmt.Sprintf("attachment; filename=%q", name+".pcap"))
	w.Header().Set("Trailer", v1.CaptureTrailer)
	c := capture.New(config)
	defer cable.AddTap(c)()
	result, err := c.Run(q.Context(), flushingWriter{newStallWriter(w)}, beatTime)
	if result.Lost > 0 { // a browser does not show the trailer
		s.cfg.Node.Log.Warnf("the capture of %s has lost %d packets, which came faster than its client read", name, result.Lost)
	}
	if err != nil {
		panic(http.ErrAbortHandler) // so that the client does not take the file for whole
	}
	summary := v1.CaptureResult{Packets: result.Packets, Lost: result.Lost, End: string(result.End)}
	w.Header().Set(v1.CaptureTrailer, string(encoded(summary)))
}

// captureDetail is what the audit log says of a capture besides its object.
func captureDetail(query url.Values) string {
	detail := fmt.Sprintf("filter=%.200q", query.Get("filter"))
	if query.Has("nic") {
		detail += fmt.Sprintf(" nic=%.3s", query.Get("nic"))
	}
	return detail
}

// flushingWriter sends each write at once.
type flushingWriter struct{ to stallWriter }

// Write implements io.Writer.
func (w flushingWriter) Write(p []byte) (int, error) {
	n, err := w.to.Write(p)
	if err != nil {
		return n, err
	}
	return n, w.to.FlushError()
}
