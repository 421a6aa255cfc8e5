// Package localfile opens and checks the disk images and other files on this PC that ringoctl sends to a node.
package localfile
