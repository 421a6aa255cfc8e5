// Package volume has the operations on pools and volumes: create, resize, clone, delete, restore,
// import and upload. Each gives the volume a new version and publishes a change event.
//
// A volume's full name is POOL/NAME.
package volume
