// The encryption of pools: the recovery key of a new one, unlocking, and the unlock methods.
import {Secret} from "../access/change"
import {api, Refused, type Schema} from "../api"
import {warningsOf} from "../remedies"
import {dialog, warn} from "../ui/dialog"
import type {Form} from "../ui/form"
import {say} from "../ui/notes"
import {Admin, Hint, Table} from "../ui/parts"

type Method = Schema["UnlockMethod"]
type Named = {name: string}

const kinds: Record<Method["kind"], readonly [string, string]> = {
	"boot-disk": ["A key on the boot disk", "This protects only against the loss of a data disk, not of the server."],
	peers: ["Other nodes of the cluster", "Each node stores a share of the key, and any two unlock the pool."],
	tang: ["A Tang server", "The pool is unlocked while the node reaches that server."],
	passphrase: ["A passphrase", "Somebody has to enter it when all nodes with the pool have been off."],
}

const methodValues = {kind: "boot-disk", url: "", thumbprint: "", passphrase: "", again: ""}
type MethodValues = typeof methodValues

const asSecret = {type: "password", autocomplete: "new-password", required: true} as const

const methodFields = (f: Form<MethodValues>, cluster: boolean) => (
	<>
		{f.select(
			"kind",
			"Unlock with",
			Object.entries(kinds).flatMap(([kind, [label]]) => (cluster || kind !== "peers" ? [[kind, label] as const] : [])),
			{help: kinds[f.values.kind as Method["kind"]][1]},
		)}
		{f.values.kind === "tang" && (
			<>
				{f.text("url", "URL", {required: true, placeholder: "http://tang.example"})}
				{f.text("thumbprint", "Thumbprint", {help: "As tang-show-keys prints it on that server."})}
			</>
		)}
		{f.values.kind === "passphrase" && (
			<div class="pair">
				{f.text("passphrase", "Passphrase", asSecret)}
				{f.text("again", "Passphrase again", asSecret)}
			</div>
		)}
	</>
)

function methodOf({kind, url, thumbprint, passphrase, again}: MethodValues): Method {
	if (kind === "passphrase" && passphrase !== again) throw new Error("The passphrases differ.")
	return {
		kind: kind as Method["kind"],
		...(kind === "tang" ? {url: url.trim(), thumbprint} : kind === "passphrase" ? {passphrase} : {}),
	}
}

// encryptionValues and encryptionFields belong to the dialog of a new pool.
export const encryptionValues = {encrypt: false, ...methodValues}
type EncryptionValues = typeof encryptionValues

export function encryptionFields<V extends EncryptionValues>(form: Form<V>, cluster: boolean) {
	const f = form as unknown as Form<EncryptionValues>
	return (
		<>
			{f.check("encrypt", "Encrypt it")}
			{f.values.encrypt && methodFields(f as unknown as Form<MethodValues>, cluster)}
		</>
	)
}

const plain = (key: string): string => key.toUpperCase().replace(/[-\s]/g, "").replace(/O/g, "0").replace(/[IL]/g, "1")

// confirmed maps a pool's name to the recovery key that the user has confirmed,
// until the pool exists.
const confirmed = new Map<string, string>()

async function newRecoveryKey(): Promise<string> {
	const key = (await api("POST /v1/pool-recovery-keys"))["recovery-key"]
	const kept =
		(await dialog({
			title: "Recovery key",
			yes: "Continue",
			values: {},
			body: () => (
				<>
					<Secret text={key} />
					<Hint>It always opens the pool, and is not shown again. Keep it outside the nodes.</Hint>
				</>
			),
		})) &&
		(await dialog({
			title: "Confirm the recovery key",
			yes: "Confirm",
			values: {typed: ""},
			body: f => f.text("typed", "Enter it from your copy", {required: true, autocomplete: "off"}),
			submit({typed}) {
				if (plain(typed) !== plain(key)) throw new Error("That is not the key. Cancel to get a new one.")
			},
		}))
	if (!kept) throw new Error("The pool was not made, since its recovery key is not confirmed.")
	return key
}

// createPool creates a pool. For an encrypted pool it first shows the recovery
// key, and has the user enter it again.
export async function createPool(body: Schema["NewClusterPool"], v: EncryptionValues): Promise<void> {
	if (v.encrypt) {
		const unlock = [methodOf(v)],
			key = confirmed.get(body.name) ?? (await newRecoveryKey())
		confirmed.set(body.name, key)
		body = {...body, encryption: {"recovery-key": key, unlock}}
	}
	await api("POST /v1/pools", {body})
	confirmed.delete(body.name)
}

function tell(done: Schema["Applied"]): void {
	if (done.warnings?.length) say(new Error(`Warning: ${warningsOf(done).join("; ")}`))
}

export const unlockPool = ({name}: Named) =>
	dialog({
		title: `Unlock the pool ${name}`,
		yes: "Unlock",
		values: {secret: ""},
		body: f => f.text("secret", "Passphrase or recovery key", {...asSecret, autocomplete: "off"}),
		submit: async body => tell(await api("POST /v1/pools/{name}/unlock", {name, body})),
	})

export const addUnlock = ({name, cluster}: Named & {cluster?: boolean}) =>
	dialog({
		title: `Add an unlock method to ${name}`,
		yes: "Add",
		values: methodValues,
		body: f => methodFields(f, !!cluster),
		submit: async v => tell(await api("POST /v1/pools/{name}/add-unlock", {name, body: methodOf(v)})),
	})

const removeUnlock = ({name}: Named, method: string) =>
	warn(
		`Remove the unlock method ${method}?`,
		`Be sure that you have the recovery key of ${name}.`,
		"Remove",
		async () => tell(await api("POST /v1/pools/{name}/remove-unlock", {name, body: {method}})),
	)

export const UnlockMethods = ({pool}: {pool: Schema["PoolDetails"]}) => (
	<Table
		head={["Encrypted; unlocked by", "Remark", ""]}
		none=""
		rows={[
			["The recovery key", "", ""],
			...(pool.unlock ?? []).map(m => [
				m.url ?? kinds[m.kind][0],
				m.warning ?? (m.thumbprint && `thumbprint ${m.thumbprint}`),
				<Admin label={`Remove ${m.url ?? m.kind}`} run={() => removeUnlock(pool, m.url ?? m.kind)}>
					Remove
				</Admin>,
			]),
		]}
	/>
)

// decrypting sends a request that copies volumes. If the node refuses because
// the copies would be unencrypted, it asks the user, and sends the request
// again with decrypt.
export async function decrypting(send: (decrypt?: true) => Promise<unknown>): Promise<void> {
	try {
		await send()
	} catch (e) {
		if (!(e instanceof Refused) || e.code !== "decrypts") throw e
		if (
			!(await warn(
				"Store it without encryption?",
				"The source is encrypted, and the destination is not.",
				"Decrypt",
				() => send(true),
			))
		)
			throw new Error("Nothing was copied.")
	}
}
