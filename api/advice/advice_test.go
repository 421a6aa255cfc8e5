package advice

import (
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
)

// A node that starts logs the errors of all its pools and VMs in one entry.
func TestEachJoinedErrorHasItsOwnRemedy(t *testing.T) {
	disk := errcode.WithRemedy(errors.New("no such disk"), remedy.ListDisks)
	volume := errcode.WithRemedy(errors.New("no such volume"), remedy.ListVolumes)
	plain := errors.New("no such network")

	require.Equal(t, "no such disk; see ringoctl disk list\nno such volume; ringoctl volume list shows them\nno such network",
		Sprintf("%v", errors.Join(errors.Join(disk, volume), plain)))
	require.Equal(t, "no such network, and no such disk; see ringoctl disk list", Text(fmt.Errorf("%w, and %w", plain, disk)))
}
