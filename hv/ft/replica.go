package ft

import (
	"errors"
	"math"

	"ringo/memory"
	"ringo/snapshot"
)

// Limits of what a primary can make its secondary store or address.
const (
	maxSections = 1024
	maxState    = 64 << 20
	maxPages    = 1 << 40
)

// replica applies records to the Standby's memory and to the encoded state.
type replica struct {
	vm       Standby
	sections []snapshot.Section

	// What tagData writes to.
	section *snapshot.Section // or nil
	page    memory.GPA
}

func (v *replica) apply(body []byte) error {
	r := reader{rest: body}
	for len(r.rest) > 0 {
		tag := r.rest[0]
		r.rest = r.rest[1:]
		switch s := v.section; {
		case tag == tagData && s == nil:
			at := r.number(pageSize)
			r.fail(v.vm.Memory(v.page+memory.GPA(at), r.bytes(pageSize-at)))
		case tag == tagData:
			to := s.Payload[r.number(len(s.Payload)):]
			copy(to, r.bytes(len(to)))
		case tag == tagPage:
			v.section, v.page = nil, memory.GPA(r.number(maxPages))*pageSize
		case tag == tagZero:
			r.fail(v.zero(memory.GPA(r.number(maxPages))*pageSize, uint64(r.number(maxPages))*pageSize))
		case tag == tagCount:
			v.section, v.sections = nil, resize(v.sections, r.number(maxSections))
		case tag == tagSection:
			i, size := r.number(len(v.sections)-1), r.number(snapshot.MaxPayload)
			if r.err == nil {
				r.fail(v.selectSection(i, size))
			}
		case tag == tagName && s != nil:
			s.Version = uint32(r.number(math.MaxUint32))
			s.Name, s.Instance = string(r.bytes(snapshot.MaxName)), string(r.bytes(snapshot.MaxName))
		default:
			r.fail(errRecord)
		}
	}
	return r.err
}

// zero clears pages. Pages of ROM, which a primary sends after a reset, cannot be freed, and are overwritten instead.
func (v *replica) zero(at memory.GPA, n uint64) error {
	if err := v.vm.ZeroMemory(at, n); !errors.Is(err, memory.ErrReadOnly) {
		return err
	}
	for end := at + memory.GPA(n); at < end; at += pageSize {
		if err := v.vm.Memory(at, zeroPage[:]); err != nil {
			return err
		}
	}
	return nil
}

func (v *replica) selectSection(i, size int) error {
	v.section = &v.sections[i]
	if total := size - cap(v.section.Payload); total > 0 {
		for i := range v.sections {
			total += cap(v.sections[i].Payload)
		}
		if total > maxState {
			return errRecord
		}
	}
	v.section.Payload = resize(v.section.Payload, size)
	return nil
}
