// Package clustercmd implements ringoctl cluster and witness.
package clustercmd
