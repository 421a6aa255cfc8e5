package vspheretest

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/vmware/govmomi/object"
	"github.com/vmware/govmomi/simulator"
	"github.com/vmware/govmomi/vim25/soap"
	"github.com/vmware/govmomi/vim25/types"

	"ringo/api/v1"
)

// The login that the server accepts.
const (
	User     = "ann@vsphere.local"
	Password = "s3cret/pass"
)

// Server is govmomi's simulator behind a proxy that records requests, and can break downloads.
type Server struct {
	t        *testing.T
	Registry *simulator.Registry
	Front    *httptest.Server
	Served   atomic.Int64 // bytes of files

	mu       sync.Mutex
	live     *Live
	onCall   func(method string) bool
	calls    map[string]bool                                                  // SOAP methods, and HTTP methods for files
	download func(w http.ResponseWriter, r *http.Request) http.ResponseWriter // may replace the writer, or answer and return nil
}

var soapMethod = regexp.MustCompile(`<(?:\w+:)?Body[^>]*><(\w+)`)

// Small returns the model of a vCenter Server with one host, whose datacenter lies in a folder.
func Small(vms int) *simulator.Model {
	model := simulator.VPX()
	model.Cluster, model.Machine, model.Folder = 0, vms, 1
	return model
}

// New starts a server.
func New(t *testing.T, model *simulator.Model) *Server {
	t.Cleanup(model.Remove)
	require.NoError(t, model.Create())
	model.Service.Listen = &url.URL{User: url.UserPassword(User, Password)}
	back := model.Service.NewServer()
	t.Cleanup(back.Close)
	v := &Server{t: t, Registry: model.Map(), calls: map[string]bool{}}
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: back.URL.Scheme, Host: back.URL.Host})
	v.Front = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(io.LimitReader(r.Body, 1<<20))
		r.Body = io.NopCloser(bytes.NewReader(body))
		method := r.Method
		if m := soapMethod.FindSubmatch(body); m != nil {
			method = string(m[1])
		}
		v.mu.Lock()
		v.calls[method] = true
		download, live, onCall := v.download, v.live, v.onCall
		v.mu.Unlock()
		if onCall != nil && !onCall(method) {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		if r.Method == http.MethodGet {
			w = countingWriter{w, &v.Served}
		}
		if live != nil && live.serve(w, r, body, proxy) {
			return
		}
		if strings.HasPrefix(r.URL.Path, "/folder/") {
			if _, err := r.Cookie(soap.SessionCookieName); err != nil || r.URL.Query().Get("dcPath") == "" {
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			if download != nil && r.Method == http.MethodGet {
				if w = download(w, r); w == nil {
					return
				}
			}
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(v.Front.Close)
	return v
}

// OnDownload sets a function that sees each download.
func (v *Server) OnDownload(f func(http.ResponseWriter, *http.Request) http.ResponseWriter) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.download = f
}

// OnCall sets a function that is called before each request, with its SOAP method, or its HTTP method for a file.
// If the function returns false, the server fails the request.
func (v *Server) OnCall(f func(method string) bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.onCall = f
}

// Called returns the methods that were called.
func (v *Server) Called() []string {
	v.mu.Lock()
	defer v.mu.Unlock()
	return slices.Sorted(maps.Keys(v.calls))
}

// Login returns an address and credentials that the server accepts.
func (v *Server) Login() v1.VSphere {
	return v1.VSphere{Host: v.Front.Listener.Addr().String(), User: User, Password: Password, Thumbprint: soap.ThumbprintSHA256(v.Front.Certificate())}
}

func (v *Server) context() *simulator.Context {
	return &simulator.Context{Context: context.Background(), Map: v.Registry}
}

// fileOf returns where a file of a disk's datastore is on this PC.
func (v *Server) fileOf(b *types.VirtualDiskFlatVer2BackingInfo, name string) string {
	var p object.DatastorePath
	require.True(v.t, p.FromString(name))
	return filepath.Join(v.Registry.Get(*b.Datastore).(*simulator.Datastore).Summary.Url, p.Path)
}

// countingWriter adds to Server.Served.
type countingWriter struct {
	http.ResponseWriter
	n *atomic.Int64
}

func (w countingWriter) Write(p []byte) (int, error) {
	w.n.Add(int64(len(p)))
	return w.ResponseWriter.Write(p)
}

func (w countingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// VM returns a VM of the simulator, which is off and has a disk with this content.
func (v *Server) VM(name string, content []byte) *simulator.VirtualMachine {
	for _, e := range v.Registry.All("VirtualMachine") {
		if vm := e.(*simulator.VirtualMachine); vm.Name == name {
			vm.Runtime.PowerState, vm.Config.Hardware.MemoryMB = types.VirtualMachinePowerStatePoweredOff, 16
			v.Fill(DeviceOf[*types.VirtualDisk](vm), content)
			return vm
		}
	}
	require.FailNow(v.t, "no VM "+name)
	return nil
}

// Unregister makes the server forget a VM, as a host does when the VM moves to another host.
func (v *Server) Unregister(vm *simulator.VirtualMachine) { v.Registry.Remove(v.context(), vm.Self) }

// DeviceOf returns a VM's first device of a type.
func DeviceOf[T any](vm *simulator.VirtualMachine) (device T) {
	for _, d := range vm.Config.Hardware.Device {
		if device, ok := d.(T); ok {
			return device
		}
	}
	return device
}

// BackingOf returns the backing of a flat disk.
func BackingOf(d *types.VirtualDisk) *types.VirtualDiskFlatVer2BackingInfo {
	return d.Backing.(*types.VirtualDiskFlatVer2BackingInfo)
}

// Fill writes a disk's files as ESXi has them.
func (v *Server) Fill(d *types.VirtualDisk, content []byte) {
	file := v.fileOf(BackingOf(d), BackingOf(d).FileName)
	flat := strings.TrimSuffix(file, ".vmdk") + "-flat.vmdk"
	text := fmt.Sprintf("# Disk DescriptorFile\nversion=1\nCID=%08x\nparentCID=ffffffff\ncreateType=\"vmfs\"\nRW %d VMFS %q\n", rand.Uint32(), len(content)/512, filepath.Base(flat))
	require.NoError(v.t, os.WriteFile(file, []byte(text), 0o600))
	require.NoError(v.t, os.WriteFile(flat, content, 0o600))
	d.CapacityInBytes, d.CapacityInKB = int64(len(content)), int64(len(content))>>10
}

// AddDisk gives a VM another disk on the controller of its first.
func (v *Server) AddDisk(vm *simulator.VirtualMachine, unit int32, content []byte) *types.VirtualDisk {
	d := *DeviceOf[*types.VirtualDisk](vm)
	backing := *BackingOf(&d)
	backing.FileName = strings.Replace(backing.FileName, ".vmdk", fmt.Sprintf(" #%d.vmdk", unit), 1)
	d.Key, d.UnitNumber, d.Backing = 5000+unit, &unit, &backing
	vm.Config.Hardware.Device = append(vm.Config.Hardware.Device, &d)
	v.Fill(&d, content)
	return &d
}
