package net

import (
	"ringo/network/ether"
)

// Feature bits (section 5.1.3 "Feature bits"). "Guest" is what the driver takes
// when it receives, "host" what the device takes when the driver sends.
const (
	featureChecksum      = 1 << 0
	featureGuestChecksum = 1 << 1
	featureGuestOffloads = 1 << 2 // the driver may change the next ones
	featureMTU           = 1 << 3
	featureMAC           = 1 << 5
	featureGuestTSO4     = 1 << 7
	featureGuestTSO6     = 1 << 8
	featureHostTSO4      = 1 << 11
	featureHostTSO6      = 1 << 12
	featureMerge         = 1 << 15 // a frame may take several buffers
	featureStatus        = 1 << 16
	featureControl       = 1 << 17
	featureControlRX     = 1 << 18
	featureAnnounce      = 1 << 21
	featureMultiqueue    = 1 << 22
	featureControlMAC    = 1 << 23
	featureGuestUSO4     = 1 << 54
	featureGuestUSO6     = 1 << 55
	featureHostUSO       = 1 << 56

	guestOffloads = featureGuestChecksum | featureGuestTSO4 | featureGuestTSO6 | featureGuestUSO4 | featureGuestUSO6
)

// FeaturesV1 is the first set of features, which never changes: see virtio.TransportV1.
const FeaturesV1 = featureChecksum | guestOffloads | featureGuestOffloads | featureMTU | featureMAC | featureHostTSO4 |
	featureHostTSO6 | featureMerge | featureStatus | featureControl | featureControlRX | featureAnnounce |
	featureMultiqueue | featureControlMAC | featureHostUSO

// supported are the features that the device implements.
const supported = FeaturesV1

// features returns the subset of allowed that a device offers on a link. The transmit offloads depend on
// the link.
func features(allowed uint64, link ether.Features) uint64 {
	f := allowed & supported
	for _, x := range []struct {
		bit uint64
		on  bool
	}{
		{featureChecksum, link.Checksum}, {featureHostTSO4, link.Checksum && link.TCP4},
		{featureHostTSO6, link.Checksum && link.TCP6}, {featureHostUSO, link.Checksum && link.UDP},
	} {
		if !x.on {
			f &^= x.bit
		}
	}
	return f
}

// takes returns the frames that a driver with these offloads accepts.
func takes(offloads uint64, mtu int) ether.Features {
	sum := offloads&featureGuestChecksum != 0
	const uso = featureGuestUSO4 | featureGuestUSO6
	return ether.Features{
		Checksum: sum, TCP4: sum && offloads&featureGuestTSO4 != 0, TCP6: sum && offloads&featureGuestTSO6 != 0,
		UDP: sum && offloads&uso == uso, MTU: mtu,
	}
}
