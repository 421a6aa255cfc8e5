// Package cephtest runs a Ceph cluster on loopback for tests: one monitor, three OSDs in memory, and
// an RBD image with three replicas, which tgt exports by iSCSI.
//
// Imports allowed: testkit/targettest, storage/iscsi/iscsitest.
package cephtest
