// The S3 buckets, SFTP directories and shares to which the nodes back up.

import {reportChange} from "../access/change"
import {storeSecret} from "../access/secrets"
import {api, type Schema, suggests} from "../api"
import {here} from "../route"
import {may} from "../state"
import {FindShares, hasSMBUser} from "../storage/discovery"
import {ask, dialog, warn} from "../ui/dialog"
import {asName} from "../ui/form"
import type {Loaded} from "../ui/hooks"
import {Admin, Await, Button, Buttons, Hint, Section, Table} from "../ui/parts"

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

const schemeOf = (url: string) => /^\s*(sftp|nfs|smb):/i.exec(url)?.[1]?.toLowerCase() ?? "s3"

const edit = (old?: Target) =>
	dialog({
		title: old ? `Backup target ${old.name}` : "New backup target",
		yes: old ? "Save" : "Add",
		values: {
			name: "",
			url: "",
			region: "",
			lock: "",
			ca: "",
			proxy: "",
			"host-key": "",
			...old,
			credentials: "",
			recovery: "",
			made: false,
			stored: false,
		},
		body(f) {
			const scheme = schemeOf(f.values.url),
				sftp = scheme === "sftp",
				nas = scheme === "nfs" || scheme === "smb"
			const keep = old && "Leave it empty to keep the present one."
			const makeKey = async () => {
				const {text} = await api("POST /v1/recovery-keys")
				download("ringo-recovery.key", text)
				f.set({recovery: text, made: true, stored: false})
			}
			return (
				<>
					{!old && f.text("name", "Name", asName)}
					{f.text("url", "URL", {
						required: true,
						help: "s3://HOST/BUCKET, sftp://USER@HOST/PATH, nfs://HOST/EXPORT or smb://USER@HOST/SHARE",
					})}
					{hasSMBUser(f.values.url) &&
						f.text("credentials", "Password", {
							type: "password",
							autocomplete: "new-password",
							required: !old?.secret,
							help: old?.secret && keep,
							field: "secret",
						})}
					<FindShares
						url={f.values.url}
						password={f.values.credentials}
						pick={url => f.set({url: `${url.replace(/\/$/, "")}/ringo-backups`})}
					/>
					{!nas &&
						f.area("credentials", sftp ? "Password or private key" : "Credentials", 2, {
							required: !old?.secret,
							placeholder: sftp ? "" : "ACCESS-KEY:SECRET-KEY",
							help: keep,
							field: "secret",
						})}
					{sftp
						? f.text("host-key", "Host key", {
								help: "The server's public key or fingerprint. Without it you are asked to confirm the one that the node finds.",
							})
						: !nas && (
								<>
									<div class="pair">
										{f.text("region", "Region")}
										{f.text("lock", "Lock each backup for", {
											placeholder: "30d",
											help: "The bucket needs Object Lock.",
										})}
									</div>
									{f.area("ca", "CA certificates", 2, {
										help: "Only if no public CA has signed the server's certificate.",
									})}
								</>
							)}
					{scheme !== "nfs" && f.text("proxy", "Proxy", {placeholder: "http://HOST:PORT"})}
					{f.area("recovery", "Recovery key", 2, {
						required: !old,
						field: "key",
						help: keep || "A target that has backups needs the key with which it was first added.",
					})}
					{f.values.made ? (
						<>
							<Hint>
								Without this key nobody can restore these backups. Keep the downloaded file outside the cluster.
							</Hint>
							{f.check("stored", "I have stored the recovery key")}
						</>
					) : (
						!old && <Button run={makeKey}>Make a new key</Button>
					)}
				</>
			)
		},
		async submit({credentials, recovery, made, stored, ...v}) {
			if (made && !stored) throw new Error("Store the recovery key first.")
			const scheme = schemeOf(v.url),
				needsSecret = scheme === "s3" || scheme === "sftp" || hasSMBUser(v.url)
			const hidden = {
				...(scheme !== "s3" && {region: "", lock: "", ca: ""}),
				...(scheme !== "sftp" && {"host-key": ""}),
				...(scheme === "nfs" && {proxy: ""}),
			}
			const t: Target = {...v, ...hidden, secret: needsSecret ? (old?.secret ?? "") : "", key: old?.key}
			try {
				if (credentials && needsSecret) t.secret = await storeSecret(`${secretPrefix(v.name)}credentials`, credentials)
				if (recovery) t.key = await storeSecret(`${secretPrefix(v.name)}key`, recovery)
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
