package pvscsi

import (
	"math"

	"ringo/memory"
)

// Commands of the adapter.
const (
	cmdResetAdapter  = 1 // Linux: PVSCSI_CMD_ADAPTER_RESET
	cmdSetUpRings    = 3 // Linux: PVSCSI_CMD_SETUP_RINGS
	cmdResetBus      = 4 // Linux: PVSCSI_CMD_RESET_BUS
	cmdResetDevice   = 5 // Linux: PVSCSI_CMD_RESET_DEVICE
	cmdAbort         = 6 // Linux: PVSCSI_CMD_ABORT_CMD
	cmdConfig        = 7 // Linux: PVSCSI_CMD_CONFIG
	cmdSetUpMessages = 8 // Linux: PVSCSI_CMD_SETUP_MSG_RING
)

const maxArgumentBytes = 16 + 2*8*maxRingPages

// argumentBytes has the size of the arguments of each command that the adapter knows.
var argumentBytes = map[uint32]int{
	cmdResetAdapter:  0,
	cmdSetUpRings:    maxArgumentBytes,
	cmdResetBus:      0,
	cmdResetDevice:   12,
	cmdAbort:         16,
	cmdConfig:        24,
	cmdSetUpMessages: 8 + 8*maxMessagePages,
}

// Values of the command status register.
const (
	statusSucceeded = 0
	statusFailed    = math.MaxUint32
	// statusIncomplete is how a driver finds that a command exists, without carrying it out.
	statusIncomplete = math.MaxUint32 - 1
)

// command is what the driver has written of a command. Its arguments follow in words.
type command struct {
	code      uint32
	status    uint32
	received  uint16 // bytes
	arguments [maxArgumentBytes]byte
}

func (a *Adapter) beginCommand(code uint32) {
	a.commanding.Lock()
	defer a.commanding.Unlock()
	a.command = command{code: code, status: statusFailed}
	if _, known := argumentBytes[code]; known {
		a.command.status = statusIncomplete
		a.runIfComplete()
	}
}

func (a *Adapter) continueCommand(word uint32) {
	a.commanding.Lock()
	defer a.commanding.Unlock()
	c := &a.command
	if c.status == statusIncomplete && int(c.received)+4 <= argumentBytes[c.code] {
		le.PutUint32(c.arguments[c.received:], word)
		c.received += 4
		a.runIfComplete()
	}
}

func (a *Adapter) runIfComplete() {
	c := &a.command
	if int(c.received) < argumentBytes[c.code] {
		return
	}
	c.status = statusSucceeded
	arguments := c.arguments[:]
	switch c.code {
	case cmdResetAdapter:
		a.resetAdapter()
		a.beginReset(reset{scope: wholeAdapter})
	case cmdSetUpRings:
		c.status = a.setUpRings(arguments)
	case cmdSetUpMessages:
		c.status = a.setUpMessages(arguments)
	case cmdResetBus:
		a.beginReset(reset{scope: wholeBus})
	case cmdResetDevice:
		a.beginReset(reset{scope: oneTarget, target: le.Uint32(arguments)})
	case cmdAbort:
		a.abort(le.Uint64(arguments))
	case cmdConfig:
		c.status = a.writeConfigPage(memory.GPA(le.Uint64(arguments)), le.Uint32(arguments[16:]))
	}
}

// writeConfigPage has only the controller's page, from which drivers learn the number of targets.
func (a *Adapter) writeConfigPage(at memory.GPA, number uint32) (status uint32) {
	const controllerPage, physAt, size = 0x1958, 472, 480
	if number != controllerPage || !a.function.Master() {
		return statusFailed
	}
	var page [size]byte
	le.PutUint32(page[:], number)
	le.PutUint16(page[4:], size/4)
	le.PutUint32(page[physAt:], Targets)
	if a.memory.WriteAt(page[:], at) != nil {
		return statusFailed
	}
	return statusSucceeded
}
