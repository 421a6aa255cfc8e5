// Command pathimage is the image in which the benchmark measures the cluster's data path: the
// nucleus with the node's NIC drivers, networks, initiators and cluster pools. Its bundle defines the networks,
// and its command line says what it does:
//
//	job=iscsi target=IQN loads=read-4k-1,write-1m [endless]
//	job=nvme-tcp target=NQN loads=...
//	job=nfs target=PATH loads=...
//	job=driver-vm loads=... [restart]
//	job=tcp loads=send-mib,receive-mib [nics=driver-vm]
//	job=mirror volume=encrypted loads=read-4k-1,write-1m
//	job=flushes
//	job=thin loads=4k-1,4k-32
//	job=pools target=IQN direct=LOADS redirected=LOADS ...   on two machines
package main
