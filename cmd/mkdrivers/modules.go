package main

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/u-root/u-root/pkg/cpio"
)

// drivers lists the modules that are loaded when one of their PCI devices is
// present. docs/reference/hardware.md lists them too. Each must support MSI,
// which excludes mvsas.
var drivers = strings.Fields(`
	tg3 bnx2 bnx2x bnxt_en e1000e igb igc ixgbe i40e ice igbvf ixgbevf iavf mlx4_core mlx5_core
	qede qlcnic netxen_nic be2net cxgb4 sfc sfc_siena enic atlantic myri10ge ionic r8169 vmxnet3
	megaraid_sas mpt3sas mpi3mr mptsas hpsa smartpqi aacraid arcmsr pm80xx 3w_sas 3w_9xxx
	qla2xxx lpfc fnic bfa mptfc`)

// others are loaded by name.
var others = strings.Fields(`
	vmw_vsock_virtio_transport virtio_net sch_ingress cls_matchall act_mirred
	scsi_mod sg sd_mod uio_pci_generic crc32c_intel crc32c_generic realtek mlx4_en`)

// tree is the modules of a kernel, by name.
type tree struct {
	root, dir string
	files     map[string]string   // below dir
	needs     map[string][]string // in the order of loading, ending with the module itself
	aliases   map[string][]string // of PCI devices
}

func moduleName(file string) string {
	return strings.ReplaceAll(strings.TrimSuffix(path.Base(file), ".ko.xz"), "-", "_")
}

func readTree(root, release string) (*tree, error) {
	t := &tree{
		root: root, dir: filepath.Join(root, "lib", "modules", release),
		files: map[string]string{}, needs: map[string][]string{}, aliases: map[string][]string{},
	}
	deps, err := os.ReadFile(filepath.Join(t.dir, "modules.dep"))
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(deps)) {
		file, needs, _ := strings.Cut(line, ":")
		name := moduleName(file)
		t.files[name] = file
		for _, f := range slices.Backward(strings.Fields(file + " " + needs)) {
			t.needs[name] = append(t.needs[name], moduleName(f))
		}
	}
	aliases, err := os.ReadFile(filepath.Join(t.dir, "modules.alias"))
	for line := range strings.Lines(string(aliases)) {
		if f := strings.Fields(line); len(f) == 3 && strings.HasPrefix(f[1], "pci:") {
			t.aliases[f[2]] = append(t.aliases[f[2]], f[1])
		}
	}
	return t, err
}

var pciAlias = regexp.MustCompile(`^pci:v0000([0-9A-F]{4})d(?:0000([0-9A-F]{4})|\*)`)

// ids returns the PCI IDs of the drivers.
func (t *tree) ids() map[string][]string {
	all := map[string][]string{}
	for _, name := range drivers {
		for _, alias := range t.aliases[name] {
			if m := pciAlias.FindStringSubmatch(alias); m != nil {
				all[name] = append(all[name], strings.ToLower(m[1]+":"+m[2]))
			}
		}
		slices.Sort(all[name])
		all[name] = slices.Compact(all[name])
	}
	return all
}

// initramfs returns the archive that cmd/driverinit describes.
func (t *tree) initramfs(program string) ([]byte, error) {
	sources := map[string]string{"init": program}
	needs, moduleFiles, err := t.addModules(sources, slices.Concat(drivers, others))
	if err != nil {
		return nil, err
	}
	var aliases bytes.Buffer
	for _, name := range drivers {
		for _, alias := range t.aliases[name] {
			fmt.Fprintln(&aliases, alias, name)
		}
	}
	firmware, err := exec.Command("modinfo", append([]string{"-F", "firmware"}, moduleFiles...)...).Output()
	if err != nil {
		return nil, fmt.Errorf("modinfo: %w", err)
	}
	if err := t.addFirmware(sources, append(strings.Fields(string(firmware)), unlistedFirmware...)); err != nil {
		return nil, err
	}
	return archiveOf(map[string][]byte{"modules/needs": needs, "modules/aliases": aliases.Bytes()}, sources)
}

// addModules adds modules, with all that they need, to the sources of an archive. It returns the content of
// modules/needs, and the modules' files.
func (t *tree) addModules(sources map[string]string, names []string) (needs []byte, files []string, _ error) {
	for _, name := range names {
		if t.files[name] == "" {
			return nil, nil, fmt.Errorf("%s has no module %s", t.dir, name)
		}
		needs = fmt.Appendln(needs, name, strings.Join(t.needs[name], " "))
		for _, n := range t.needs[name] {
			file := filepath.Join(t.dir, t.files[n])
			sources["modules/"+n+".ko.xz"] = file
			files = append(files, file)
		}
	}
	return needs, files, nil
}

// archiveOf returns an initramfs with some files. sources maps the names of further ones to files of this machine.
func archiveOf(files map[string][]byte, sources map[string]string) (_ []byte, err error) {
	for name, source := range sources {
		if files[name], err = os.ReadFile(source); err != nil {
			return nil, err
		}
	}
	var archive bytes.Buffer
	err = writeArchive(&archive, files)
	return archive.Bytes(), err
}

func writeArchive(to io.Writer, files map[string][]byte) error {
	records := []cpio.Record{cpio.Directory("proc", 0o755), cpio.Directory("sys", 0o755), cpio.CharDev("dev/console", 0o600, 5, 1)}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		records = append(records, cpio.StaticRecord(files[name], cpio.Info{Name: name, Mode: cpio.S_IFREG | 0o755}))
	}
	w := cpio.NewDedupWriter(cpio.Newc.Writer(to))
	if err := cpio.WriteRecordsAndDirs(w, records); err != nil {
		return err
	}
	return cpio.WriteTrailer(w)
}
