package diskboot

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/diskio/diskiotest"
)

// block.Disk lets a disk ignore an abort. In release 0.4, the start of a VM with UEFI waited for no read.
func TestTheSearchEndsInTimeOnADiskThatKeepsItsRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := diskiotest.NewDisk(64*mib, 512)
		d.Stall, d.Deaf = true, true
		defer d.Release()
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		ended := make(chan error, 1)
		go func() {
			_, err := FindUEFILoaders(ctx, d)
			ended <- err
		}()
		time.Sleep(time.Hour)
		require.Len(t, ended, 1, "the search still waits")
	})
}
