package cases

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/internal/wait"
	qt "ringo/qemu-tests"
	"ringo/storage/nfs/memserver"
)

var importedDevices = flag.String("devices", v1.DevicesSource, "the devices of TestGuestsFromElsewhere; with modern its guests fail")

// foreignGuest is a guest that scripts/elsewhere.sh has made.
type foreignGuest struct {
	folder       string
	file, config string // its configuration at the source
	// newIDs begin the names of disks that its real source has, and that QEMU cannot give.
	newIDs []string
}

const (
	foreignVM = "guest"

	proxmoxDisks = `name: guest
memory: 512
ostype: l26
boot: order=scsi0
scsi0: nas:101/disk0.qcow2
scsi1: nas:101/disk1.qcow2
scsi2: nas:101/disk2.qcow2
scsi3: nas:101/disk3.qcow2,wwn=0x5000c50015ea71ac
scsi4: nas:101/disk4.qcow2
net0: virtio=BC:24:11:0A:0B:0C,bridge=vmbr0
smbios1: uuid=6f1c2a54-3b7d-4e19-8a60-5d2c9e4b7f31,serial=TGljZW5zZWQgMQ==,base64=1
`
	vmwareSettings = `displayName = "guest"
memSize = "512"
guestOS = "debian12-64"
virtualHW.version = "19"
firmware = "efi"
uuid.bios = "42 1f 24 5c 7f a8 60 fa-6a f6 a4 63 51 ce d0 eb"
disk.EnableUUID = "TRUE"
scsi0.present = "TRUE"
scsi0.virtualDev = "pvscsi"
ethernet0.present = "TRUE"
ethernet0.virtualDev = "vmxnet3"
ethernet0.pciSlotNumber = "192"
ethernet0.addressType = "static"
ethernet0.address = "00:50:56:0a:0b:0c"
`
	// vmwareDiskUUID lacks the disk's number.
	vmwareDiskUUID = "6000c29a1b2c3d4e5f60718293a4b5c"
)

var fromProxmox = foreignGuest{folder: "proxmox_i440fx", file: "101.conf", config: proxmoxDisks + "scsihw: virtio-scsi-single\n"}

func foreignGuests() []foreignGuest {
	vmx := vmwareSettings
	for n := range 5 {
		vmx += fmt.Sprintf("scsi0:%d.present = \"TRUE\"\nscsi0:%[1]d.fileName = \"disk%[1]d.vmdk\"\n", n)
	}
	const q35 = "scsihw: virtio-scsi-pci\nmachine: q35\nbios: ovmf\nefidisk0: nas:101/efidisk.raw,efitype=4m\n"
	return []foreignGuest{
		{folder: "vmware", file: "guest.vmx", config: vmx, newIDs: []string{"scsi-3" + vmwareDiskUUID, "wwn-0x" + vmwareDiskUUID}},
		fromProxmox,
		{folder: "proxmox_q35", file: "101.conf", config: proxmoxDisks + q35},
	}
}

// TestGuestsFromElsewhere imports guests that are tied to the devices of their sources. Each must be as it was there: after
// the import, after a live migration, and after a restore.
func TestGuestsFromElsewhere(t *testing.T) {
	t.Parallel()
	for _, g := range foreignGuests() {
		t.Run(g.folder, func(t *testing.T) {
			g.run(t, 2, func(ctx context.Context, nodes []*qt.Managed) error {
				first, second, backups := nodes[0], nodes[1], t.TempDir()
				ringoctl := func(args ...string) func() error {
					return func() error { return errorOf(currentRingoctl.at(ctx, second, args...)) }
				}
				isAsBefore := func(n *qt.Managed, after string) func() error {
					return func() error { return g.compare(ctx, t, n, after) }
				}
				return inOrder(
					isAsBefore(first, "the import"),
					func() error {
						return first.RunTask(ctx, "/v1/vms/"+foreignVM+"/move", v1.Move{To: second.Address, Downtime: 5})
					},
					isAsBefore(second, "a live migration"),
					ringoctl("backup", "create", backups, foreignVM),
					func() error { return second.Power(ctx, foreignVM, v1.ActionStop) },
					ringoctl("backup", "restore", backups, foreignVM, "--replace", "--yes"),
					func() error { return second.Power(ctx, foreignVM, v1.ActionStart) },
					isAsBefore(second, "a restore"),
				)
			})
		})
	}
}

// run imports the guest to the first of some nodes, starts it, and goes on with use.
func (g foreignGuest) run(t *testing.T, nodes int, use func(context.Context, []*qt.Managed) error) {
	schedule(t)
	s := qt.Case{
		Name: strings.ReplaceAll(t.Name(), "/", "-"), SMP: 2, Memory: "1536M", Timeout: 60 * time.Minute, Exit: qt.Killed, Nodes: nodes,
		Args: slices.Concat(nodeDisks()[:4], []string{"-drive", "if=none,driver=null-co,size=4G,read-zeroes=on,snapshot=on,id=p", "-device", "nvme,drive=p,serial=pool"}),
		Config: fmt.Sprintf(`
node: {name: "{node}", state: nvme0n1}
networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]
pools: [{name: main, device: nvme1n1}]
shares: [{name: nas, url: "nfs://10.0.2.2:%d/vms"}]
`, g.serve(t)),
	}
	s.Manage = func(ctx context.Context, nodes []*qt.Managed) error {
		for _, n := range nodes {
			if err := errors.Join(n.AwaitAPI(ctx), n.Volumes().CreatePool(ctx, "main", v1.NewPool{})); err != nil {
				return err
			}
		}
		request := v1.NewImport{Share: "nas", Path: "images/101/" + g.file, Choices: &v1.ImportChoices{Pool: "main", Devices: *importedDevices, Start: true}}
		return inOrder(
			func() error { return nodes[0].RunTask(ctx, "/v1/vm-imports", request) },
			func() error { return nodes[0].AwaitOutput(ctx, foreignVM, "RINGO-SERVING") },
			func() error { return use(ctx, nodes) },
		)
	}
	report(t, lab.Run(t.Context(), s, uint64(rand.Uint32())))
}

func (g foreignGuest) path(name string) string {
	return filepath.Join(lab.Build, "cache/elsewhere", g.folder, name)
}

// serve puts the guest's files on a share, and returns its port.
func (g foreignGuest) serve(t *testing.T) int {
	files, _ := filepath.Glob(g.path("*disk*"))
	if files == nil {
		t.Skip("the guests are missing; run: make build/cache/elsewhere")
	}
	nas := memserver.New(memserver.Options{Exports: []memserver.Export{{Path: "/vms"}}})
	t.Cleanup(func() { nas.Close() })
	nas.Put("/vms/images/101/"+g.file, []byte(g.config))
	for _, file := range files {
		content, err := os.ReadFile(file)
		require.NoError(t, err)
		var n int
		if _, err := fmt.Sscanf(filepath.Base(file), "disk%d.vmdk", &n); err == nil { // a descriptor
			content = fmt.Appendf(bytes.TrimRight(content, "\x00"), "ddb.uuid = \"%s%d\"\n", vmwareDiskUUID, n)
		}
		nas.Put("/vms/images/101/"+filepath.Base(file), content)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	go nas.Serve(l)
	return l.Addr().(*net.TCPAddr).Port
}

// askGuest runs one of the guest's CGI programs at its old address, once that answers.
func askGuest(ctx context.Context, n *qt.Managed, program string) (string, error) {
	address, err := forwardToGuest(n, 80)
	if err != nil {
		return "", err
	}
	for {
		// QEMU accepts a connection before the guest has.
		_, err := qt.GetText(ctx, &http.Client{Timeout: time.Minute, Transport: &http.Transport{}}, "http://"+address+"/cgi-bin/report")
		if err == nil {
			return qt.GetText(ctx, &http.Client{Transport: &http.Transport{}}, "http://"+address+"/cgi-bin/"+program)
		}
		if !wait.Sleep(ctx, time.Second) {
			return "", err
		}
	}
}

// compare fails unless the guest reports what it did at its source.
func (g foreignGuest) compare(ctx context.Context, t *testing.T, n *qt.Managed, after string) error {
	want, err := os.ReadFile(g.path("report"))
	if err != nil {
		return err
	}
	answer, err := askGuest(ctx, n, "report")
	if err != nil {
		return fmt.Errorf("after %s, the guest does not answer: %w", after, err)
	}
	t.Logf("%s: it serves after %s", time.Now().Format(time.TimeOnly), after)
	lines := slices.Collect(strings.Lines(answer))
	for _, id := range g.newIDs {
		if !strings.Contains(answer, "id "+id+"2 sdc\n") {
			return fmt.Errorf("after %s, the guest lacks %s2:\n%s", after, id, answer)
		}
		lines = slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, "id "+id) })
	}
	if got := strings.Join(lines, ""); got != string(want) {
		return fmt.Errorf("after %s, the guest reports\n%s\nand at its source\n%s", after, got, want)
	}
	return nil
}
