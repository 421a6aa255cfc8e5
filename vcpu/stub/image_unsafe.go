package stub

import (
	"unsafe"

	"ringo/x86"
)

// hostBuffer holds the host's image outside the Go heap, where the nucleus may read it.
var hostBuffer [x86.XSaveLegacy + 64]byte

// HostImage returns the extended state that host code gets after a guest's has been saved:
// everything initial, MXCSR 1F80H, aligned to 64 bytes. It is called before the first vCPU runs,
// and the image never changes afterwards.
func HostImage() *byte {
	p := uintptr(unsafe.Pointer(&hostBuffer))
	image := hostBuffer[-p&63:]
	x86.InitXSAVE(image)
	return &image[0]
}
