package drivervm

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/boot/driverpack"
	"ringo/drivers/disks"
	"ringo/drivers/nics"
	hostpci "ringo/drivers/passthrough"
	"ringo/drivers/pci"
	"ringo/drivers/usb/xhci"
	"ringo/hv"
	"ringo/internal/passthrough"
	"ringo/node/log"
	"ringo/testkit/tier"
)

var update = flag.Bool("update", false, "rewrite the predictions of the hardware page")

const hardwarePage = "../../docs/reference/hardware.md"

var predictions = regexp.MustCompile(`(?s)<!-- generated: ./node/drivervm [^\n]*\n(.*?)\n<!-- end -->`)

// TestBoards uses a pack with each driver that is both in the listings and on the page.
func TestBoards(t *testing.T) {
	page, err := os.ReadFile(hardwarePage)
	require.NoError(t, err)
	named := strings.Fields(strings.ReplaceAll(predictions.ReplaceAllString(string(page), ""), ",", ""))
	pack := &driverpack.Pack{}
	pack.Drivers = map[string][]string{}
	for _, b := range readBoards(t) {
		for _, f := range b.functions {
			if slices.Contains(named, f.driver) {
				pack.Drivers[f.driver] = append(pack.Drivers[f.driver], f.id)
			}
		}
	}
	checkPredictions(t, pack)
}

func TestBoardsWithTheBuiltPack(t *testing.T) {
	tier.Long(t)
	data, err := os.ReadFile("../../build/ringo.drivers")
	if err != nil {
		t.Skip(`"make drivers" builds the pack:`, err)
	}
	pack, err := driverpack.Parse(data)
	require.NoError(t, err)
	checkPredictions(t, pack)
}

func checkPredictions(t *testing.T, pack *driverpack.Pack) {
	table := "| Machine | Disk controllers | NIC ports | Driver VMs |\n|---|---|---|---|\n"
	for _, b := range readBoards(t) {
		synctest.Test(t, func(t *testing.T) { table += b.predict(t, pack) })
	}
	page, err := os.ReadFile(hardwarePage)
	require.NoError(t, err)
	at := predictions.FindSubmatchIndex(page)
	if *update {
		require.NoError(t, os.WriteFile(hardwarePage, slices.Replace(page, at[2], at[3], []byte(table)...), 0o644))
		return
	}
	require.Equal(t, string(page[at[2]:at[3]]), table, "if the change is wanted, run: go test ./node/drivervm -run TestBoards -update")
}

// The grouping agrees with Linux's where a listing has that.
func TestGroupsOfBoards(t *testing.T) {
	compared := 0
	for _, b := range readBoards(t) {
		host, _ := b.boot(t)
		devices := slices.DeleteFunc(host.Devices(), func(d passthrough.Device) bool { return b.functions[d.Address].group == "" })
		for i, x := range devices {
			for _, y := range devices[:i] {
				compared++
				require.Equal(t, b.functions[x.Address].group == b.functions[y.Address].group, x.Group == y.Group, "%s: %s and %s", b.name, x.Address, y.Address)
			}
		}
	}
	require.NotZero(t, compared)
}

// fullIOMMU covers all devices, and remaps their interrupts.
type fullIOMMU struct {
	hostpci.IOMMU
	pci.Remapper
}

func (fullIOMMU) Covers(*pci.Device) bool                  { return true }
func (fullIOMMU) Reserved(*pci.Device) []passthrough.Range { return nil }
func (fullIOMMU) Forget()                                  {}

// boot enumerates the board and chooses the native drivers, without running them. It also
// returns the addresses of those that get no MSI.
func (b *board) boot(t *testing.T) (host *hostpci.Host, intx []string) {
	devices := pci.Scan(b.machine)
	for _, d := range devices {
		d.EnableACS()
		d.SendBy(fullIOMMU{})
	}
	host = hostpci.New(hostpci.Config{Devices: devices, IOMMU: fullIOMMU{}})
	table := slices.Concat([]pci.Driver{{Name: "xhci", Match: pci.ByClass(xhci.Class)}}, new(disks.List).Table(), new(nics.List).Table())
	for i := range table {
		table[i].Start = func(d *pci.Device) error {
			if d.Capability(pci.CapMSI)|d.Capability(pci.CapMSIX) == 0 {
				intx = append(intx, d.Address.String())
			}
			return nil
		}
	}
	require.NoError(t, pci.Start(devices, table))
	return host, intx
}

// predict returns the board's row of the table.
func (b *board) predict(t *testing.T, pack *driverpack.Pack) string {
	host, intx := b.boot(t)
	m := New(Config{HV: &hv.Host{}, PCI: host, Log: log.New()})
	vms, memory := m.plan(Plan{Pack: pack}), uint64(0)
	require.Empty(t, m.Problems(), b.name)
	for _, v := range vms {
		_, err := host.Claim(v.claim())
		require.NoError(t, err, b.name)
		memory += v.Memory
	}
	uses := map[bool][]string{}
	for _, d := range host.Devices() {
		f, use := b.functions[d.Address], "**unused**"
		switch {
		case f.name == "":
			continue
		case slices.Contains(intx, d.Address):
			use = "native, if [INTx](#what-is-missing) works"
		case d.Driver != "":
			use = "native"
		case slices.ContainsFunc(vms, func(v *VM) bool {
			return slices.ContainsFunc(v.Devices, func(o passthrough.Device) bool { return o.Address == d.Address })
		}):
			use = pack.Driver(d.Vendor, d.Product)
		}
		uses[isNIC(d)] = append(uses[isNIC(d)], f.name+": "+use)
	}
	return fmt.Sprintf("| %s | %s | %s | %d, with %d MiB |\n", b.name, counted(uses[false]), counted(uses[true]), len(vms), memory>>20)
}

// counted joins items, and names equal ones once.
func counted(items []string) string {
	counts := map[string]int{}
	items = slices.DeleteFunc(items, func(item string) bool {
		counts[item]++
		return counts[item] > 1
	})
	for i, item := range items {
		if counts[item] > 1 {
			items[i] = fmt.Sprint(counts[item], " × ", item)
		}
	}
	return strings.Join(items, "; ")
}
