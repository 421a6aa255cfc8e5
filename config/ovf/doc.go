// Package ovf reads an appliance in the Open Virtualization Format: an OVA archive, or a descriptor
// with its files beside it. It gives the virtual hardware in Ringo's terms and the files of the
// disks, and checks the manifest. It fetches nothing: a reference to a URL is refused.
//
// Sources: DMTF, DSP0243 (OVF 1.1 and 2.1); the CIM classes ResourceAllocationSettingData and
// OperatingSystem; the OVF writers of oVirt's engine and of XenCenter, for their extensions.
package ovf
