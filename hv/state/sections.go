package state

import (
	"fmt"

	"ringo/snapshot"
)

// Sections saves the same parts again and again, into buffers that it keeps.
type Sections struct {
	parts    []savedPart
	sections []snapshot.Section
}

type savedPart struct {
	state    snapshot.Snapshotter
	encoder  *snapshot.Encoder
	tracker  snapshot.Tracker // or nil
	revision uint64
}

// NewSections returns the Sections of parts, followed by some that never change.
func NewSections(parts []Part, constant []snapshot.Section) *Sections {
	s := new(Sections)
	for _, p := range parts {
		tracker, _ := p.State.(snapshot.Tracker)
		s.parts = append(s.parts, savedPart{state: p.State, encoder: snapshot.NewEncoder(p.State.Schema()), tracker: tracker})
		s.sections = append(s.sections, snapshot.Section{Instance: p.Name})
	}
	s.sections = append(s.sections, constant...)
	return s
}

// Save encodes the parts that may have changed. The result is valid until the next call.
func (s *Sections) Save() ([]snapshot.Section, error) {
	for i := range s.parts {
		p, section := &s.parts[i], &s.sections[i]
		last := p.revision
		if p.tracker != nil {
			if p.revision = p.tracker.Revision(); p.revision == last && section.Payload != nil {
				continue
			}
		}
		section.Schema = p.state.Schema()
		p.encoder.Reset()
		err := p.state.Save(p.encoder)
		if err == nil {
			section.Payload, err = p.encoder.Payload()
		}
		if err != nil {
			return nil, fmt.Errorf("instance %q: %w", section.Instance, err)
		}
	}
	return s.sections, nil
}
