// Command pathinit is the first process of the Linux that the benchmark compares the cluster's
// data path with. It takes the command line of pathimage, and address=A.B.C.D and mtu=BYTES.
// In the place of a migration two machines run job=tls-send and job=tls-receive.
// job=thin takes peer=dm-thin, peer=qcow2 or peer=qcow2-subclusters.
package main
