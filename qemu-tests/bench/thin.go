package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	qemutests "ringo/qemu-tests"
	"ringo/qemu-tests/pathspeed"
)

const (
	thinRows   = "thin"
	thinInitrd = "cache/initramfs-thin.cpio"
	thinAim    = 0.5
)

// thinPeers set the budgets, but for the last one, which is no default of its tools.
var thinPeers = []string{"dm-thin", "qcow2", "qcow2-subclusters"}

// thinCost is the cost of one write.
type thinCost struct {
	ticks  float64
	moved  float64 // KiB that the disk has read or written
	zeroed float64 // KiB of Write Zeroes
}

// thinCosts are by phase and load.
type thinCosts map[string]thinCost

// thin measures first writes and writes after a snapshot, beside dm-thin and qcow2.
func (l *lab) thin(ctx context.Context) (rows []Row) {
	var loads []string
	for _, load := range pathspeed.ThinLoads {
		if slices.ContainsFunc(thinPhases(load), func(name string) bool { return l.rows.MatchString(thinRows + "-" + name) }) {
			loads = append(loads, load.Name)
		}
	}
	if loads == nil {
		return nil
	}
	options := "job=thin loads=" + strings.Join(loads, ",")
	own, err := l.thinRun(ctx, ownThin(options))
	if err != nil {
		return failed(err, thinRows)
	}
	peers := map[string]thinCosts{}
	for _, peer := range thinPeers {
		if l.alone {
			break
		}
		kernel, err := l.packKernel()
		if err != nil {
			return failed(err, thinRows)
		}
		peers[peer], err = l.thinRun(ctx, withThinDisk(qemutests.Case{
			Name: "bench-thin-" + peer, Kernel: kernel, Initrd: thinInitrd,
			Append: options + " peer=" + peer + " " + guestCmdline + " mitigations=off tsc=reliable cryptomgr.notests " + cardCmdline,
		}))
		if err != nil {
			rows = append(rows, failed(err, thinRows+": on "+peer)...)
		}
	}
	return append(compareThin(own, peers), rows...)
}

// packKernel is the kernel of the driver pack, in the build folder.
func (l *lab) packKernel() (string, error) {
	kernels, _ := filepath.Glob(filepath.Join(l.Build, "cache/drivers/boot/vmlinuz-*")) // the pattern is valid
	if len(kernels) == 0 {
		return "", errors.New("the driver pack's kernel is missing; scripts/install.sh drivers installs it")
	}
	return "cache/drivers/boot/" + filepath.Base(kernels[0]), nil
}

func thinPhases(l pathspeed.ThinLoad) []string {
	names := []string{pathspeed.FirstWrites + "-" + l.Name, pathspeed.AfterSnapshot + "-" + l.Name}
	if l.Delete {
		names = append(names, pathspeed.Deletion+"-"+l.Name)
	}
	return names
}

func ownThin(options string) qemutests.Case {
	return withThinDisk(qemutests.Case{Name: "bench-thin", Image: pathImage, Config: "vms: []", Append: options})
}

// withThinDisk gives a machine an NVMe disk that is large enough for extents of 1 MiB.
func withThinDisk(s qemutests.Case) qemutests.Case {
	s.About = "ticks and bytes of writes to thin volumes"
	s.Timeout = 8 * time.Minute
	s.Icount = true
	s.RealIdle = true
	s.Script, s.Forbid, s.Exit = qemutests.Expect(pathspeed.Done), []string{pathspeed.Failed + ".*"}, qemutests.Killed
	s.Args = []string{"-drive", "if=none,driver=null-co,size=512G,read-zeroes=on,snapshot=on,discard=unmap,id=own", "-device", "nvme,drive=own,serial=own"}
	return s
}

func thinProfiles(all map[string]profiled) {
	for _, load := range pathspeed.ThinLoads {
		for _, name := range thinPhases(load) {
			all[thinRows+"-"+name] = profiled{run: ownThin("job=thin loads=" + load.Name), ready: pathspeed.Measuring + name, bytes: longProfile}
		}
	}
}

// thinRun runs a machine, and traces its disk.
func (l *lab) thinRun(ctx context.Context, s qemutests.Case) (thinCosts, error) {
	dir, err := os.MkdirTemp("", "bench")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	trace := filepath.Join(dir, "trace")
	s.Args = append(s.Args, "-trace", "pci_nvme_read", "-trace", "pci_nvme_write", "-D", trace)
	f := l.figures(ctx, s)
	text, err := os.ReadFile(trace)
	if err := errors.Join(f.err, err); err != nil {
		return nil, err
	}
	return thinCostsOf(f.rows, string(text))
}

var nvmeCommand = regexp.MustCompile(`pci_nvme_(read|write) cid \d+ (?:opname '(\w+)' )?nsid \d+ nlb \d+ count (\d+) lba 0x(\w+)`)

// thinCostsOf pairs the rows of a machine with the commands between its marks.
func thinCostsOf(rows []Row, trace string) (thinCosts, error) {
	sections := []thinCost{{}}
	for _, m := range nvmeCommand.FindAllStringSubmatch(trace, -1) {
		bytes, _ := strconv.ParseFloat(m[3], 64) // digits
		last := &sections[len(sections)-1]
		switch {
		case m[1] == "read" && bytes == pathspeed.MarkBytes && m[4] == strconv.FormatInt(pathspeed.MarkOffset/512, 16):
			sections = append(sections, thinCost{})
		case strings.HasSuffix(m[2], "ZEROES"):
			last.zeroed += bytes / 1024
		default:
			last.moved += bytes / 1024
		}
	}
	if len(sections) != 2*len(rows)+1 {
		return nil, fmt.Errorf("the disk's trace has %d marks for %d measurements", len(sections)-1, len(rows))
	}
	costs := thinCosts{}
	for i, r := range rows {
		for _, l := range pathspeed.ThinLoads {
			s, n := sections[2*i+1], float64(l.Count)
			if slices.Contains(thinPhases(l), r.Name) {
				costs[r.Name] = thinCost{r.Value, s.moved / n, s.zeroed / n}
			}
		}
	}
	return costs, nil
}

// compareThin returns a row of Ringo beside the better peer for each figure, and after it a row for each peer.
func compareThin(own thinCosts, peers map[string]thinCosts) (rows []Row) {
	add := func(name, suffix, unit string, budgeted bool, of func(thinCost) float64) {
		r := newRow(thinRows+"-"+name+suffix, unit, of(own[name]))
		var others []Row
		for i, peer := range thinPeers {
			if c, ok := peers[peer][name]; ok {
				others = append(others, newRow(r.Name+": "+peer, unit, of(c)))
				if i < len(thinPeers)-1 && (r.Peer == nil || of(c) < *r.Peer) {
					r.Ratio = nil
					r.compare(of(c))
				}
			}
		}
		if budgeted && r.Peer != nil {
			r.hold(budget{must: *r.Peer, aim: thinAim * *r.Peer})
		}
		rows = append(append(rows, r), others...)
	}
	for _, l := range pathspeed.ThinLoads {
		for _, name := range thinPhases(l) {
			if _, ok := own[name]; !ok {
				continue
			}
			writes := !strings.HasPrefix(name, pathspeed.Deletion)
			add(name, "", unitTicks, writes, func(c thinCost) float64 { return c.ticks })
			add(name, "-moved", unitKiB, writes, func(c thinCost) float64 { return c.moved })
			if strings.HasPrefix(name, pathspeed.FirstWrites) {
				add(name, "-zeroed", unitKiB, false, func(c thinCost) float64 { return c.zeroed })
			}
		}
		if _, ok := own[pathspeed.Deletion+"-"+l.Name]; ok {
			rows = append(rows, snapshotLife(l, own, peers[thinPeers[0]]))
		}
	}
	return rows
}

// snapshotLife returns the row for the bytes that are moved by the writes after
// a snapshot, and by its deletion. dmThin may be nil.
func snapshotLife(l pathspeed.ThinLoad, own, dmThin thinCosts) Row {
	moved := func(c thinCosts) float64 {
		return c[pathspeed.AfterSnapshot+"-"+l.Name].moved + c[pathspeed.Deletion+"-"+l.Name].moved
	}
	r := newRow(thinRows+"-life-"+l.Name+"-moved", unitKiB, moved(own))
	if theirs := moved(dmThin); theirs > 0 {
		r.hold(budget{must: theirs, aim: thinAim * theirs})
		r.compare(theirs)
	}
	return r
}
