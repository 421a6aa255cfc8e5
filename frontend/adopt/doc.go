// Package adopt is how a machine without a bundle gets the keys of an installation.
//
// The machine shows a random code of 80 bits on its console, and serves HTTPS with a certificate that
// it has just made. The administrator's PC and the machine each prove that they know the code, by an
// HMAC of that certificate's public key. A proof is worthless for any other key, so nobody between
// them can pass it on. Only after the machine's proof does the PC send the keys.
//
// An installed node whose TPM cannot unseal its boot disk's key shows such a code too. It sends the copy of that key
// which only the key folder can decrypt, and gets the key back.
package adopt
