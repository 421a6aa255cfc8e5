package entry

import "hash/crc32"

// Head layout, in offsets from the load address.
const (
	entry64Offset  = 0x200 // fixed by the boot protocol
	handoverOffset = 0x1000
	optionsOffset  = 0x2e00 // see OptionsMagic
	stackOffset    = 0x3000
	stackSize      = 16 << 10
	stackTop       = stackOffset + stackSize
	headSize       = stackTop
)

// Boot page tables, in offsets from their start. The second set differs from the first in the image's pages.
const (
	tablePML4  = 0x0000
	tablePDPT  = 0x1000
	tablePD    = 0x2000 // four, for 4 GiB
	tablePDPT2 = 0x6000
	tablePD2   = 0x7000 // four
	tablePT    = 0xb000 // one for each 2 MiB that the image touches
)

// layout says where everything lies, in offsets from the load address.
type layout struct {
	fileEnd   uint64 // end of what the loader reads from the file
	checked   uint64 // bytes of the payload that a CRC-32 follows, or 0
	dataEnd   uint64 // end of the image's data, where its bss begins
	imageSize uint64 // image in memory, whole pages
	tables    uint64 // boot page tables
	saved     uint64 // the copy of the writable data
	end       uint64 // end of the reserved memory
	firstPT   uint64 // virtual address that the first PT maps
	pts       uint64 // number of PTs
}

func newLayout(p Payload) layout {
	l := layout{imageSize: alignUp(p.Size, pageSize)}
	l.dataEnd = headSize + uint64(len(p.Data))
	l.fileEnd = headSize + alignUp(uint64(len(p.inFile())), pageSize) // for the PE header
	if p.Format == LZMA {
		l.checked = uint64(len(p.Packed) - crc32.Size)
	}
	l.tables = headSize + l.imageSize
	l.firstPT = p.Virt / largePage * largePage
	l.pts = (alignUp(p.Virt+l.imageSize, largePage) - l.firstPT) / largePage
	l.saved = l.tables + tablePT + l.pts*pageSize
	_, writable := p.writable()
	l.end = l.saved + alignUp(writable, pageSize)
	return l
}

// preferred is a load address at which no physical page of the image has the
// number of a virtual page of it.
func (l layout) preferred(p Payload) uint64 {
	return alignUp(p.Virt+l.imageSize, largePage)
}
