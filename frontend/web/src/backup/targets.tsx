// The S3 buckets, SFTP directories and shares to which the nodes back up.

import {reportChange} from "../access/change"
import {storeSecret} from "../access/secrets"
import {api, type Schema, suggests} from "../api"
import {here} from "../route"
import {may} from "../state"
import {FindShares} from "../storage/discovery"
import {ask, dialog, warn} from "../ui/dialog"
import {asName, type Form} from "../ui/form"
import type {Loaded} from "../ui/hooks"
import {Admin, Await, Button, Buttons, Hint, Section, Table} from "../ui/parts"
import {hasUser, kinds, parse, urlOf} from "./targeturl"

export type Target = Schema["BackupTarget"]

// secretPrefix begins the names of the secrets that the page and ringoctl make for a target.
const secretPrefix = (target = "") => `backup-${target.slice(0, 36)}-`

// deleteSecrets deletes the secrets that the page has created for these
// definitions, unless a target still uses them. It ignores failures, because a
// leftover secret does no harm.
async function deleteSecrets(...definitions: (Target | undefined)[]): Promise<void> {
	const used = await api("GET /v1/backup-targets").then(
		all => all.flatMap(t => [t.secret, t.key]),
		() => null,
	)
	for (const t of definitions)
		for (const name of [t?.secret, t?.key]) {
			if (used && name?.startsWith(secretPrefix(t?.name)) && !used.includes(name))
				await api("DELETE /v1/secrets/{name}", {name}).catch(() => {})
		}
}

function download(name: string, text: string): void {
	const href = URL.createObjectURL(new Blob([text]))
	Object.assign(document.createElement("a"), {href, download: name}).click()
	setTimeout(() => URL.revokeObjectURL(href), 60_000)
}

// put saves a target. For an SFTP server without a host key, it asks whether to
// trust the server's key.
async function put(t: Target): Promise<void> {
	try {
		reportChange(await api("PUT /v1/backup-targets/{name}", {name: t.name!, body: t}))
	} catch (e) {
		const found = suggests(e, "give-host-key") && e.remedy?.subject
		if (!found) throw e
		const question = (
			<>
				<p>The server's host key has this fingerprint:</p>
				<p class="long">
					<code>{found}</code>
				</p>
				<Hint>Compare it with ssh-keygen -l on the server.</Hint>
			</>
		)
		if (!(await ask("Trust this server?", question, "Trust", () => {})))
			throw new Error("The host key was not confirmed.")
		await put({...t, "host-key": found})
	}
}

const valuesOf = (old?: Target) => ({
	name: "",
	region: "",
	lock: "",
	ca: "",
	proxy: "",
	"host-key": "",
	...old,
	...(parse(old?.url ?? "") ?? {kind: "s3", server: "", user: "", path: "", plaintext: false}),
	accessKey: "",
	password: "",
	byKey: false,
	privateKey: "",
	recovery: "",
	made: false,
	stored: false,
})
type Values = ReturnType<typeof valuesOf>

const keep = "Leave it empty to keep the present one."

const paths: Record<string, [label: string, example: string]> = {
	s3: ["Bucket", "backups, or backups/ringo"],
	sftp: ["Folder", "/srv/backups"],
	nfs: ["Export and folder", "/volume1/backups"],
	smb: ["Share and folder", "backups/ringo"],
}

// addressFields also take a whole URL, in the field Server.
function addressFields(f: Form<Values>) {
	const {kind} = f.values
	const [label, placeholder] = paths[kind]!
	const takingURLs = f.changing(change => parse(change.server ?? "") ?? change)
	return (
		<>
			{f.select("kind", "Kind", kinds)}
			<div class="pair">
				{takingURLs.text("server", "Server", {required: true, placeholder: "HOST or HOST:PORT", field: "url"})}
				{f.text("path", label, {required: true, placeholder})}
			</div>
			{kind === "s3" && f.check("plaintext", "The server has no TLS")}
		</>
	)
}

function credentialFields(f: Form<Values>, old?: Target) {
	const {kind, user, byKey} = f.values
	const required = !old?.secret && (kind !== "smb" || !!user)
	const secret = {required, help: old?.secret && keep, field: "secret"}
	const password = (label: string) =>
		f.text("password", label, {...secret, type: "password", autocomplete: "new-password"})
	if (kind === "nfs") return null
	if (kind === "s3")
		return (
			<div class="pair">
				{f.text("accessKey", "Access key", {required: required || !!f.values.password, autocomplete: "off"})}
				{password("Secret key")}
			</div>
		)
	return (
		<>
			<div class="pair">
				{f.text("user", "User", {required: kind === "sftp", autocomplete: "off"})}
				{!(kind === "sftp" && byKey) && password("Password")}
			</div>
			{kind === "sftp" && f.check("byKey", "Log in with a private key")}
			{kind === "sftp" && byKey && f.area("privateKey", "Private key", 3, secret)}
		</>
	)
}

function credentialsOf(v: Values): string {
	if (v.kind === "sftp" && v.byKey) return v.privateKey
	return v.kind === "s3" && (v.accessKey || v.password) ? `${v.accessKey.trim()}:${v.password}` : v.password
}

const bucketFields = (f: Form<Values>) => (
	<>
		<div class="pair">
			{f.text("region", "Region")}
			{f.text("lock", "Lock each backup for", {placeholder: "30d", help: "The bucket needs Object Lock."})}
		</div>
		{f.area("ca", "CA certificates", 2, {help: "Only if no public CA has signed the server's certificate."})}
	</>
)

function recoveryFields(f: Form<Values>, old?: Target) {
	const makeKey = async () => {
		const {text} = await api("POST /v1/recovery-keys")
		download("ringo-recovery.key", text)
		f.set({recovery: text, made: true, stored: false})
	}
	return (
		<>
			{f.area("recovery", "Recovery key", 2, {
				required: !old,
				field: "key",
				help: old ? keep : "A target that has backups needs the key with which it was first added.",
			})}
			{f.values.made ? (
				<>
					<Hint>Without this key nobody can restore these backups. Keep the downloaded file outside the cluster.</Hint>
					{f.check("stored", "I have stored the recovery key")}
				</>
			) : (
				!old && <Button run={makeKey}>Make a new key</Button>
			)}
		</>
	)
}

const needsSecret = ({kind, user}: Values): boolean => kind === "s3" || (hasUser(kind) && !!user.trim())

// definitionOf leaves out what the form hides for the target's kind. A URL that was not changed keeps its spelling.
function definitionOf(v: Values, old?: Target): Target {
	const {kind, name} = v
	const url = old && urlOf(valuesOf(old)) === urlOf(v) ? old.url : urlOf(v)
	return {
		...old,
		name,
		url,
		region: kind === "s3" ? v.region : "",
		lock: kind === "s3" ? v.lock : "",
		ca: kind === "s3" ? v.ca : "",
		"host-key": kind === "sftp" ? v["host-key"] : "",
		proxy: kind === "nfs" ? "" : v.proxy,
		secret: needsSecret(v) ? (old?.secret ?? "") : "",
	}
}

const edit = (old?: Target) =>
	dialog({
		title: old ? `Backup target ${old.name}` : "New backup target",
		yes: old ? "Save" : "Add",
		values: valuesOf(old),
		body: f => (
			<>
				{!old && f.text("name", "Name", asName)}
				{addressFields(f)}
				{credentialFields(f, old)}
				<FindShares
					url={urlOf(f.values)}
					password={f.values.password}
					pick={url => f.set({...parse(`${url.replace(/\/$/, "")}/ringo-backups`)})}
				/>
				{f.values.kind === "s3" && bucketFields(f)}
				{f.values.kind === "sftp" &&
					f.text("host-key", "Host key", {
						help: "The server's public key or fingerprint. Without it you are asked to confirm the one that the node finds.",
					})}
				{f.values.kind !== "nfs" && f.text("proxy", "Proxy", {placeholder: "http://HOST:PORT"})}
				{recoveryFields(f, old)}
			</>
		),
		async submit(v) {
			if (v.made && !v.stored) throw new Error("Store the recovery key first.")
			const t = definitionOf(v, old)
			const credentials = needsSecret(v) && credentialsOf(v)
			try {
				if (credentials) t.secret = await storeSecret(`${secretPrefix(v.name)}credentials`, credentials)
				if (v.recovery) t.key = await storeSecret(`${secretPrefix(v.name)}key`, v.recovery)
				await put(t)
			} finally {
				await deleteSecrets(old, t)
			}
		},
	})

const remove = (t: Target) =>
	warn(
		`Delete the backup target ${t.name}?`,
		"Its backups stay. To read them again, you need the credentials and the recovery key.",
		"Delete",
		async () => {
			reportChange(await api("DELETE /v1/backup-targets/{name}", {name: t.name!}))
			await deleteSecrets(t)
		},
	)

export const Targets = ({targets}: {targets: Loaded<Target[]>}) => (
	<Section title="Targets" actions={<Admin run={() => edit().then(targets.reload)}>New target</Admin>}>
		<Await from={targets}>
			{all => (
				<Table
					head={["Name", "URL", "Lock", ""]}
					none="The nodes back up to an S3 bucket, by SFTP, or to a NAS. Add a target, then a job."
					rows={all.map(t => [
						t.name,
						<span class="long">{t.url}</span>,
						t.lock,
						may("administer") && (
							<Buttons>
								<a class="button" href={here("backups", t.name!)} aria-label={`Backups on ${t.name}`}>
									Browse
								</a>
								<Button label={`Edit the target ${t.name}`} run={() => edit(t).then(targets.reload)}>
									Edit
								</Button>
								<Button label={`Delete the target ${t.name}`} run={() => remove(t).then(targets.reload)}>
									Delete
								</Button>
							</Buttons>
						),
					])}
				/>
			)}
		</Await>
	</Section>
)
