package tpm

// Algorithms, and attributes of objects.
const (
	algAES       = 0x0006
	algKeyedHash = 0x0008
	algSHA256    = 0x000B
	algNull      = 0x0010
	algECC       = 0x0023
	algCFB       = 0x0043
	curveP256    = 0x0003

	fixedTPM            = 1 << 1
	fixedParent         = 1 << 4
	sensitiveDataOrigin = 1 << 5
	userWithAuth        = 1 << 6
	noDA                = 1 << 10 // power cuts would otherwise count as wrong passwords, and lock the TPM
	restricted          = 1 << 16
	decrypt             = 1 << 17

	bound = fixedTPM | fixedParent | userWithAuth | noDA
)

// storageTemplate describes the key under which secrets are sealed. The TPM derives the same key from it each time, so
// it must never change.
func storageTemplate() []byte {
	e := encoder{}.u16(algECC).u16(algSHA256).u32(bound | sensitiveDataOrigin | restricted | decrypt)
	e = e.sized(nil)                               // no policy
	e = e.u16(algAES).u16(128).u16(algCFB)         // the cipher for its children
	e = e.u16(algNull).u16(curveP256).u16(algNull) // scheme, curve, key derivation
	return e.sized(nil).sized(nil)                 // the point
}

func secretTemplate() []byte {
	e := encoder{}.u16(algKeyedHash).u16(algSHA256).u32(bound)
	return e.sized(nil).u16(algNull).sized(nil) // policy, scheme, hash
}

// creation returns the parameters that create an object without a password.
func creation(template, data []byte) []byte {
	sensitive := encoder{}.sized(nil).sized(data)
	return encoder{}.sized(sensitive).sized(template).sized(nil).u32(0) // no outside information, and no PCRs
}

func (t *TPM) withStorageKey(use func(handle uint32) error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.withObject(ccCreatePrimary, ownerHierarchy, creation(storageTemplate(), nil), use)
}

// Seal encrypts a secret of at most 128 bytes, so that only this TPM can decrypt it.
func (t *TPM) Seal(secret []byte) (sealed []byte, err error) {
	err = t.withStorageKey(func(parent uint32) error {
		response, err := t.query(ccCreate, parent, creation(secretTemplate(), secret))
		if err != nil {
			return err
		}
		private, rest, err := cutSized(response)
		if err != nil {
			return err
		}
		public, _, err := cutSized(rest)
		sealed = encoder{}.sized(private).sized(public)
		return err
	})
	return sealed, err
}

// Unseal returns the secret in a result of Seal.
func (t *TPM) Unseal(sealed []byte) (secret []byte, err error) {
	err = t.withStorageKey(func(parent uint32) error {
		return t.withObject(ccLoad, parent, sealed, func(object uint32) error {
			response, err := t.query(ccUnseal, object, nil)
			if err == nil {
				secret, _, err = cutSized(response)
			}
			return err
		})
	})
	return secret, err
}
