package server_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/node"
	"ringo/node/storage/hostdisk"
	"ringo/storage/ram"
)

var (
	debian, tools = v1.DefinedCDROM{Volume: "main/debian"}, v1.DefinedCDROM{Volume: "main/tools"}
	noMedium      = v1.DefinedCDROM{}
)

func (s *site) addWithDrives(name string, media ...v1.DefinedCDROM) {
	s.t.Helper()
	require.NoError(s.t, s.do(http.MethodPost, "/v1/vms", v1.Definition{Name: name, Machine: "ringo-3", Memory: 8 * mib, Kernel: "talk", CDROMs: media}, nil))
}

func (s *site) act(vm, action string) {
	s.t.Helper()
	require.NoError(s.t, s.do(http.MethodPost, "/v1/vms/"+vm+"/"+action, nil, nil))
}

func (s *site) insert(vm string, drive int, medium v1.DefinedCDROM) error {
	_, err := s.As("ann").VMs().Insert(s.t.Context(), vm, client.Any, drive, medium)
	return err
}

func (s *site) details(vm string) v1.VM {
	v, err := s.As("ann").VMs().Get(s.t.Context(), vm)
	require.NoError(s.t, err)
	return v
}

func (s *site) migrate(vm, to string) error {
	task, err := s.As("ann").VMs().Migrate(s.t.Context(), vm, client.Any, v1.Move{To: to})
	if err != nil {
		return err
	}
	return s.As("ann").Wait(s.t.Context(), task.ID, nil)
}

func withISOs(t *testing.T) *site {
	s := &site{install(t).Add("a"), t}
	s.AddISO("debian", "Debian")
	s.AddISO("tools", "Tools")
	return s
}

func TestChangeMedium(t *testing.T) { onFakeClock(t, testChangeMedium) }

func testChangeMedium(t *testing.T) {
	s := withISOs(t)
	vms, ctx := s.As("ann").VMs(), t.Context()
	s.addWithDrives("desk", noMedium, noMedium)
	before := s.details("desk").Version
	require.NoError(t, s.insert("desk", 1, debian))
	s.act("desk", "start")
	drive := s.Drive("desk", 1)
	require.Equal(t, []string{"", "Debian"}, []string{s.Drive("desk", 0).Label(), drive.Label()})
	require.NoError(t, s.insert("desk", 1, debian))
	require.True(t, drive.Command(0x00), "the same medium again is no change for the guest")

	require.True(t, drive.Command(0x1E, 0, 0, 0, 1), "the guest locks the tray")
	v, err := vms.Insert(ctx, "desk", client.Any, 1, tools)
	require.NoError(t, err)
	require.Equal(t, []v1.DefinedCDROM{{}, tools}, v.Definition.CDROMs)
	require.Nil(t, v.Next)
	require.Equal(t, "Tools", drive.Label())

	refused(t, http.StatusNotFound, s.insert("desk", 2, debian))
	refused(t, http.StatusNotFound, s.insert("other", 0, debian))
	refused(t, http.StatusNotFound, s.insert("nobody", 0, debian))
	for _, absent := range []v1.DefinedCDROM{{Volume: "main/absent"}, {Volume: "absent/x"}, {Image: "absent"}, {Device: "absent"}, {SAN: "absent/1"}} {
		err := s.insert("desk", 1, absent)
		require.ErrorContains(t, err, "absent")
		refused(t, http.StatusNotFound, err)
	}
	for _, wrong := range []v1.DefinedCDROM{{}, {Volume: "main/tools", Image: "talk"}, {Volume: "tools"}, {SAN: "array"}} {
		refused(t, http.StatusUnprocessableEntity, s.insert("desk", 1, wrong))
	}
	refused(t, http.StatusConflict, s.insert("desk", 1, v1.DefinedCDROM{Device: "sda"})) // the pool's
	_, err = vms.Eject(ctx, "desk", before, 1)
	refused(t, http.StatusPreconditionFailed, err)
	_, err = s.As("oli").VMs().Eject(ctx, "desk", client.Any, 1)
	refused(t, http.StatusForbidden, err)
	require.Equal(t, "Tools", drive.Label())

	// Another change waits for the next start, and the medium does not.
	d := v.Definition
	d.Memory, d.CDROMs = 10*mib, []v1.DefinedCDROM{{}, debian}
	require.NoError(t, s.do(http.MethodPut, "/v1/vms/desk", d, nil))
	require.Equal(t, "Debian", drive.Label())
	v, err = vms.Eject(ctx, "desk", client.Any, 1)
	require.NoError(t, err)
	require.Empty(t, drive.Label())
	require.Equal(t, []any{noMedium, noMedium, d.Memory}, []any{v.Definition.CDROMs[1], v.Next.CDROMs[1], v.Next.Memory})

	// A medium that is defined before it exists can be inserted once it does.
	d.CDROMs[1].Volume = "main/late"
	require.NoError(t, s.do(http.MethodPut, "/v1/vms/desk", d, nil))
	s.AddISO("late", "Late")
	require.NoError(t, s.insert("desk", 1, d.CDROMs[1]))
	require.Equal(t, "Late", drive.Label())
}

func TestSharedMedium(t *testing.T) { onFakeClock(t, testSharedMedium) }

func testSharedMedium(t *testing.T) {
	i := install(t)
	i.Customize = func(h *node.Host) {
		h.Disks = append(h.Disks, hostdisk.Disk{Name: "sdb", Driver: "ram", Disk: ram.NewBytes(append([]byte("Disc"), make([]byte, mib-4)...), false)})
	}
	s := &site{i.Add("a"), t}
	s.AddISO("debian", "Debian")
	for _, name := range []string{"one", "two"} {
		s.addWithDrives(name, debian, v1.DefinedCDROM{Device: "sdb"})
		s.act(name, "start")
	}
	remove := func() error { return s.do(http.MethodDelete, "/v1/volumes/main/debian", nil, nil) }
	refused(t, http.StatusConflict, remove())
	writer := v1.Definition{Name: "writer", Memory: 8 * mib, Kernel: "talk", Disks: []v1.DefinedDisk{{Volume: debian.Volume}}}
	require.NoError(t, s.do(http.MethodPost, "/v1/vms", writer, nil))
	require.Error(t, s.do(http.MethodPost, "/v1/vms/writer/start", nil, nil))
	require.NoError(t, s.do(http.MethodDelete, "/v1/vms/writer", nil, nil))

	s.act("one", "stop")
	require.Equal(t, []string{"Debian", "Disc"}, []string{s.Drive("two", 0).Label(), s.Drive("two", 1).Label()})
	require.NoError(t, s.do(http.MethodDelete, "/v1/vms/two/cdroms/0", nil, nil))
	require.ErrorContains(t, remove(), "in use by the VM one")
	s.MoveToTrash(debian.Volume)
	require.ErrorContains(t, s.do(http.MethodPost, "/v1/vms/one/start", nil, nil), "cdroms[0]")
	require.NoError(t, s.do(http.MethodDelete, "/v1/vms/one/cdroms/0", nil, nil))
	s.act("one", "start")
}

func TestGuestEjects(t *testing.T) { onFakeClock(t, testGuestEjects) }

func testGuestEjects(t *testing.T) {
	s := withISOs(t)
	s.addWithDrives("desk", debian)
	s.act("desk", "start")
	s.runTask("/v1/vms/desk/snapshots", v1.NewSnapshot{Name: "before"})
	s.Drive("desk", 0).Eject()
	eventually(t, "the definition follows", func() bool { return s.details("desk").Definition.CDROMs[0] == noMedium })
	s.act("desk", "stop")
	s.act("desk", "start")
	require.Empty(t, s.Drive("desk", 0).Label())

	s.act("desk", "stop")
	s.runTask("/v1/vms/desk/snapshots/before/revert", nil)
	require.Equal(t, "Debian", s.Drive("desk", 0).Label())

	// The definition cannot change while the VM is copied, and follows afterwards.
	out, err := s.Desktop("desk").StartMigration(nil)
	require.NoError(t, err)
	s.Drive("desk", 0).Eject()
	refused(t, http.StatusConflict, s.insert("desk", 0, tools))
	require.NoError(t, out.Abort())
	s.act("desk", "stop")
	eventually(t, "the definition follows", func() bool { return s.details("desk").Definition.CDROMs[0] == noMedium })
}

func TestMediaInACluster(t *testing.T) { onFakeClock(t, testMediaInACluster) }

func testMediaInACluster(t *testing.T) {
	a, b := twoMembers(t, install(t))
	a.AddISO("debian", "Debian")
	a.AddISO("tools", "Tools")
	a.addWithDrives("desk", tools)
	a.act("desk", "start")
	require.ErrorContains(t, a.migrate("desk", "b"), "this node lacks it")
	b.AddISO("tools", "Other tools")
	require.ErrorContains(t, a.migrate("desk", "b"), "another content")
	b.AddISO("debian", "Debian")
	require.NoError(t, a.insert("desk", 0, debian))
	require.NoError(t, a.migrate("desk", "b"))
	require.Equal(t, "Debian", b.Drive("desk", 0).Label())
	require.NoError(t, a.do(http.MethodDelete, "/v1/volumes/main/debian", nil, nil), "the source keeps it, and no longer uses it")

	// As an HA VM it starts also on a node that lacks the medium.
	b.act("desk", "stop")
	require.NoError(t, b.do(http.MethodPost, "/v1/vms/desk/protect", v1.Protect{}, nil))
	late := v1.DefinedCDROM{Volume: "main/late"}
	require.NoError(t, a.insert("desk", 0, late))
	require.ErrorContains(t, a.insert("desk", 0, v1.DefinedCDROM{Device: "sda"}), "only this node reaches")
	a.act("desk", "start")
	eventually(t, "it runs", func() bool { return a.vm("desk").State == v1.StateRunning && b.vm("desk").State == v1.StateRunning })
	owner, other := a, b
	if a.vm("desk").Node == "b" {
		owner, other = b, a
	}
	drive := owner.Drive("desk", 0)
	require.Empty(t, drive.Label())
	owner.AddISO("late", "Late")
	require.NoError(t, other.insert("desk", 0, late))
	require.Equal(t, "Late", drive.Label())
	refused(t, http.StatusNotFound, other.insert("desk", 0, v1.DefinedCDROM{Volume: "main/absent"}))
	drive.Eject()
	eventually(t, "the cluster follows", func() bool { return other.details("desk").Definition.CDROMs[0] == noMedium })
	require.NoError(t, other.insert("desk", 0, tools))
	require.Contains(t, drive.Label(), "ools")
	require.Nil(t, other.details("desk").Next)
}
