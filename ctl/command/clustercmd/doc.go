// Package clustercmd has ringoctl cluster and witness.
package clustercmd
