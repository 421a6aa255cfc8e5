package try

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/boot/driverpack"
	"ringo/ctl/try/emulator"
	"ringo/ctl/workstation"
	"ringo/internal/limits"
	"ringo/internal/shell"
)

const (
	// loginFile holds the first user's name and password, beside the generated keys.
	loginFile = "login"
	// bundleFile is the bundle that the emulated node boots with.
	bundleFile = "node.bundle"
	// templateSuffix is the suffix of the first disk's template, which lies beside the bundle.
	templateSuffix = ".img.gz"
	// fileReaderMemory is for the driver pack, one helper VM, and the readers of its disks.
	fileReaderMemory = 768 << 20
)

// Options say what to run, and where its files are.
type Options struct {
	Machine emulator.Machine
	Source  string // path of the bundle; "": the demonstration
	Drivers string // path of the driver pack; "": the installed one
	Files   bool   // the node gets the pack and the memory to read the files in backups
	Data    string // folder of the disks and keys; "": one in the user's data folder
	Keys    string // folder of the keys; "": one in Data

	In       io.Reader
	Out, Err io.Writer
}

// single is a single node in QEMU.
type single struct {
	Options
	bundle *bundle.Bundle
	pack   []byte // the driver pack, if the node needs it
}

// Node runs one node until the emulator ends. Its serial port is o.In and o.Out.
func Node(ctx context.Context, o Options) error {
	t := &single{Options: o}
	if err := t.prepare(); err != nil {
		return err
	}
	if err := t.Machine.Choose(ctx, "/", o.Out); err != nil {
		return err
	}
	if err := t.printAccess(o.Out); err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if err := t.offerCounter(ctx); err != nil {
		return err
	}
	return t.Machine.Run(ctx, o.In, o.Out, o.Err)
}

// offerCounter serves the counter of the demonstration's guest, which shows a live restart.
func (t *single) offerCounter(ctx context.Context) (err error) {
	m := &t.Machine
	if !t.isDemonstration() {
		return nil
	}
	if m.Ports, err = m.Ports.WithCounter(0); err != nil {
		return err
	}
	address, err := serveCounter(ctx, []string{t.bundle.Node.Name}, func(int) int { return m.Ports.Counter })
	if err == nil {
		fmt.Fprintf(t.Out, "A counter in the guest's memory, which goes on through \"node restart --live\": http://%v/\n", address)
	}
	return err
}

// prepare finds or creates everything that the machine boots with.
func (t *single) prepare() error {
	if err := t.find(); err != nil {
		return err
	}
	m := &t.Machine
	name := strings.TrimSuffix(filepath.Base(t.Source), filepath.Ext(t.Source))
	if t.Data == "" {
		dir, err := workstation.DataFolder(name)
		if err != nil {
			return err
		}
		t.Data = dir
		if m.Hardware == emulator.Server { // the stored settings name the disks
			t.Data += "-server"
		}
	}
	m.Disks = emulator.Disks{
		First: cmp.Or(m.Disks.First, filepath.Join(t.Data, "disk.img")),
		State: filepath.Join(t.Data, "state.img"), Pool: filepath.Join(t.Data, "pool.img"),
	}
	if err := m.Disks.Make(filepath.Join(filepath.Dir(t.Source), name+templateSuffix)); err != nil {
		return err
	}
	if t.isDemonstration() {
		if err := m.Disks.Seed(demoVM); err != nil {
			return err
		}
	}
	return t.installKeys()
}

// isDemonstration reports whether the bundle has the demonstration's VM. That
// VM needs a volume, which a bundle cannot contain.
func (t *single) isDemonstration() bool {
	return slices.ContainsFunc(t.bundle.VMs, func(v bundle.VM) bool {
		return v.Name == demoVM && len(v.Disks) > 0 && v.Disks[0].Volume == "main/"+demoVM
	})
}

// find locates QEMU, the image, the bundle, and ports.
func (t *single) find() (err error) {
	m := &t.Machine
	if m.Program, err = emulator.Find(m.Program); err != nil {
		return err
	}
	if m.Image == "" {
		if m.Image, err = Find("ringo"); err != nil {
			return fmt.Errorf("%w; say by --image where Ringo's image is", err)
		}
	}
	if t.Source == "" {
		if t.Source, err = Find("demo.bundle"); err != nil {
			return fmt.Errorf("%w; name a bundle", err)
		}
	}
	if t.bundle, err = workstation.ReadBundle(t.Source); err != nil {
		return err
	}
	m.Memory = emulator.MemoryFor(t.bundle)
	m.Options = strings.TrimSpace("live=on " + m.Options)
	if m.Hardware == emulator.Server {
		m.Memory += emulator.DriverVMMemory
	}
	if t.Files {
		m.Memory += fileReaderMemory
	}
	if m.Hardware == emulator.Server || t.Files {
		if err := t.readPack(); err != nil {
			return err
		}
	}
	if m.Network, err = emulator.NetworkFor(t.bundle); err != nil {
		return err
	}
	m.Ports, err = m.Ports.Free()
	return err
}

func (t *single) readPack() (err error) {
	if t.Drivers == "" {
		if t.Drivers, err = Find("ringo.drivers"); err != nil {
			return fmt.Errorf("%w; say by --drivers where the driver pack is", err)
		}
	}
	if t.pack, err = limits.ReadFile(t.Drivers, limits.ImageFile); err != nil {
		return err
	}
	if err := driverpack.Verify(t.pack); err != nil {
		return fmt.Errorf("%s: %w", t.Drivers, err)
	}
	return nil
}

// installKeys puts keys into the bundle, and lets ringoctl find the node with them.
func (t *single) installKeys() error {
	t.Keys = cmp.Or(t.Keys, filepath.Join(t.Data, "keys"))
	if err := ensureKeys(t.Keys); err != nil {
		return err
	}
	if err := t.writeBundle(); err != nil {
		return err
	}
	c, err := workstation.ReadContexts(t.Keys)
	if err != nil {
		return err
	}
	c.Current = t.bundle.Node.Name
	c.Nodes[c.Current] = fmt.Sprintf("127.0.0.1:%d", t.Machine.Ports.Page)
	return c.Save(t.Keys)
}

// ensureKeys creates the keys and the login file in dir, unless it has keys.
func ensureKeys(dir string) error {
	login, err := workstation.CreateKeys(dir, "admin")
	if err == nil {
		err = keys.WriteFile(filepath.Join(dir, loginFile), []byte(login), 0o600)
	}
	if errors.Is(err, keys.ErrThere) {
		return nil
	}
	return err
}

// writeBundle writes a copy of the bundle in which the node's keys replace any
// earlier keys. For a Server, it also renames the disks. It appends the driver
// pack, if the node needs that.
func (t *single) writeBundle() error {
	f, err := keys.Open(t.Keys)
	if err != nil {
		return err
	}
	own, err := workstation.NodeKeys(f, t.bundle.Node.Name)
	if err != nil {
		return err
	}
	files := slices.DeleteFunc(t.bundle.Files(), func(f bundle.File) bool { return f.Name == bundle.KeysName })
	files = append(files, own)
	for i, f := range files {
		if f.Name == bundle.ConfigName && t.Machine.Hardware == emulator.Server {
			files[i].Data = []byte(emulator.ServerNames.Replace(string(f.Data)))
		}
	}
	var archive bytes.Buffer
	if err := bundle.Write(&archive, files); err != nil {
		return err
	}
	t.Machine.Bundle = filepath.Join(t.Data, bundleFile)
	return workstation.WriteFile(t.Machine.Bundle, append(archive.Bytes(), t.pack...), 0o600)
}

// Find finds a file that is installed with ringoctl.
func Find(name string) (string, error) {
	var places []string
	if self, err := os.Executable(); err == nil {
		if real, err := filepath.EvalSymlinks(self); err == nil {
			self = real
		}
		places = append(places, filepath.Dir(self), filepath.Join(filepath.Dir(self), "..", "share", "ringo"))
	}
	places = append(places, "/usr/share/ringo")
	for _, dir := range places {
		path := filepath.Join(dir, name)
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
			return path, nil
		}
	}
	return "", fmt.Errorf("found no %s in %s", name, strings.Join(places, ", "))
}

// printAccess prints the addresses and the login.
func (t *single) printAccess(out io.Writer) error {
	p := t.Machine.Ports
	fmt.Fprintf(out, "To end the emulator: Ctrl-A, then x. From the guest to Ringo's console: Ctrl-%c.\n", t.bundle.Node.Console.Escape^0x40)
	if slices.ContainsFunc(t.bundle.VMs, func(v bundle.VM) bool { return len(v.NICs) > 0 }) {
		fmt.Fprintf(out, "The guest's web server, once it is up: http://127.0.0.1:%d/\n", p.Web)
	}
	if !t.Machine.Network.Node.IsValid() {
		fmt.Fprintln(out, "Ringo has no web page here: no network of the bundle has an uplink and an IPv4 address for the node.")
		return nil
	}
	login, err := os.ReadFile(filepath.Join(t.Keys, loginFile))
	if errors.Is(err, fs.ErrNotExist) {
		login, err = []byte("log in as a user of the keys in "+t.Keys+"\n"), nil
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "Ringo's web page: https://127.0.0.1:%d/ (the browser does not know the certificate yet)\n", p.Page)
	for line := range strings.Lines(string(login)) {
		fmt.Fprint(out, "  ", line)
	}
	fmt.Fprintf(out, "The same from another terminal: %s --config %s vm list\n", shell.Quote(os.Args[0]), shell.Quote(t.Keys))
	return nil
}
