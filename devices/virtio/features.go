package virtio

import "errors"

// Feature bits that belong to no device type.
const (
	FeatureIndirect  = 1 << 28 // VIRTIO_F_INDIRECT_DESC
	FeatureEvent     = 1 << 29 // VIRTIO_F_EVENT_IDX
	FeatureVersion1  = 1 << 32 // VIRTIO_F_VERSION_1
	FeaturePacked    = 1 << 34 // VIRTIO_F_RING_PACKED
	FeatureRingReset = 1 << 40 // VIRTIO_F_RING_RESET
)

// ErrConfig reports an invalid device configuration.
var ErrConfig = errors.New("virtio device")

// TransportV1 is the first set of transport features. Like the FeaturesV1 of each device type it
// never changes, because a guest that has read it may migrate to another build. A new feature
// goes into a new set, for a new machine version.
const TransportV1 = FeatureIndirect | FeatureEvent | FeatureVersion1 | FeaturePacked | FeatureRingReset

// supported are the transport features that this package implements.
const supported = TransportV1

// FeatureSet has the feature bits that a machine version lets its devices offer, for the transport and for each device
// type. A device offers the ones that it implements.
type FeatureSet struct {
	Transport                                uint64
	Block, Net, Balloon, Console, Vsock, Mem uint64
	SCSI                                     uint64
}
