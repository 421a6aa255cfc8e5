package main

import (
	"slices"
	"strings"
	"time"

	"ringo/boot/unpack"
	"ringo/memory"
	"ringo/node"
	"ringo/node/live"
	"ringo/nucleus"
)

// takeoverTime is how long the image of a live update has to restore the VMs, before the last one gets them back.
const takeoverTime = 30 * time.Second

// warmMachine is the live.Machine of the nucleus.
type warmMachine struct{ memory.Keeper }

// newWarmMachine also limits the time for a takeover, so it is called first.
func newWarmMachine() warmMachine {
	if nucleus.HandedOver().CanFallBack {
		time.AfterFunc(takeoverTime, nucleus.FallBack)
	}
	return warmMachine{nucleus.Keeper()}
}

func (warmMachine) Check() error              { return nucleus.CheckWarm() }
func (warmMachine) HandedOver() live.Handover { return live.Handover(nucleus.HandedOver()) }
func (warmMachine) FallBack()                 { nucleus.FallBack() }
func (warmMachine) Spend()                    { nucleus.SpendRecords() }
func (warmMachine) GoBack(records memory.HPA) { nucleus.RestartIntoLast(records) }
func (warmMachine) ForgetLastImage()          { nucleus.ForgetLastImage() }
func (warmMachine) StopDMA()                  { nucleus.StopDMA() }

func (warmMachine) CheckImage(file []byte) error {
	_, err := unpack.Parse(file, len(nucleus.SpareArea()))
	return err
}

func (warmMachine) Load(file []byte) error {
	image, err := unpack.Parse(file, len(nucleus.SpareArea()))
	if err != nil {
		return err
	}
	nucleus.ForgetLastImage()
	return image.Unpack(nucleus.SpareArea())
}

func (warmMachine) Restart(records memory.HPA, slot string) {
	if slot == "" {
		nucleus.RestartWarm(records)
	}
	nucleus.RestartIntoSpare(records, withSlot(nucleus.LoaderCommandLine(), slot))
}

// withSlot returns a boot loader's command line as it would be for the image in another slot.
func withSlot(line, slot string) string {
	words := strings.Fields(line)
	if i := slices.IndexFunc(words, func(w string) bool { return strings.Contains(w, slotPrefix) }); i >= 0 {
		before, _, _ := strings.Cut(words[i], slotPrefix)
		words[i] = before + slotPrefix + slot
	}
	return strings.Join(words, " ")
}

// skipFirmwareAfterCrash is called once the image has run well. A crash at the start thus still goes through the firmware,
// which resets all devices, and the boot loader, which ends a trial.
func skipFirmwareAfterCrash(n *node.Node) {
	nucleus.RestartWarmAfterExit(!n.ImageOnTrial() && !n.HasVirtualFunctions())
}
