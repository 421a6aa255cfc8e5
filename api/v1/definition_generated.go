// Code generated from the rows of api/bundle by "go test ./api/schematest -update". DO NOT EDIT.

package v1

// Definition is a VM's configuration, with the keys of ringo.yaml. Sizes are bytes, and start-delay is
// seconds.
type Definition struct {
	Name             string          `json:"name" maxLength:"63" doc:"Unique in the bundle"`
	Tags             []string        `json:"tags,omitempty" doc:"For searches, and for roles that are limited to some VMs"`
	Notes            string          `json:"notes,omitempty" doc:"free text"`
	Folder           string          `json:"folder,omitempty" doc:"Where the page files the VM: up to 8 names with slashes between them, such as Shop/Databases. It gives no rights"`
	Template         bool            `json:"template,omitempty" doc:"The VM is a template: it does not start, and new VMs are cloned from it. Default: false"`
	Machine          string          `json:"machine,omitempty" doc:"version of the virtual machine that the guest sees"`
	UUID             string          `json:"uuid,omitempty" doc:"the SMBIOS UUID. Default: a random one from machine ringo-3 on, else one derived from the name"`
	SMBIOSSerial     string          `json:"smbios-serial,omitempty" doc:"The SMBIOS serial number, in up to 64 characters. Some licences are bound to it. Default: the VM's name"`
	OS               string          `json:"os,omitempty" enum:"linux,windows" doc:"windows makes UEFI, NVMe, e1000e, a local clock and Hyper-V's interface the defaults"`
	Memory           uint64          `json:"memory" doc:"RAM in bytes, a multiple of 2 MiB"`
	MemoryMin        uint64          `json:"memory-min,omitempty" doc:"bytes that the node never reclaims. Default: memory"`
	MemoryMax        uint64          `json:"memory-max,omitempty" doc:"limit of hot-add in bytes. Default: memory"`
	MemoryHotAdd     string          `json:"memory-hot-add,omitempty" enum:"auto,manual" doc:"manual: the node adds no memory by itself. Default: auto"`
	MemoryBuffer     *int            `json:"memory-buffer,omitempty" doc:"for a dynamic VM: headroom above its demand, in percent. Default: 20"`
	MemoryWeight     int             `json:"memory-weight,omitempty" doc:"for a dynamic VM: its share when RAM is short. Default: 100"`
	MemoryGroup      string          `json:"memory-group,omitempty" doc:"for a dynamic VM: the group within which compressed pages are deduplicated"`
	VCPUs            int             `json:"vcpus,omitempty" minimum:"1" doc:"number of vCPUs"`
	VCPUsMax         int             `json:"vcpus-max,omitempty" doc:"limit of vCPU hot-add"`
	CoresPerSocket   int             `json:"cores-per-socket,omitempty" doc:"cores in each socket, a divisor of vcpus or of vcpus-max. Default: all vCPUs are in one socket"`
	CPUWeight        int             `json:"cpu-weight,omitempty" doc:"the VM's share when CPUs are short"`
	CPUCap           int             `json:"cpu-cap,omitempty" doc:"CPU limit, in percent of one CPU; 0: no limit"`
	CPUReservation   int             `json:"cpu-reservation,omitempty" doc:"guaranteed CPU time, in percent of one CPU; 0: none"`
	CPUPins          string          `json:"cpu-pins,omitempty" doc:"the node's CPU for each vCPU in turn, such as 2,4-7; a shorter list is repeated. Default: any"`
	Firmware         string          `json:"firmware,omitempty" enum:"uefi,bios" doc:"Default: none, and the node loads the kernel directly"`
	SecureBoot       bool            `json:"secure-boot,omitempty" doc:"UEFI starts only what Microsoft's keys have signed. A change resets the UEFI variables, and so the boot entries. Default: false"`
	TPM              *bool           `json:"tpm,omitempty" doc:"a TPM 2.0. Default: true when a VM for Windows with UEFI is created, else false"`
	BootOrder        []string        `json:"boot-order,omitempty" doc:"devices such as cdrom0, or all of a kind as disk, cdrom or nic. Default: the disks, then the CD drives"`
	Kernel           string          `json:"kernel,omitempty" doc:"a file of the bundle, or volume:POOL/NAME. Default: the kernel that is installed on the first disk"`
	Initrd           string          `json:"initrd,omitempty" doc:"a file of the bundle, or volume:POOL/NAME"`
	Cmdline          string          `json:"cmdline,omitempty" doc:"the kernel's command line; without a kernel it is appended to that of the disk"`
	Modules          []DefinedModule `json:"modules,omitempty" doc:"modules of a PVH or Multiboot kernel, loaded after the initrd"`
	BootProtocol     string          `json:"boot-protocol,omitempty" enum:"auto,linux,pvh,multiboot" doc:"How the kernel is entered; auto: by what its file is. Default: auto"`
	Autostart        bool            `json:"autostart" required:"false" doc:"start with the node. Default: true"`
	StartOrder       int             `json:"start-order" required:"false" doc:"VMs with a lower value start first. Default: 100"`
	StartDelay       float64         `json:"start-delay,omitempty" doc:"seconds to wait before it starts"`
	ShutdownTimeout  string          `json:"shutdown-timeout,omitempty" doc:"how long the guest has to shut down, such as 10m. Default: 1m"`
	Keyboard         string          `json:"keyboard,omitempty" enum:"da,de,de-ch,en-gb,en-us,es,fi,fr,it,no,pt,sv" doc:"the guest's keyboard layout, for Paste on the page. Default: en-us"`
	DeleteProtection bool            `json:"delete-protection,omitempty" doc:"neither the VM nor its disks can be deleted or replaced"`
	OnCrash          string          `json:"on-crash,omitempty" enum:"stop,restart,keep" doc:"After a triple fault, a shutdown or a fault of Ringo that the VM caused; keep leaves it for inspection. Default: stop"`
	Watchdog         string          `json:"watchdog,omitempty" enum:"reset,poweroff,nmi,log" doc:"adds a watchdog, with its action. Default: none"`
	OnPoweroff       string          `json:"on-poweroff,omitempty" enum:"stop,restart" doc:"After the guest has powered itself off. Default: stop"`
	Console          DefinedConsole  `json:"console" required:"false"`
	SecondSerialPort bool            `json:"second-serial-port,omitempty" doc:"Adds COM2, which is ttyS1 in Linux, with a console of its own. Default: false"`
	Clock            string          `json:"clock,omitempty" enum:"utc,local" doc:"The RTC shows UTC at each start, or keeps the time that the guest has set, as Windows expects. Default: utc"`
	ClockOffset      string          `json:"clock-offset,omitempty" doc:"offset of a local clock from UTC until the guest sets it, such as 2h or -5h"`
	ClockPause       string          `json:"clock-pause,omitempty" enum:"catch-up,stand-still" doc:"how the guest's clocks behave during a pause"`
	Disks            []DefinedDisk   `json:"disks" required:"false"`
	CDROMs           []DefinedCDROM  `json:"cdroms,omitempty"`
	CDROMBus         string          `json:"cdrom-bus,omitempty" enum:"sata,virtio-scsi" doc:"The controller of the CD drives. With virtio-scsi they get one of their own. Default: sata"`
	Unattend         string          `json:"unattend,omitempty" doc:"an answer file for Windows Setup and sysprep, which the guest gets in one more CD drive"`
	NICs             []DefinedNIC    `json:"nics" required:"false"`
	PCI              []DefinedPCI    `json:"pci,omitempty" doc:"PCI devices of the node that the guest drives itself"`
	USB              []DefinedUSB    `json:"usb,omitempty" doc:"USB devices of the node that the guest gets while they are plugged in"`
	CloudInit        *CloudInit      `json:"cloud-init,omitempty" doc:"cloud-init data, which the guest gets as an additional disk. Default: none"`
	CloudInitSlot    int             `json:"cloud-init-slot,omitempty" doc:"PCI slot of the cloud-init disk. Default: the one after the disks"`
	Agent            bool            `json:"agent,omitempty" doc:"The guest has a port for qemu-guest-agent; needs ringo-2 or later. Default: false"`
	Vsock            bool            `json:"vsock,omitempty" doc:"enable AF_VSOCK sockets to the node"`
	SnapshotEvery    string          `json:"snapshot-every,omitempty" doc:"interval of scheduled disk snapshots while the VM is on, such as 1h"`
	SnapshotKeep     int             `json:"snapshot-keep,omitempty" doc:"number of scheduled snapshots to keep"`
	CPUID            DefinedCPUID    `json:"cpuid" required:"false"`
	HyperV           *bool           `json:"hyper-v,omitempty" doc:"offer Hyper-V's interface. Default: true for Windows"`
	IgnoreMSRs       *bool           `json:"ignore-msrs,omitempty" doc:"an MSR that does not exist reads as 0 and drops writes. Needs machine ringo-4, where it is the default for Windows"`
	Nested           bool            `json:"nested,omitempty" doc:"nested virtualization: the guest can run a hypervisor. Needs machine ringo-4"`
	FaultTolerant    bool            `json:"fault-tolerant,omitempty" doc:"for an HA VM: a secondary on another node continues it without a restart when its node is lost"`
	SecondarySite    string          `json:"secondary-site,omitempty" doc:"the site of the secondary; while the VM itself runs there, another site. Default: the VM's site"`
	DebugExit        bool            `json:"debug-exit,omitempty" doc:"Adds a port by which test guests exit with a code. Default: false"`
}

// DefinedModule is a file that the kernel gets beside itself.
type DefinedModule struct {
	File    string `json:"file" doc:"a file of the bundle, or volume:POOL/NAME"`
	Cmdline string `json:"cmdline,omitempty" doc:"The module's command line, up to 2047 bytes"`
}

// CloudInit is the data for a guest's cloud-init. The three documents reach the guest unchanged.
// A document that is omitted is generated from the other fields.
type CloudInit struct {
	UserData          string   `json:"user-data,omitempty" doc:"a cloud-config or a script"`
	UserDataFile      string   `json:"user-data-file,omitempty" doc:"the same, from a file of the bundle"`
	MetaData          string   `json:"meta-data,omitempty" doc:"The guest's identity. Default: made of hostname and ssh-keys, with an instance-id"`
	MetaDataFile      string   `json:"meta-data-file,omitempty" doc:"the same, from a file of the bundle"`
	NetworkConfig     string   `json:"network-config,omitempty" doc:"The guest's network, in version 1 or 2 of cloud-init's format. Default: made of address, gateway and dns, if there are any"`
	NetworkConfigFile string   `json:"network-config-file,omitempty" doc:"the same, from a file of the bundle"`
	InstanceName      string   `json:"instance-name,omitempty" doc:"replaces the VM's name in the instance ID and the default host name; set by a rename"`
	Hostname          string   `json:"hostname,omitempty" doc:"Name of the guest. Default: the VM's name"`
	User              string   `json:"user,omitempty" doc:"the account that gets the keys and the password. Default: the image's user"`
	SSHKeys           []string `json:"ssh-keys,omitempty" doc:"public keys that may log in as that user"`
	Password          string   `json:"password,omitempty" doc:"password hash, as openssl passwd -6 prints it"`
	Address           []string `json:"address,omitempty" doc:"addresses of the first NIC, such as 192.168.1.7/24. Default: DHCP"`
	Gateway           []string `json:"gateway,omitempty" doc:"at most one for IPv4 and one for IPv6"`
	DNS               []string `json:"dns,omitempty" doc:"addresses of name servers"`
	Search            []string `json:"search,omitempty" doc:"Up to 6 DNS search domains. Default: none, or by DHCP"`
	NICAddresses      []string `json:"nic-addresses,omitempty" doc:"Addresses of the other NICs by their numbers, such as 1=10.0.0.7/24 or 2=dhcp. Default: they are not configured"`
}

// DefinedConsole is the console of a definition.
type DefinedConsole struct {
	Scrollback uint64 `json:"scrollback,omitempty" doc:"bytes of output that are kept"`
	Device     string `json:"device,omitempty" enum:"serial,virtio" doc:"virtio adds hvc0 beside ttyS0. Both are shown; input goes to the one that has printed last. Default: serial"`
}

// DefinedCPUID has a definition's changes to the CPU that the guest sees.
type DefinedCPUID struct {
	Baseline string   `json:"baseline,omitempty" enum:"host,x86-64-v2,x86-64-v3" doc:"the CPU that the guest sees on every node; host: that of its first node. Default: host, or for an HA VM the cluster's baseline"`
	Hide     []string `json:"hide,omitempty" doc:"Processor features that the guest does not see; kvm hides KVM's paravirtual interface"`
}

// DefinedDisk is a disk in a VM's definition. One of Image, Device, Volume, SAN, RAM and Backup names
// its backend.
type DefinedDisk struct {
	Image       string `json:"image,omitempty" doc:"a file of the bundle; what the guest writes is kept in RAM"`
	Device      string `json:"device,omitempty" doc:"A disk or partition of the host"`
	Volume      string `json:"volume,omitempty" doc:"POOL/NAME"`
	SAN         string `json:"san,omitempty" doc:"a LUN, as SAN/NUMBER"`
	RAM         uint64 `json:"ram,omitempty" doc:"bytes of an empty RAM disk"`
	Backup      string `json:"backup,omitempty" doc:"a read-only disk of a backup, as TARGET/VM/TIME/NUMBER"`
	Size        uint64 `json:"size,omitempty" doc:"with backup: bytes of the disk"`
	Sector      int    `json:"sector,omitempty" doc:"with backup: bytes of a sector"`
	Slot        int    `json:"slot,omitempty" doc:"PCI slot, 1 to 16; SCSI disks with the same share a controller. Default: by its position in the list"`
	Bus         string `json:"bus,omitempty" enum:"virtio,sata,nvme,virtio-scsi,pvscsi" doc:"The controller that the guest sees; virtio is the fastest. Default: virtio"`
	SCSIID      string `json:"scsi-id,omitempty" doc:"on a SCSI bus: TARGET or TARGET:LUN. Default: the lowest free target"`
	Vendor      string `json:"vendor,omitempty" doc:"On a SCSI bus: the vendor that the guest sees, in up to 8 characters. Default: Ringo"`
	Product     string `json:"product,omitempty" doc:"On a SCSI bus: the product that the guest sees, in up to 16 characters. Default: Virtual disk"`
	WWN         string `json:"wwn,omitempty" doc:"On a SCSI bus: the world wide name, in 16 or 32 hexadecimal digits. Default: none"`
	Format      string `json:"format,omitempty" enum:"auto,raw,qcow2" doc:"auto detects the format of the bundle's images, and takes all else as raw, because a guest can write any header. Default: auto"`
	ReadOnly    bool   `json:"read-only,omitempty" doc:"The guest cannot write. Default: false"`
	MultiWriter bool   `json:"multi-writer,omitempty" doc:"do not reserve the LUN, so that several VMs can write to it"`
	Snapshot    *bool  `json:"snapshot,omitempty" doc:"false leaves the disk out of snapshots. Default: true"`
	Serial      string `json:"serial,omitempty" doc:"The serial number that the guest sees, as in /dev/disk/by-id: up to 20 characters, or 36 on a SCSI bus"`
	OnError     string `json:"on-error,omitempty" enum:"report,hold" doc:"Default: a request that lacks space is held, and other errors are reported"`
	IOPS        int    `json:"iops,omitempty" doc:"requests a second; 0: no limit"`
	Rate        uint64 `json:"rate,omitempty" doc:"bytes a second, read and written together; 0: no limit"`
	Burst       string `json:"burst,omitempty" doc:"how much unused iops and rate an idle disk may save up, as a time such as 30s. Default: 100ms"`
}

// DefinedCDROM is a CD drive of a definition. At most one field says which medium it holds.
type DefinedCDROM struct {
	Image  string `json:"image,omitempty" doc:"a file of the bundle"`
	Device string `json:"device,omitempty" doc:"A disk or partition of the host"`
	Volume string `json:"volume,omitempty" doc:"POOL/NAME"`
	SAN    string `json:"san,omitempty" doc:"a LUN, as SAN/NUMBER"`
	Share  string `json:"share,omitempty" doc:"an ISO on a share, as SHARE/PATH"`
}

// DefinedNIC is a NIC of a definition.
type DefinedNIC struct {
	Network        string   `json:"network" doc:"One of networks"`
	Slot           int      `json:"slot,omitempty" doc:"PCI slot, 17 to 24. Default: by its position in the list"`
	Model          string   `json:"model,omitempty" enum:"virtio,e1000e,vmxnet3" doc:"The device that the guest sees; virtio is the fastest. Default: virtio"`
	Name           string   `json:"name,omitempty" doc:"The name that systemd gives it in the guest, such as ens192, eno1 or enp6s18; needs ringo-3. Default: ens and its slot"`
	MAC            string   `json:"mac,omitempty" doc:"Default: derived from the VM's name"`
	VLAN           int      `json:"vlan,omitempty" doc:"VLAN that the NIC is in; the guest sees no tags"`
	Trunk          string   `json:"trunk,omitempty" doc:"the VLANs that the guest uses with tags, such as 10,20-29; vlan is the native one"`
	ExtraMACs      []string `json:"extra-macs,omitempty" doc:"MAC addresses that the guest may use besides mac, or the one entry any"`
	Promiscuous    bool     `json:"promiscuous,omitempty" doc:"it gets copies of other NICs' frames in its VLANs"`
	NetworkControl bool     `json:"network-control,omitempty" doc:"its frames may leave the node with the priority of network control"`
	Disconnected   bool     `json:"disconnected,omitempty" doc:"Its link is down. Default: false"`
	Addresses      []string `json:"addresses,omitempty" doc:"the only IP addresses or ranges that the guest may use"`
	Isolated       bool     `json:"isolated,omitempty" doc:"The guest reaches uplinks and NICs that are not isolated, but no other isolated one. Default: false"`
	Rate           uint64   `json:"rate,omitempty" doc:"bytes a second each way; 0: no limit"`
	Firewall       []string `json:"firewall,omitempty" doc:"its firewall groups, besides those that have a tag of the VM"`
	Connections    int      `json:"connections,omitempty" doc:"how many its firewall tracks. Default: 16384"`
}

// DefinedPCI is an assigned PCI device of a definition.
type DefinedPCI struct {
	Device  string `json:"device" doc:"a name of node.pci"`
	Reset   string `json:"reset,omitempty" enum:"auto,none" doc:"none: it keeps what its last owner has left in it"`
	Trusted bool   `json:"trusted,omitempty" doc:"The guest may write the vendor's registers in configuration space, which can hang the node. Default: false"`
}

// DefinedUSB selects a USB device of the node for a VM.
type DefinedUSB struct {
	ID   string `json:"id,omitempty" doc:"vendor and product, such as 0403:6001. Default: any device at the port"`
	Port string `json:"port,omitempty" doc:"such as 0000:00:14.0/3.1. Default: any port"`
}
