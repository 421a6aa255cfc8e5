package v1

// Capture asks for a capture of packets. It ends at the first of its limits. A zero value stands for the default.
type Capture struct {
	Filter     string // in tcpdump's syntax
	Count      uint64 // of packets; by default there is no limit
	Size       uint64 // of the file, in bytes
	Seconds    uint64
	SnapLength uint64 // bytes that are kept of each packet; by default all
}

// The default limits of a capture.
const (
	DefaultCaptureSize    = 100 << 20
	DefaultCaptureSeconds = 600
)

// CaptureTrailer is the HTTP trailer that has a capture's CaptureResult as JSON.
const CaptureTrailer = "Ringo-Capture"

// CaptureResult sums up a capture.
type CaptureResult struct {
	Packets uint64 `json:"packets"`
	// Lost packets matched the filter, but came faster than the client read.
	Lost uint64 `json:"lost"`
	// End is the limit that was reached: count, size or time. It is unplugged if the NIC has gone.
	End string `json:"end"`
}
