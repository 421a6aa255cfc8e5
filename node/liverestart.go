package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/memory"
	"ringo/node/live"
	"ringo/storage/medium"
)

// logTime is how long the frozen guests wait for the last lines of the logs to be stored.
const logTime = 200 * time.Millisecond

func (n *Node) liveEnv() *live.Env {
	h := &n.host.HV
	return &live.Env{Log: n.Log, VMs: n.VMs, Machine: n.host.Live, Frames: h.Frames, TSC: h.TSC, TSCHz: h.TSCHz}
}

// RefuseLive returns an error that names the obstacles to a live restart, or nil if there are none.
func RefuseLive(obstacles []Obstacle) error {
	if len(obstacles) == 0 {
		return nil
	}
	var texts []string
	for _, o := range obstacles {
		texts = append(texts, o.Text)
	}
	return errcode.Conflict.New("the node cannot restart live: "+strings.Join(texts, "; "), "")
}

// RestartLive restarts the node under its VMs, into the image that its next boot would take. It returns only if that has
// failed, and the VMs run on then.
func (n *Node) RestartLive(ctx context.Context) error {
	n.updating.Lock() // no update may change the slots meanwhile
	defer n.updating.Unlock()
	if err := RefuseLive(n.obstaclesButImage()); err != nil {
		return err
	}
	defer n.BeginGoingDown()()
	next, err := n.nextLiveImage()
	if err != nil {
		return err
	}
	if next.slot != "" {
		if err := n.host.Live.Load(next.file); err != nil {
			return fmt.Errorf("the image in slot %s: %w", next.slot, err)
		}
		// The boot loader is not told of this trial, so a reset during it boots the default image.
		if err := next.disks.each(func(d bootDisk) error { return d.EndTrial() }); err != nil {
			return err
		}
		defer n.resumeWaitingUpdate(next)
	}
	n.Log.Infof("restarting live")
	return n.liveEnv().Restart(ctx, func(records memory.HPA) {
		n.storeLogs()
		n.host.Live.Restart(records, next.slot)
	})
}

func (n *Node) storeLogs() {
	stored := make(chan struct{})
	go func() {
		defer close(stored)
		n.Audit.Close()
		n.StoredLog.Close()
	}()
	select {
	case <-stored:
	case <-time.After(logTime):
	}
}

// liveImage is an image other than the running one. Its zero value stands for the running one.
type liveImage struct {
	slot  string
	file  []byte
	disks bootDisks
}

// nextLiveImage reads the image that the next boot would take. The caller holds updating.
func (n *Node) nextLiveImage() (liveImage, error) {
	stock := medium.Blank(n.host.Boot.Passed) // it may run from a CD
	if n.host.Slot == "" || stock && n.NextImage() == nil {
		return liveImage{}, nil
	}
	disks, err := n.bootDisks()
	if err != nil {
		return liveImage{}, err
	}
	slot, err := disks[0].Next()
	if err != nil || slot == n.host.Slot && !n.slotOverwritten {
		return liveImage{}, err
	}
	file, found, err := disks[0].Read(slices.Index(medium.Slots[:], slot))
	if err != nil {
		return liveImage{}, fmt.Errorf("%s: slot %s: %w", disks[0].name, slot, err)
	}
	// The signature was checked when the image was uploaded.
	if uploaded := n.NextImage(); uploaded != nil && found != *uploaded {
		return liveImage{}, fmt.Errorf("%s: slot %s: %w: it is not the one that was uploaded", disks[0].name, slot, medium.ErrDamaged)
	}
	if err := n.host.Live.CheckImage(file); err != nil {
		return liveImage{}, errcode.Conflict.Errorf("the image in slot %s cannot take over: %v", slot, err)
	}
	return liveImage{slot, file, disks}, nil
}

// resumeWaitingUpdate has the next boot try an uploaded image after all, since the live restart has failed.
func (n *Node) resumeWaitingUpdate(m liveImage) {
	if n.NextImage() == nil {
		return
	}
	if err := m.disks.each(func(d bootDisk) error { return d.Try(slices.Index(medium.Slots[:], m.slot)) }); err != nil {
		n.nextImage.Store(nil)
		n.Log.Errorf("the uploaded image is no longer tried at the next start: %v", err)
	}
}

// ResumeKeptVMs lets the VMs continue that a live restart has kept. It follows Load, and comes before any other use of the
// node. After any other start it does nothing.
func (n *Node) ResumeKeptVMs() {
	if n.host.Live == nil {
		return
	}
	r := n.liveEnv().Resume()
	if r == nil {
		return
	}
	n.liveStart.Store(r)
	if r.FellBack {
		n.Log.Errorf("the image of the live update has failed, so this one has taken the VMs back")
	}
	if err := errors.Join(r.Lost...); err != nil {
		n.Log.Errorf("the live restart has not kept all VMs; they boot as after a power cut:\n%v", err)
	}
	n.Log.Infof("restarted live; VMs that continue: %d, after a pause of %v", r.Kept, r.Pause.Round(time.Millisecond))
}

// LiveStart returns what has become of the VMs, if the node has started by a live restart; otherwise nil.
func (n *Node) LiveStart() *live.Result { return n.liveStart.Load() }
