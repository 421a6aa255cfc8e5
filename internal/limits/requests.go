package limits

// Requests to the API
//
// What requests may take together is in [the API's reference](api.md#limits).
const (
	// Bytes of the head of a request. The HTTP library allows 4 KiB more.
	RequestHeadBytes = 8 * KiB
	// Header fields with different names.
	RequestHeaders = 100
	// Bytes of a body, unless a row below names it. An upload has no limit but the pool's.
	RequestBytes = 256 * KiB
	// Bytes of a login.
	LoginBytes = 1 * KiB
	// Bytes of a request to restore a backup, whose manifest has the VM's UEFI variables.
	RestoreRequestBytes = 1 * MiB
	// Bytes of a request to plan the import of an appliance, with its descriptor in base64.
	ApplianceRequestBytes = 1 * MiB
	// Bytes of the users and keys that nodes exchange, or that an adoption brings.
	DirectoryBytes = 4 * MiB
	// JSON values in them.
	DirectoryValues = 131_072
	// Bytes of the image of an update.
	UpdateImageBytes = 64 * MiB
	// Bytes of the stock image of an installation.
	StockImageBytes = 192 * MiB
	// Bytes of a WebSocket message from a client.
	SocketMessageBytes = 64 * KiB
	// Fields and list entries of a JSON body.
	JSONValues = 8_192
	// Fields and list entries in the JSON of a firewall group.
	FirewallValues = 32_768
	// JSON values in a message of a live migration.
	MigrationValues = 65_536
	// Bytes of the ID of a live migration.
	MigrationID = 256
	// Levels of nesting in JSON.
	JSONDepth = 32
	// Bytes of the name of a field.
	JSONKeyBytes = 256
	// Invalid fields that a refusal names. Further ones are counted.
	InvalidFields = 10
	// Connections that have not logged in. The same limit applies separately to connections that have sent nothing. The oldest are closed.
	AnonymousConnections = 128
	// Connections that have logged in.
	Connections = 2_048
	// Logged-in connections that are reserved for administrators.
	AdministratorConnections = 128
	// Sessions. Beyond that the user who has the most loses the least recently used one.
	Sessions = 1_024
	// Tasks that run at once.
	RunningTasks = 64
	// Uploads that are open at once.
	OpenUploads = 16
)
