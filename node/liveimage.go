package node

import (
	"cmp"
	"fmt"
	"slices"

	"ringo/api/errcode"
	"ringo/storage/medium"
)

// liveImage is an image other than the running one. Its zero value stands for the running one.
type liveImage struct {
	slot    string
	file    []byte
	disks   bootDisks
	waiting bootDisks // those of them whose next boot tries it
}

// nextLiveImage reads the image that the next boot would take. A disk that has missed an update has no say in that.
// The caller holds updating.
func (n *Node) nextLiveImage() (next liveImage, err error) {
	uploaded := n.NextImage()
	stock := medium.Blank(n.host.Boot.Passed) // it may run from a CD
	if n.host.Slot == "" || stock && uploaded == nil {
		return liveImage{}, nil
	}
	disks, err := n.bootDisks()
	if err != nil {
		return liveImage{}, err
	}
	if uploaded != nil {
		next, err = disks.uploadedImage(*uploaded)
	} else {
		next, err = disks.defaultImage(n.host.Slot)
	}
	if err != nil || next.slot == "" {
		return liveImage{}, err
	}
	if err := n.host.Live.CheckImage(next.file); err != nil {
		return liveImage{}, errcode.Conflict.Errorf("the image in slot %s cannot take over: %v", next.slot, err)
	}
	return next, nil
}

// uploadedImage reads the image that waits for the next boot. Its signature was checked when it was uploaded, so no
// other contents will do.
func (all bootDisks) uploadedImage(uploaded medium.Contents) (liveImage, error) {
	next := liveImage{disks: all}
	var failure error
	for _, d := range all {
		slot := d.onceOnly()
		if slot == "" {
			continue
		}
		file, found, err := d.Read(slices.Index(medium.Slots[:], slot))
		if err == nil && found != uploaded {
			err = fmt.Errorf("%w: it is not the one that was uploaded", medium.ErrDamaged)
		}
		if err != nil {
			failure = fmt.Errorf("%s: slot %s: %w", d.name, slot, err)
			continue
		}
		next.slot, next.file = slot, file
		next.waiting = append(next.waiting, d)
	}
	if next.slot == "" {
		return liveImage{}, cmp.Or(failure, errcode.Conflict.New("no boot disk has the uploaded image", "repeat the last update"))
	}
	return next, nil
}

// defaultImage reads the default image, unless a disk has the running slot as its default.
func (all bootDisks) defaultImage(running string) (liveImage, error) {
	if some, err := all.withDefault(running); err != nil || len(some) > 0 {
		return liveImage{}, err
	}
	other, _ := medium.Other(running)
	file, _, err := all[0].Read(other)
	if err != nil {
		return liveImage{}, fmt.Errorf("%s: slot %s: %w", all[0].name, medium.Slots[other], err)
	}
	return liveImage{slot: medium.Slots[other], file: file, disks: all}, nil
}

// resumeWaitingUpdate has the next boot try an uploaded image after all, since the live restart has failed.
func (n *Node) resumeWaitingUpdate(m liveImage) {
	if err := m.waiting.each(func(d bootDisk) error { return d.Try(slices.Index(medium.Slots[:], m.slot)) }); err != nil {
		n.nextImage.Store(nil)
		n.Log.Errorf("the uploaded image is no longer tried at the next start: %v", err)
	}
}
