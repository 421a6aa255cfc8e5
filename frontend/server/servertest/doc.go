// Package servertest gives tests a node that serves its API on this machine's own
// address: the fake machine of nodetest, with a pool, a network, two VMs, and users
// ann, who administers, oli, who operates, and vic, who views. With a Network, nodes and
// clients connect in memory, so that a test can run under testing/synctest.
//
// Imports allowed: frontend/adopt, api/bundle, api/client, api/keys, frontend/server, api/v1, boot/layout, cluster/agent/heartbeat,
// cluster/agent/link/linktest, cluster/core/state, cluster/member, cluster/witness, control, devices/ahci/ahcitest,
// devices/diskio/diskiotest, devices/vga/vgatest, hv, network/ether, network/nettest, node,
// node/install, node/network, node/nodetest, node/storage/hostdisk, node/vm, storage/block,
// storage/iscsi/memtarget, storage/iso9660, storage/medium/mediumtest, storage/ram.
//
// Sources: none beside those of frontend/server and nodetest.
package servertest
