package reference

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"sync"

	"ringo/devices/tpm"
	"ringo/devices/tpm/translated"
)

// Factory returns the constructor of engines, or nil in a build without the translated code.
func Factory() func() tpm.Engine {
	if translated.Instantiate == nil {
		return nil
	}
	return func() tpm.Engine { return new(engine) }
}

// engine runs each command in memory that was reset to the module's initial content. So nothing but
// a tpm.State outlasts a command, and every command proves that this state is complete.
type engine struct {
	idle *instance // nil after a call that did not return: its stack pointer is off
}

// instance is the module with the buffers that it shares with Go.
type instance struct {
	translated.Instance
	host
	nv, ram, command, response []byte
}

func newInstance() *instance {
	m := new(instance)
	m.Instance = translated.Instantiate(&m.host)
	m.memory = *m.Xmemory().Slice()
	layout := m.Xlayout()
	for i, p := range []*[]byte{&m.nv, &m.ram, &m.command, &m.response} {
		*p = m.bytes(m.word(layout, 2*i), m.word(layout, 2*i+1))
	}
	return m
}

// initial is an instance that never runs.
var initial = sync.OnceValue(newInstance)

// Check implements tpm.Engine.
func (*engine) Check(s tpm.State) error {
	m := initial()
	if s.NV != nil && len(s.NV) != len(m.nv) || s.RAM != nil && (s.NV == nil || len(s.RAM) != len(m.ram)) {
		return fmt.Errorf("%d bytes of NV memory and %d of volatile state, expected %d and %d", len(s.NV), len(s.RAM), len(m.nv), len(m.ram))
	}
	return nil
}

// failure is the response TPM_RC_FAILURE.
var failure = []byte{0x80, 0x01, 0, 0, 0, 10, 0, 0, 0x01, 0x01}

// Execute implements tpm.Engine. A command that fails an assertion or leaves the module's memory
// changes nothing, except that the TPM enters failure mode.
func (e *engine) Execute(s tpm.State, c tpm.Command) (tpm.State, []byte, error) {
	next, response, err := e.run(s, c, false)
	if err == nil {
		return next, response, nil
	}
	if next, response, again := e.run(s, c, true); again == nil {
		return next, response, err
	}
	return s, failure, err
}

func (e *engine) run(s tpm.State, c tpm.Command, fail bool) (next tpm.State, response []byte, err error) {
	m := e.idle
	e.idle = nil
	if m == nil {
		m = newInstance()
	}
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%v", p)
		}
	}()
	m.job = c
	copy(m.memory, initial().memory)
	copy(m.nv, s.NV)
	copy(m.ram, s.RAM)
	now := c.Now.Milliseconds()
	if s.NV == nil {
		m.Xmanufacture()
	}
	if s.RAM == nil {
		m.XpowerOn(now)
	}
	size := m.Xexecute(int32(copy(m.command, c.Data)), now, boolean(fail))
	next = tpm.State{NV: s.NV, RAM: bytes.Clone(m.ram)}
	if !bytes.Equal(m.nv, s.NV) {
		next.NV = bytes.Clone(m.nv)
	}
	e.idle = m
	return next, bytes.Clone(m.response[:size]), nil
}

// memory is the module's linear memory. An access outside of it panics.
type memory []byte

func (m memory) bytes(at, size int32) []byte { return m[at:][:size:size] }

// word returns element i of an array of 32-bit words.
func (m memory) word(at int32, i int) int32 {
	return int32(binary.LittleEndian.Uint32(m[at:][4*i:]))
}

func (m memory) setWord(at int32, i int, v int32) {
	binary.LittleEndian.PutUint32(m[at:][4*i:], uint32(v))
}

func boolean(b bool) int32 {
	if b {
		return 1
	}
	return 0
}
