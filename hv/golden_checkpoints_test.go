package hv_test

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"io"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/hv/ft"
	"ringo/hv/migrate"
	"ringo/machine"
	"ringo/memory"
	"ringo/network/ether"
	vswitch "ringo/network/switch"
	"ringo/storage/ram"
)

// The two files are what a primary of release 0.4 wrote to the connection with its secondary. They never change.
// The VM was a newCheckpointedVM with an idle guest, and a test did this:
//
//  1. It filled three pages at checkpointedData with 1s, and ran migrate.Seed. That is the first file.
//  2. It started an ft.Sender, whose switch had the connections "tracked" and the addresses "learned".
//  3. It changed one line of the first page to 2s, cleared the second page, and filled a fourth with 3s.
//  4. After the next checkpoint, it had the guest's virtio disk write 7s to sector 0. The recording ends with the
//     checkpoint in which that request is in flight.
var (
	//go:embed testdata/seed-6a4c0055.stream.gz
	goldenSeed []byte
	//go:embed testdata/checkpoints-6a4c0055.stream.gz
	goldenCheckpoints []byte
)

const (
	checkpointedData = 16 << 20
	// writeStatus is the address of the status byte of the request in flight. The driver has set it to 0xFF.
	writeStatus = 0x402140
)

func newCheckpointedVM(t *testing.T, disk []byte) hv.IdleVM {
	lan, err := vswitch.New(vswitch.Config{})
	require.NoError(t, err)
	return hv.NewIdleVM(t, 32<<20, false, func(c *hv.Config) {
		c.Machine = hv.MachineRingo4
		c.Backends = func() (*machine.Backends, error) {
			port, err := lan.Add(vswitch.PortConfig{})
			return &machine.Backends{
				Disks: []machine.Disk{{Disk: ram.NewBytes(disk, false)}},
				NICs:  []machine.NIC{{Link: port, MAC: ether.MAC{2, 5: 1}}},
			}, err
		}
	})
}

// replayedSecondary is a node that gets a recording in place of a primary's connection.
type replayedSecondary struct {
	receiver
	io.Reader
	t        *testing.T
	standby  recordingStandby
	follower *ft.Receiver
	ended    error
}

func (*replayedSecondary) Write(p []byte) (int, error)                     { return len(p), nil }
func (*replayedSecondary) Close() error                                    { return nil }
func (*replayedSecondary) Rejoin(string) (func(io.ReadWriteCloser), error) { return nil, io.EOF }

func (s *replayedSecondary) Prepare(*migrate.Hello, migrate.NextPart) (_ migrate.Incoming, err error) {
	s.standby.MigrationDestination, err = s.vm.ReceiveMigration()
	return &s.standby, err
}

func (s *replayedSecondary) Follow(_ *migrate.Hello, _ migrate.Incoming, conn io.ReadWriteCloser) bool {
	s.follower = ft.NewReceiver(&s.standby, ft.Options{})
	s.ended = s.follower.Run(s.t.Context(), conn)
	return true
}

// recordingStandby keeps the state of the VM's switch ports.
type recordingStandby struct {
	*hv.MigrationDestination
	connections, addresses string
}

func (s *recordingStandby) ExpectConnections(p []byte) error {
	s.connections += string(p)
	return nil
}

func (s *recordingStandby) ExpectAddresses(p []byte) error {
	s.addresses += string(p)
	return nil
}

func TestSecondaryTakesOverFromAPrimaryOfRelease6a4c0055(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unpack := func(packed []byte) io.Reader {
			r, err := gzip.NewReader(bytes.NewReader(packed))
			require.NoError(t, err)
			return r
		}
		disk := make([]byte, 1<<20)
		s := &replayedSecondary{t: t, Reader: io.MultiReader(unpack(goldenSeed), unpack(goldenCheckpoints))}
		s.vm = newCheckpointedVM(t, disk)
		read := func(at memory.GPA, n int) []byte {
			p := make([]byte, n)
			require.NoError(t, s.vm.Space().ReadAt(p, at))
			return p
		}
		require.NoError(t, (&migrate.Destination{Host: s}).Serve(s))
		require.ErrorIs(t, s.ended, io.EOF)

		running, err := s.follower.Load()
		require.NoError(t, err)
		require.True(t, running)
		require.Equal(t, "tracked", s.standby.connections)
		require.Equal(t, "learned", s.standby.addresses)
		want := bytes.Repeat([]byte{1}, 4*page)
		copy(want[128:], bytes.Repeat([]byte{2}, 64))
		clear(want[page : 2*page])
		copy(want[3*page:], bytes.Repeat([]byte{3}, page))
		require.Equal(t, want, read(checkpointedData, 4*page))
		require.Equal(t, []byte{0xFF}, read(writeStatus, 1))
		require.Zero(t, disk[0], "a secondary writes nothing before it takes over")

		require.NoError(t, s.standby.Activate(true))
		synctest.Wait()
		require.Equal(t, hv.StateRunning, s.vm.State())
		require.Equal(t, bytes.Repeat([]byte{7}, 512), disk[:512], "the request in flight is repeated")
		require.Equal(t, []byte{0}, read(writeStatus, 1))
	})
}
