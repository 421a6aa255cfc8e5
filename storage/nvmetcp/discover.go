package nvmetcp

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"ringo/storage/block"
)

const (
	discoveryNQN = "nqn.2014-08.org.nvmexpress.discovery"
	logDiscovery = 0x70
	// recordSize is the size of the log's header, and of each entry.
	recordSize, maxRecords = 1024, 255
)

// Discover reads the discovery log at the first portal: the subsystems that the host can reach by TCP.
func Discover(ctx context.Context, config Config) ([]block.Target, error) {
	config.Namespace, config.Subsystem = 1, discoveryNQN
	if err := config.check(); err != nil {
		return nil, err
	}
	config.timeouts.kato = 0 // the connection is not persistent
	var log []byte
	c, _, err := connectBy(ctx, &config, config.Portals[0], config.hostID(0), func(c *controller, step func()) (_ namespace, err error) {
		if _, _, err = c.enableAdmin(step); err == nil {
			log, err = c.readDiscoveryLog(step)
		}
		return namespace{}, err
	})
	if err != nil {
		return nil, err
	}
	c.close(block.ErrGone)
	return subsystemsOf(log), nil
}

// readDiscoveryLog returns the log's entries. It first reads the header to learn how many there are.
func (c *controller) readDiscoveryLog(step func()) ([]byte, error) {
	for size := recordSize; ; {
		step()
		log, err := c.readLog(logDiscovery, size)
		if err != nil {
			return nil, fmt.Errorf("reading the discovery log: %w", err)
		} else if len(log) < size {
			return nil, fmt.Errorf("the discovery log has %d bytes, expected %d", len(log), size)
		}
		records := le.Uint64(log[8:])
		if records > maxRecords {
			return nil, fmt.Errorf("the discovery log has %d entries, and at most %d are read", records, maxRecords)
		}
		if size = int(1+records) * recordSize; size <= len(log) {
			return log[recordSize:size], nil
		}
	}
}

func subsystemsOf(entries []byte) (all []block.Target) {
	const transportTCP, nvmSubsystem = 3, 2
	text := func(b []byte) string {
		b, _, _ = bytes.Cut(b, []byte{0})
		return strings.TrimSpace(string(b))
	}
	for e := range slices.Chunk(entries, recordSize) {
		name, portal := text(e[256:512]), net.JoinHostPort(text(e[512:768]), text(e[32:64]))
		if e[0] != transportTCP || e[2] != nvmSubsystem || checkNQN("subsystem", name) != nil {
			continue
		}
		if i := slices.IndexFunc(all, func(t block.Target) bool { return t.Name == name }); i < 0 {
			all = append(all, block.Target{Name: name, Portals: []string{portal}})
		} else if !slices.Contains(all[i].Portals, portal) {
			all[i].Portals = append(all[i].Portals, portal)
		}
	}
	return all
}
