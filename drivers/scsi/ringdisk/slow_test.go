package ringdisk

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"ringo/drivers/scsi/ringdisk/ringtest"
	"ringo/drivers/scsi/scsitest"
	"ringo/internal/scsiring"
	"ringo/storage/block"
)

// slowPath is a path whose writes take a while. The driver VM and the card's other disks go on meanwhile.
func slowPath(id uint32, u *scsitest.Unit, takes time.Duration) ringtest.Path {
	p := pathTo(id, u)
	p.Start = func(r scsiring.Request, out []byte, done func(scsiring.Outcome, scsitest.Reply)) {
		answer := func() { done(scsiring.Answered, u.Execute(r.CDB[:], out)) }
		if r.Op == scsiring.OpDataOut {
			time.AfterFunc(takes, answer)
		} else {
			answer()
		}
	}
	return p
}

// megaraid_sas extends a command's timeout for 180 s while the firmware is busy, so nothing comes back at 30 s.
func TestBusyRAIDFirmwareIsNotReset(t *testing.T) {
	inBubble(t, func(r *rig) {
		r.boot(slowPath(1, newUnit(1), 170*time.Second))
		slow := write(<-r.found, 1)
		began := time.Now()
		select {
		case err := <-r.failed:
			t.Errorf("the card and all its disks are reset after %v: %v", time.Since(began), err)
		case err := <-slow:
			r.must(err)
		}
	})
}

// After a reset megaraid_sas waits up to 180 s for the firmware, and mpi3mr 510 s.
func TestRequestsOutlastTheStartOfTheFirmware(t *testing.T) {
	inBubble(t, func(r *rig) {
		u := newUnit(1)
		r.boot(pathTo(1, u))
		d := <-r.found
		synctest.Wait()
		r.kill()
		held := write(d, 1)
		time.Sleep(510 * time.Second)
		r.boot(pathTo(1, u))
		r.must(<-held)
	})
}

func TestDiskThatIsMissingAfterARestart(t *testing.T) {
	inBubble(t, func(r *rig) {
		r.boot(pathTo(1, newUnit(1)))
		synctest.Wait()
		r.kill()
		held := write(<-r.found, 1)
		time.Sleep(3 * time.Minute)
		r.boot()
		began := time.Now()
		if err := <-held; !errors.Is(err, block.ErrGone) || time.Since(began).Round(10*time.Second) != NoPathTimeout {
			t.Errorf("%v after the scan: %v", time.Since(began), err)
		}
	})
}
