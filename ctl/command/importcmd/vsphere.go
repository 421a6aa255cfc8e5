package importcmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"time"

	"ringo/ctl/cli"
	"ringo/ctl/vmware"
	"ringo/ctl/vsphere"
	"ringo/storage/diskimage"
)

const PasswordVariable = "RINGO_VSPHERE_PASSWORD"

// vsphereOptions are the flags of vm import for a server.
type vsphereOptions struct {
	passwordFile, ca, thumbprint string
	shutdown                     bool
	shutdownTime                 time.Duration
}

// fromVSphere imports the VMs that the addresses name.
func (m *importer) fromVSphere(addresses []string) error {
	var server vsphere.Address
	var patterns []string
	for _, text := range addresses {
		a, err := vsphere.ParseAddress(text)
		if err != nil {
			return fmt.Errorf("%w: %w", cli.ErrUsage, err)
		}
		server.Host, server.User = cmp.Or(server.Host, a.Host), cmp.Or(server.User, a.User)
		if a.Host != server.Host || a.User != "" && a.User != server.User {
			return fmt.Errorf("%w: the addresses must name one server and one user", cli.ErrUsage)
		}
		patterns = append(patterns, a.Pattern)
	}
	session, err := m.logIn(server)
	if err != nil {
		return err
	}
	defer session.Close()
	var entries []vsphere.Entry
	var sources []vmwareSource
	for _, pattern := range patterns {
		found, err := session.Find(m.cmd.Context(), pattern)
		if err != nil {
			return err
		}
		for _, e := range found {
			if !slices.Contains(entries, e) {
				entries, sources = append(entries, e), append(sources, &vsphereSource{vsphereOptions: m.server, host: server.Host, session: session, entry: e})
			}
		}
	}
	if len(sources) > 1 && (m.choices.Name != "" || len(m.skip) > 0) {
		return fmt.Errorf("%w: NAME and --skip-disk are for one VM, and the addresses name %d; each VM needs a whole address", cli.ErrUsage, len(sources))
	}
	return m.importAll(sources)
}

func (m *importer) logIn(server vsphere.Address) (_ *vsphere.Session, err error) {
	config := vsphere.Config{Host: server.Host, User: server.User, Password: os.Getenv(PasswordVariable), Thumbprint: m.server.thumbprint}
	if config.User == "" && cli.Asks(m.cmd) {
		config.User, _ = cli.ReadLine(m.cmd, "User at "+server.Host)
	}
	if config.User == "" {
		return nil, fmt.Errorf("%w: name the user, as in vsphere://root@HOST/VM", cli.ErrUsage)
	}
	if m.server.ca != "" {
		ca, err := cli.ReadCertificates(m.cmd, "source-ca", m.server.ca)
		if err != nil {
			return nil, err
		}
		config.CA = []byte(ca)
	}
	if m.server.passwordFile != "" || config.Password == "" {
		if m.server.passwordFile == "" && !cli.IsTerminal(m.cmd.InOrStdin()) {
			return nil, fmt.Errorf("%w: give the password with --password-file, or in $%s", cli.ErrUsage, PasswordVariable)
		}
		if config.Password, err = cli.ReadSecret(m.cmd, cmp.Or(m.server.passwordFile, "-"), cli.OneLine("Password of "+config.User+" at "+server.Host)); err != nil {
			return nil, err
		}
	}
	return vsphere.Connect(m.cmd.Context(), config)
}

// vsphereSource is a VM on a server.
type vsphereSource struct {
	vsphereOptions
	host    string
	session *vsphere.Session
	entry   vsphere.Entry
	files   []*vsphere.File
}

func (s *vsphereSource) String() string { return path.Base(s.entry.Path) }

func (s *vsphereSource) read(ctx context.Context) (*vmware.VM, func(context.Context) error, error) {
	vm, err := s.session.Read(ctx, s.entry)
	switch {
	case err != nil:
		return nil, nil, err
	case !vm.Running:
	case vm.NoShutdown != "":
		vm.Refuse("the VM is running, and --shutdown leaves it on: %s", vm.NoShutdown)
	case !vm.HasTools:
		vm.Refuse("the VM is running, without the VMware Tools that --shutdown needs; shut its guest down")
	case !s.shutdown:
		vm.Refuse("the VM is running; shut its guest down, or give --shutdown")
	default:
		vm.Note("the VM is running, so its disks' files are checked only after the shutdown")
		return &vm.VM, s.shutDown, nil
	}
	return &vm.VM, nil, nil
}

func (s *vsphereSource) shutDown(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.shutdownTime)
	defer cancel()
	return s.session.ShutDown(ctx, s.entry)
}

func (s *vsphereSource) open(ctx context.Context, datastore, name string) (diskimage.File, string, error) {
	f, err := s.session.Open(ctx, s.entry, datastore, name)
	if err != nil {
		return diskimage.File{}, "", err
	}
	s.files = append(s.files, f)
	return diskimage.NewFile(f, uint64(f.Size)), fmt.Sprintln(s.host, s.entry.ID(), datastore, name, f.Size, f.Modified), nil
}

func (s *vsphereSource) close() {
	for _, f := range s.files {
		f.Close()
	}
	s.files = nil
}
