package iommu

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/drivers/pci"
)

// strays are the accesses of a domain's devices to memory that they were not given.
type strays struct {
	mu      sync.Mutex
	devices []*pci.Device // never changed once the IOMMU runs, only replaced
	since   int           // accesses since the driver has asked
	told    time.Time
	untold  int
}

const (
	// strayLimit is how many accesses a driver's watch lets pass at a time. It looks
	// every second.
	strayLimit = 16
	// tellEvery is the time between lines of the log for one domain.
	tellEvery = 10 * time.Second
)

// goOn says whether there were more than a mistake makes since the last call.
func (s *strays) goOn() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	many := s.since > strayLimit
	s.since = 0
	return many
}

// note counts an access and gives the line for the log, or "" if one has just been there.
func (s *strays) note(now time.Time, requester uint16, what string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.since++
	if !s.told.IsZero() && now.Sub(s.told) < tellEvery {
		s.untold++
		return ""
	}
	more := ""
	if s.untold > 0 {
		more = fmt.Sprintf("; %d more since the last line", s.untold)
	}
	s.told, s.untold = now, 0
	return fmt.Sprintf("%s %s%s", s.name(requester), what, more)
}

// enter adds a device, in the place of one that had its address.
func (s *strays) enter(d *pci.Device) {
	s.mu.Lock()
	defer s.mu.Unlock()
	others := slices.DeleteFunc(slices.Clone(s.devices), func(o *pci.Device) bool { return o.Address == d.Address })
	s.devices = append(others, d)
	s.since = 0
}

// lockedName is name for a caller that does not hold mu.
func (s *strays) lockedName(requester uint16) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.name(requester)
}

// name names the device with a requester ID. If there is none, it lists all devices that may be behind that ID, with
// their drivers.
func (s *strays) name(requester uint16) string {
	if len(s.devices) == 0 {
		return "a device that nobody has found"
	}
	var names []string
	for _, d := range s.devices {
		driver := "no driver"
		if n := d.Driver(); n != "" {
			driver = "driver " + n
		}
		name := fmt.Sprintf("%v (%s)", d, driver)
		if d.Requester() == requester {
			return name
		}
		names = append(names, name)
	}
	return strings.Join(names, " or ")
}

// hush takes the memory from devices that go on without a driver to look after them.
func (s *strays) hush() (done bool) {
	s.mu.Lock()
	devices := s.devices
	many := s.since > strayLimit && len(devices) > 0
	s.mu.Unlock()
	if !many {
		return false
	}
	for _, d := range devices {
		if d.Driver() != "" {
			return false
		}
	}
	for _, d := range devices {
		d.Disable()
	}
	s.goOn()
	return true
}
