package witness

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	"ringo/api/keys"
	"ringo/cluster/agent"
	"ringo/cluster/agent/heartbeat"
	"ringo/cluster/agent/journal"
	"ringo/cluster/agent/link"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/cluster/keyupdate"
	"ringo/storage/block"
	"ringo/storage/file"
)

// Config says which cluster a witness is in, and where.
type Config struct {
	Keys   *keys.Node // from ReadKeys
	Folder string     // for its log, its keys and its bootstrap config
	Port   int        // of members
	Listen net.Listener
	// Packets is the heartbeat socket, at the same address; nil: links to the witness are not
	// measured.
	Packets heartbeat.Socket
	Dial    func(ctx context.Context, address string) (net.Conn, error) // nil: this PC's network
	Log     func(format string, args ...any)
}

// Bootstrap is the configuration from which a witness finds its cluster.
type Bootstrap struct {
	Format  int                 `json:"format"`
	Cluster uint64              `json:"cluster,string"`
	Name    string              `json:"name"`
	Members map[string][]string `json:"members"`
	Site    string              `json:"site,omitempty"` // where the witness stands
}

const (
	format        = 1
	bootstrapFile = "cluster.json"
	logFile       = "cluster.log"
	logSize       = 32 << 20
)

// Read loads the bootstrap config; nil if the witness never was in a cluster.
func Read(folder string) (*Bootstrap, error) {
	text, err := os.ReadFile(filepath.Join(folder, bootstrapFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	k := &Bootstrap{}
	if err == nil {
		err = json.Unmarshal(text, k)
	}
	if err == nil && k.Format != format {
		err = fmt.Errorf("found format %d, and this version knows %d; take a later one", k.Format, format)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", filepath.Join(folder, bootstrapFile), err)
	}
	return k, nil
}

// Save stores the bootstrap config.
func (k *Bootstrap) Save(folder string) error {
	k.Format = format
	text, err := json.MarshalIndent(k, "", "  ")
	if err != nil {
		return err
	}
	name := filepath.Join(folder, bootstrapFile)
	f, err := os.OpenFile(name+".new", os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(append(text, '\n'))
	if err := cmp.Or(err, f.Sync(), f.Close()); err != nil { // a power cut leaves the old file or the new one
		return err
	}
	return os.Rename(f.Name(), name)
}

// Run votes until ctx ends.
func Run(ctx context.Context, c Config, k *Bootstrap) error {
	disk, err := openLog(filepath.Join(c.Folder, logFile))
	if err != nil {
		return err
	}
	defer disk.Close()
	j, err := journal.Open(disk)
	if errors.Is(err, journal.ErrNone) || errors.Is(err, journal.ErrDamaged) {
		if errors.Is(err, journal.ErrDamaged) {
			c.Log("%v; the witness joins again", err)
		}
		j, err = journal.Create(disk)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", filepath.Join(c.Folder, logFile), err)
	}
	if c.Dial == nil {
		c.Dial = dialFrom(c.Listen.Addr())
	}
	book := link.NewAddressBook(strconv.Itoa(c.Port), k.Members)
	own, err := keyupdate.LinkKeys(c.Keys)
	if err != nil {
		return err
	}
	var a *agent.Agent
	holder := &keyHolder{folder: c.Folder, keys: c.Keys, log: c.Log}
	to := link.Config{
		Keys: own, Cluster: k.Cluster, Addresses: book.Addresses, SawAddress: book.SawAddress, Log: c.Log,
		Dial: func(ctx context.Context, address string) (net.Conn, error) {
			return c.Dial(ctx, book.Dialable(address))
		},
		Receive:   func(m *core.Message) { a.Receive(m) },
		KeyUpdate: func(_ string, conn net.Conn) { keyupdate.Serve(conn, holder.answer) },
	}
	if c.Packets != nil {
		beats := heartbeat.Start(heartbeat.Config{Socket: c.Packets}) // it only replies
		defer beats.Close()
		to.Connected, to.Revoked = beats.Connected, beats.Revoke
	}
	links := link.New(to)
	defer links.Close()
	holder.links = links
	a = agent.New(agent.Config{
		Core:    core.Options{Name: c.Keys.Name, Peers: slices.Sorted(maps.Keys(k.Members))},
		Journal: j, Host: host{}, Site: k.Site, Send: links.Send, Notice: func(n core.Notice) { c.Log("%v", n) },
		Enlarge: func(size uint64) (block.Disk, error) { return disk.Resized(size) },
	})
	a.Start()
	defer a.Close()
	go func() { _ = links.Serve(c.Listen) }() // it ends with links
	return trackMembers(ctx, c, k, a, book)
}

// openLog opens the journal's file, which keeps the size to which it has grown.
func openLog(name string) (*file.Disk, error) {
	size := uint64(logSize)
	if info, err := os.Stat(name); err == nil {
		size = max(size, uint64(info.Size()))
	}
	return file.Open(name, size)
}

// dialFrom connects from the address at which the witness listens. Members take a connection's source for
// an address of the witness, and would report the link to any other address of this PC as lost.
func dialFrom(listening net.Addr) func(context.Context, string) (net.Conn, error) {
	var d net.Dialer
	if at, ok := listening.(*net.TCPAddr); ok && !at.IP.IsUnspecified() {
		d.LocalAddr = &net.TCPAddr{IP: at.IP, Zone: at.Zone}
	}
	return func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := d.DialContext(ctx, "tcp", address)
		if err != nil && d.LocalAddr != nil && ctx.Err() == nil && !errors.Is(err, syscall.ECONNREFUSED) {
			// That address has no route to the member, or is of the other IP version.
			return new(net.Dialer).DialContext(ctx, "tcp", address)
		}
		return conn, err
	}
}

// trackMembers saves the members' addresses for the next start.
func trackMembers(ctx context.Context, c Config, k *Bootstrap, a *agent.Agent, book *link.AddressBook) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for in := false; ; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
		now, err := agent.Read(a, agent.View.Addresses)
		if agent.IgnoreNoState(err) != nil {
			return err
		}
		_, member := now[c.Keys.Name]
		if member && !in {
			c.Log("votes in the cluster %s", k.Name)
		}
		in = in || member
		if member && book.Update(now) {
			k.Members = now
			if err := k.Save(c.Folder); err != nil {
				c.Log("where the members are cannot be kept: %v", err)
			}
		}
	}
}

// host is an agent.Host that does nothing: the cluster gives a witness no VMs.
type host struct{}

func (host) Fence(*state.VM) error      { return nil }
func (host) Run(*state.VM)              {}
func (host) Halt(string)                {}
func (host) RunUntil(string, time.Time) {}
