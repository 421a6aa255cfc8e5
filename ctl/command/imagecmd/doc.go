// Package imagecmd implements ringoctl sign, and reads the images of Ringo that other commands send: with their driver
// packs, and with their signatures.
package imagecmd
