package nvme

import (
	"encoding/binary"
	"errors"
	"strings"
	"sync"

	"ringo/storage/block"
)

const (
	adminGetLogPage = 0x02       // Linux: nvme_admin_get_log_page
	logSMART        = 0x02       // Linux: NVME_LOG_SMART
	allNamespaces   = 0xffffffff // Linux: NVME_NSID_ALL

	warningTemperature = 1 << 1 // Linux: NVME_SMART_CRIT_TEMPERATURE
)

// failures are the other bits of the log's critical warning.
var failures = [...]string{
	0: "its spare capacity is below the threshold",
	2: "its reliability is degraded",
	3: "its medium has become read-only",
	4: "the backup of its volatile memory has failed",
}

// smartReader keeps the controller from being released while its log is read.
type smartReader struct {
	sync.Mutex
	silent error // a command is still in the admin queue, so no other is sent
}

// Health implements block.HealthReader. All namespaces of a controller have the same.
func (d *Disk) Health() (h block.Health, err error) {
	const logBytes = 512
	c := d.controller
	c.smart.Lock()
	defer c.smart.Unlock()
	switch {
	case c.open.Load() == 0:
		return h, block.ErrGone
	case c.smart.silent != nil:
		return h, c.smart.silent
	}
	b, err := c.mem.Alloc(pageBytes, 0)
	if err != nil {
		return h, err
	}
	err = c.io.BetweenResets(func() error {
		_, err := c.admin.do(command{op: adminGetLogPage, namespace: allNamespaces, prp: [2]uint64{b.Addr}, dword: [6]uint32{(logBytes/4-1)<<16 | logSMART}})
		return err
	})
	if errors.Is(err, errSilent) {
		c.smart.silent = err
		c.abandon(b)
		return h, err
	}
	defer c.mem.Free(b)
	if err != nil {
		return h, err
	}
	return parseSMART(b.Bytes), nil
}

func parseSMART(log []byte) block.Health {
	var why []string
	for bit, text := range failures {
		if log[0]&(1<<bit) != 0 && text != "" {
			why = append(why, text)
		}
	}
	h := block.Health{
		Failure: strings.Join(why, ", and "), Temperature: log[0]&warningTemperature != 0,
		Wear: int(log[5]), MediaErrors: binary.LittleEndian.Uint64(log[160:]),
	}
	const zeroCelsius, dataUnit = 273, 512_000
	if kelvin := binary.LittleEndian.Uint16(log[1:]); kelvin != 0 {
		h.Report(block.AttrTemperature, uint64(max(kelvin, zeroCelsius)-zeroCelsius))
	}
	h.Report("available-spare-percent", uint64(log[3]))
	h.Report("spare-threshold-percent", uint64(log[4]))
	h.Report(block.AttrWear, uint64(log[5]))
	for _, c := range []struct { // the low halves of counters of 128 bits
		name     string
		at, unit uint64
	}{
		{"read-bytes", 32, dataUnit}, {"written-bytes", 48, dataUnit}, {block.AttrPowerCycles, 112, 1}, {block.AttrHours, 128, 1},
		{block.AttrUnsafeShutdowns, 144, 1}, {block.AttrMediaErrors, 160, 1}, {"error-log-entries", 176, 1},
	} {
		h.Report(c.name, binary.LittleEndian.Uint64(log[c.at:])*c.unit)
	}
	h.Report("overheated-minutes", uint64(binary.LittleEndian.Uint32(log[192:]))+uint64(binary.LittleEndian.Uint32(log[196:])))
	return h
}
