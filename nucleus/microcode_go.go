package nucleus

import (
	"fmt"

	"ringo/x86/microcode"
)

// Microcode has the processors' revision, and the outcome of the bundle's update.
type Microcode struct {
	Revision uint32
	Note     string // "" if the bundle has no microcode
}

// MicrocodeState reports on the first CPU, and on others with another revision.
func MicrocodeState() Microcode {
	i := &microcodeInfo
	m := Microcode{Revision: i.now[0], Note: microcodeNote(&i.processor, i.now[0], i.offered, i.noMemory, microcode.In(Bundle()))}
	for n := 1; n < CPUs(); n++ {
		if now := i.now[n]; now != m.Revision {
			if m.Note != "" {
				m.Note += "; "
			}
			m.Note += fmt.Sprintf("CPU %d runs 0x%x", n, now)
			break
		}
	}
	return m
}

// microcodeNote returns why the processor runs what it does.
func microcodeNote(p *microcode.Processor, now, offered uint32, noMemory, given bool) string {
	switch {
	case !given:
		return ""
	case offered == 0 && p.AMD:
		return fmt.Sprintf("the bundle has none for this processor (signature 0x%x)", p.Signature)
	case offered == 0:
		return fmt.Sprintf("the bundle has none for this processor (signature 0x%x, platforms 0x%x)", p.Signature, p.Platforms)
	case noMemory:
		return fmt.Sprintf("there was no memory to load the bundle's 0x%x", offered)
	case offered <= p.Revision:
		return fmt.Sprintf("the bundle's 0x%x is not newer", offered)
	case now != offered:
		return fmt.Sprintf("the processor did not take the bundle's 0x%x", offered)
	}
	return fmt.Sprintf("from the bundle; the firmware's was 0x%x", p.Revision)
}
