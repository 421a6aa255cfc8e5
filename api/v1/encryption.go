package v1

// PoolRecoveryKey is the answer of POST /v1/pool-recovery-keys. The node does not keep it.
type PoolRecoveryKey struct {
	RecoveryKey string `json:"recovery-key"`
}

// NewEncryption holds the settings for encrypting a new pool.
type NewEncryption struct {
	RecoveryKey string         `json:"recovery-key" writeOnly:"true" doc:"from POST /v1/pool-recovery-keys; it always opens the pool, and is not stored"`
	Unlock      []UnlockMethod `json:"unlock,omitempty" maxItems:"16" doc:"without any, each restart of all nodes needs the recovery key"`
}

// Kinds of unlock methods.
const (
	UnlockBootDisk   = "boot-disk"
	UnlockPeers      = "peers"
	UnlockTang       = "tang"
	UnlockPassphrase = "passphrase"
)

// UnlockMethod is a way in which nodes get the key of an encrypted pool. It is the body of
// POST /v1/pools/NAME/add-unlock.
type UnlockMethod struct {
	Kind       string `json:"kind" enum:"boot-disk,peers,tang,passphrase" doc:"boot-disk: each node stores the key in node.state, which protects only against the loss of a data disk; peers: each stores a share, and any two give the key"`
	URL        string `json:"url,omitempty" doc:"of a Tang server"`
	Thumbprint string `json:"thumbprint,omitempty" doc:"of the Tang server's signing key, as tang-show-keys prints it"`
	Passphrase string `json:"passphrase,omitempty" writeOnly:"true" doc:"12 to 512 characters"`
	Warning    string `json:"warning,omitempty" readOnly:"true" doc:"what it does not protect against, or why it cannot work"`
}

// Name returns the method's name, which is unique in a pool: the URL for a Tang
// server, and the kind for any other method.
func (m UnlockMethod) Name() string {
	if m.Kind == UnlockTang {
		return m.URL
	}
	return m.Kind
}

// RemoveUnlock is the body of POST /v1/pools/NAME/remove-unlock.
type RemoveUnlock struct {
	Method string `json:"method" minLength:"1" maxLength:"256" doc:"its kind, or the URL of a Tang server"`
}

// Unlock is the body of POST /v1/pools/NAME/unlock.
type Unlock struct {
	Secret string `json:"secret" writeOnly:"true" doc:"the pool's passphrase or its recovery key"`
}
