package live

import "ringo/memory"

// Machine is hardware that can enter an image of Ringo without its firmware.
type Machine interface {
	memory.Keeper
	// Check returns why the machine cannot do that, or nil.
	Check() error
	// CheckImage returns why Load would refuse an image, or nil.
	CheckImage(file []byte) error
	// Load unpacks an image beside the running one.
	Load(file []byte) error
	// Restart enters the running image, or the loaded one if slot names its boot slot. It hands over the held frames, and
	// the records that begin at a frame. It does not return.
	Restart(records memory.HPA, slot string)

	// GoBack is Restart into the image that a live update has replaced, while CanFallBack is set.
	GoBack(records memory.HPA)
	// StopDMA ends the work of all disks and NICs at once. Only a restart starts them again.
	StopDMA()

	// HandedOver returns what the last start has left for this one.
	HandedOver() Handover
	// FallBack enters the image that has written the records, and hands it the same frames. It returns if there is
	// none, or if they are spent.
	FallBack()
	// Spend makes sure that no later start gets the records. It comes before any guest continues.
	Spend()
	// ForgetLastImage clears CanFallBack.
	ForgetLastImage()
}

// Handover is what one start leaves for the next.
type Handover struct {
	// Records is their first frame; 0 unless this is a live start, and once they are spent.
	Records memory.HPA
	// CanFallBack says that this start is a live update, and that the last image is still in memory.
	CanFallBack bool
	// FellBack says that this image has written them for another, which has failed.
	FellBack bool
}
