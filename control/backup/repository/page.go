package repository

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"

	"ringo/control/backup"
)

const (
	// pageRegions is how many regions a page indexes, and pageSpan how many bytes: as many as in format 1.
	pageRegions = 256
	pageSpan    = pageRegions * regionSize

	packUseSize = packIDSize + 4
	maxPageHead = pageRegions*maxRegionPacks*packUseSize + tagSize
	// maxPageBody allows for the pack numbers growing when a page is compacted.
	maxPageBody = pageRegions*(maxRegionText+4<<10) + tagSize
)

// packUse is a pack, and the offset up to which it is needed.
type packUse struct {
	pack packID
	end  uint32
}

// pageRef is an entry of a disk's index. A page is a pack of two parts: the head lists the packs that it
// uses, which is all that checks and prunes read, and the body has the regions.
type pageRef struct {
	pack       packID
	head, body uint32 // bytes, with their tags
}

func (r pageRef) use() packUse { return packUse{r.pack, r.head + r.body} }

func (r pageRef) encode() (s backup.Sum) {
	binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(r.pack.append(s[:0]), r.head), r.body)
	return s
}

func decodePageRef(s backup.Sum) pageRef {
	return pageRef{decodePackID(s[:]), binary.BigEndian.Uint32(s[packIDSize:]), binary.BigEndian.Uint32(s[packIDSize+4:])}
}

// page is the index of 4 GiB of a disk. Its regions stay encoded, and are all valid.
type page struct {
	uses    []packUse
	numbers map[packID]uint32 // the positions in uses; made when first needed
	regions [pageRegions][]byte
}

func (p *page) region(i int) *region { return decodeRegion(p.regions[i], p.uses) }

// number enters a chunk's pack.
func (p *page) number(c chunk) uint32 {
	if p.numbers == nil {
		p.numbers = map[packID]uint32{}
		for i, u := range p.uses {
			p.numbers[u.pack] = uint32(i)
		}
	}
	i, ok := p.numbers[c.pack]
	if !ok {
		i = uint32(len(p.uses))
		p.uses, p.numbers[c.pack] = append(p.uses, packUse{pack: c.pack}), i
	}
	p.uses[i].end = max(p.uses[i].end, c.end())
	return i
}

// set replaces a region, unless it is too fragmented.
func (p *page) set(i int, r *region) (changed, fits bool) {
	text := r.encode(nil, p.number)
	if len(text) > maxRegionText || len(r.packs()) > maxRegionPacks {
		return false, false
	}
	changed, p.regions[i] = !bytes.Equal(text, p.regions[i]), bytes.Clone(text)
	return changed, true
}

// encode appends the head and the body, each with room for its tag. The head has only the packs in use;
// without any, the page is all zeroes, and head is 0.
func (p *page) encode(to []byte) (_ []byte, head int) {
	compact := new(page)
	for i := range p.regions {
		for _, c := range p.region(i).chunks {
			compact.number(c)
		}
	}
	if len(compact.uses) == 0 {
		return to, 0
	}
	for _, u := range compact.uses {
		to = binary.BigEndian.AppendUint32(u.pack.append(to), u.end)
	}
	to = append(to, make([]byte, tagSize)...)
	head = len(to)
	var text []byte
	for i := range p.regions {
		text = p.region(i).encode(text[:0], compact.number)
		to = append(binary.AppendUvarint(to, uint64(len(text))), text...)
	}
	return append(to, make([]byte, tagSize)...), head
}

// size is an upper bound for encode.
func (p *page) size() int {
	n := len(p.uses)*packUseSize + 2*tagSize
	for _, text := range p.regions {
		n += len(text) + len(text)/8 + 3
	}
	return n
}

func decodeUses(head []byte) (uses []packUse) {
	for ; len(head) >= packUseSize; head = head[packUseSize:] {
		uses = append(uses, packUse{decodePackID(head), binary.BigEndian.Uint32(head[packIDSize:])})
	}
	return uses
}

// decodePage returns nil if the text is not a page. The page refers to body.
func decodePage(head, body []byte) *page {
	p, text := &page{uses: decodeUses(head)}, parser{text: body}
	for i := range p.regions {
		p.regions[i] = text.bytes(int(text.number(0, 2*maxRegionText)))
		if text.failed || p.region(i) == nil {
			return nil
		}
	}
	return p
}

// readParts reads and decrypts the head of a page, and its body too if whole is set.
func (n *namespace) readParts(ctx context.Context, ref pageRef, whole bool) (head, body []byte, err error) {
	object, key, size := n.object(ref.pack), n.runKey(ref.pack.run), ref.head
	if ref.head > uint32(maxPageHead) || ref.body > maxPageBody {
		return nil, nil, fmt.Errorf("%w: %s is too long for a page", backup.ErrDamaged, object)
	}
	if whole {
		size += ref.body
	}
	err = n.read(ctx, object, 0, make([]byte, size), func(sealed []byte) error {
		ok := len(sealed) == int(size)
		if ok {
			head, ok = key.open(kindHead, ref.pack, 0, sealed[:ref.head])
		}
		if ok && whole {
			body, ok = key.open(kindBody, ref.pack, ref.head, sealed[ref.head:])
		}
		if !ok {
			return forged(object)
		}
		return nil
	})
	return head, body, err
}

func (n *namespace) readUses(ctx context.Context, ref pageRef) ([]packUse, error) {
	head, _, err := n.readParts(ctx, ref, false)
	if err != nil {
		return nil, err
	}
	return decodeUses(head), nil
}

// readPage reads an entry of a disk's index.
func (n *namespace) readPage(ctx context.Context, entry backup.Sum) (*page, error) {
	if entry == (backup.Sum{}) {
		return new(page), nil
	}
	ref := decodePageRef(entry)
	head, body, err := n.readParts(ctx, ref, true)
	if err != nil {
		return nil, err
	}
	if p := decodePage(head, body); p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("%w: %s is not a page", backup.ErrDamaged, n.object(ref.pack))
}
