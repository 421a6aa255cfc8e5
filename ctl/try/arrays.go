package try

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"ringo/ctl/try/emulator"
	"ringo/network/cable"
	"ringo/storage/iscsi/memtarget"
)

const (
	// arraySize has room for the VM's whole disk.
	arraySize  = 320 << 20
	quorumSize = 1 << 20
)

// array is an iSCSI target of the demonstration. Its LUN is in memory, and in a file between two runs.
type array struct {
	name, file string
	target     *memtarget.Target
	cables     []*cable.Cable // by node
	off        bool
}

// arrays are the storage of the demonstration, and the nodes' links to it.
type arrays struct {
	all []*array
	cut []bool // by node
}

// start serves the LUNs in a folder to so many nodes.
func (s *arrays) start(dir string, nodes int) error {
	s.cut = make([]bool, nodes)
	err := errors.Join(s.add(dir, "array1", "array1", arraySize), s.add(dir, "array2", "array2", arraySize), s.add(dir, "tie", "tie", quorumSize))
	if _, absent := os.Stat(filepath.Join(dir, "demo.img")); absent == nil { // the VM of an earlier version has this LUN
		err = errors.Join(err, s.add(dir, "array", "demo", 0))
	}
	return err
}

func (s *arrays) add(dir, name, target string, size int64) error {
	a := &array{name: name, file: filepath.Join(dir, target+".img")}
	if err := emulator.Image(a.file, size); err != nil {
		return err
	}
	data, err := os.ReadFile(a.file)
	if err != nil {
		return err
	}
	a.target = &memtarget.Target{Name: "iqn.2026-01.local.ringo:" + target, Unit: memtarget.NewUnitOf(data)}
	a.target.Unit.Serial = target
	s.all = append(s.all, a)
	portal, err := a.target.Listen()
	for i := 0; i < len(s.cut) && err == nil; i++ {
		var c *cable.Cable
		if c, err = cable.New(portal, nil); err == nil {
			a.cables = append(a.cables, c)
		}
	}
	return err
}

// settings are the entries of san in a node's ringo.yaml.
func (s *arrays) settings(node int) (text string) {
	for _, a := range s.all {
		text += fmt.Sprintf("  - name: %s\n    portals: 10.0.2.2:%d\n    target: %s\n", a.name, a.cables[node].Port(), a.target.Name)
	}
	return text
}

// setPower turns the array of a name off or on, and reports whether there is one.
func (s *arrays) setPower(name string, on bool) bool {
	for _, a := range s.all {
		if a.name != name {
			continue
		}
		if on && a.off {
			a.target.Restart()
		}
		a.off = !on
		s.apply()
		return true
	}
	return false
}

// setCut cuts a node's storage link, or makes it whole.
func (s *arrays) setCut(node int, cut bool) {
	s.cut[node] = cut
	s.apply()
}

func (s *arrays) apply() {
	for _, a := range s.all {
		for node, c := range a.cables {
			c.SetCut(a.off || s.cut[node])
		}
	}
}

// close ends the arrays, and saves their LUNs.
func (s *arrays) close() (err error) {
	for _, a := range s.all {
		for _, c := range a.cables {
			c.Close()
		}
		a.target.Close()
		err = errors.Join(err, a.target.Unit.View(func(data []byte) error { return emulator.Save(a.file, data) }))
	}
	return err
}
