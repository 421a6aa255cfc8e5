// The dialogs with a replica's settings: to add one, to change it, and to make one of a VM.

import {setSecret} from "../access/secrets"
import {api, type Schema} from "../api"
import {lines, words} from "../format"
import * as offers from "../offers"
import {isOn, state} from "../state"
import {dialog, inform} from "../ui/dialog"
import {asName, type Form} from "../ui/form"
import {Hint} from "../ui/parts"
import {allVMs} from "../vm/inventory"

type Settings = Schema["ReplicaSettings"]

const valuesOf = (name = "", s?: Settings) => ({
	name,
	from: s?.from.join(", ") ?? "",
	vm: s?.vm ?? "",
	ca: s?.ca ?? "",
	secret: s?.secret ?? "",
	token: "",
	proxy: s?.proxy ?? "",
	pool: s?.pool ?? "",
	networks: Object.entries(s?.networks ?? {})
		.map(([theirs, own]) => (theirs ? `${theirs}=${own}` : own))
		.join("\n"),
	every: String((s?.every ?? 900) / 60),
	maxAge: s?.["max-age"] ? String(s["max-age"] / 60) : "",
	rate: s?.rate ?? 0,
	files: !!s?.["allow-files"],
	force: false,
	last: String(s?.["keep-last"] ?? 3),
	hourly: String(s?.["keep-hourly"] ?? 6),
	daily: String(s?.["keep-daily"] ?? 7),
	holdAbove: String(s?.["hold-above"] ?? 50),
})
type Values = ReturnType<typeof valuesOf>

const seconds = (minutes: string): number | undefined => Math.round(60 * +minutes) || undefined

// settingsOf converts the form's values to settings, and stores a token that
// was entered. It leaves out unchanged retention values, because a cluster with
// members of an earlier version would refuse them.
async function settingsOf(v: Values, before = valuesOf()): Promise<Settings> {
	const changed = (key: "last" | "hourly" | "daily" | "holdAbove") => (v[key] === before[key] ? undefined : +v[key])
	if (v.ca.includes("PRIVATE KEY")) throw new Error("The text of the CA has a private key. Give the certificate alone.")
	if (v.token) await setSecret(v.secret, v.token.trim())
	return {
		from: words(v.from),
		vm: v.vm || undefined,
		ca: v.ca,
		secret: v.secret,
		proxy: v.proxy || undefined,
		pool: v.pool || undefined,
		networks: Object.fromEntries(
			lines(v.networks).map(line => (line.includes("=") ? line : `=${line}`).split("=").map(part => part.trim())),
		),
		every: seconds(v.every),
		"max-age": seconds(v.maxAge),
		rate: v.rate || undefined,
		"allow-files": v.files,
		"keep-last": changed("last"),
		"keep-hourly": changed("hourly"),
		"keep-daily": changed("daily"),
		"hold-above": changed("holdAbove"),
	}
}

const minutes = {pattern: "[0-9]*\\.?[0-9]+", title: "A number of minutes"}

const fields = (f: Form<Values>, isNew: boolean) => (
	<>
		{f.text("from", "Nodes of the source", {
			required: true,
			placeholder: "HOST or HOST:PORT",
			help: "Name all that may have the VM.",
		})}
		{isNew && f.text("vm", "Name at the source", {placeholder: "the same"})}
		{f.area("ca", "Certificate of its CA", 3, {
			required: true,
			help: "The text of authority.pem in the source's key folder.",
		})}
		{f.text("secret", "Secret", {
			...asName,
			help: "The name of the secret that holds a token of the source with the role export.",
		})}
		{f.text("token", "Token", {
			type: "password",
			autocomplete: "off",
			placeholder: "the secret has it",
			help: "It is stored as that secret.",
		})}
		{isNew && f.text("pool", "Pool", {offer: offers.pools, placeholder: "the only one"})}
		{f.area("networks", "Networks", 2, {
			placeholder: "THEIRS=OWN",
			help: "One on each line. NICs of other networks are disconnected.",
		})}
		{f.text("every", "Minutes between syncs", {...minutes, required: true})}
		{f.text("maxAge", "Too old after minutes", {...minutes, field: "max-age", placeholder: "three intervals"})}
		{f.number("last", "Newest points to keep", 1, 24, {required: true, field: "keep-last"})}
		{f.number("hourly", "Hourly points to keep", 0, 48, {required: true, field: "keep-hourly"})}
		{f.number("daily", "Daily points to keep", 0, 31, {required: true, field: "keep-daily"})}
		{f.number("holdAbove", "Hold above percent", 1, 100, {
			required: true,
			field: "hold-above",
			help: "If a sync overwrites more of a disk's data, or a day's syncs more of all disks, an earlier point is held, with an alert. 100: never.",
		})}
		{f.size("rate", "Limit for a second", 1024, {placeholder: "none"})}
		{f.text("proxy", "Proxy", {placeholder: "http://HOST:PORT"})}
		{f.check("files", "The VM may name files of this node's bundle, such as a kernel")}
	</>
)

// showNotes keeps what an operation has to say on the screen until it is read.
export function showNotes(title: string, notes: string[] = []): void {
	if (notes.length)
		void inform(
			title,
			<ul>
				{notes.map(text => (
					<li>{text}</li>
				))}
			</ul>,
		)
}

export const editReplica = (r?: Schema["Replica"]) =>
	dialog({
		title: r ? `Change the replica ${r.name}` : "New replica",
		yes: r ? "Save" : "Add",
		values: valuesOf(r?.name, r?.settings),
		body: f => (
			<>
				{!r && f.text("name", "Name", {...asName, maxLength: 58})}
				{fields(f, !r)}
			</>
		),
		submit: async v =>
			showNotes(
				`Replica ${v.name}`,
				(
					await api("PUT /v1/replicas/{name}", {
						name: v.name,
						body: await settingsOf(v, valuesOf(r?.name, r?.settings)),
					})
				).warnings,
			),
	})

export const reverse = () =>
	dialog({
		title: "Reverse a replication",
		yes: "Reverse",
		danger: true,
		values: valuesOf(),
		body: f => (
			<>
				<Hint>
					A stopped VM becomes a replica of the VM that the other installation has promoted from it. What it has written
					since then stays in snapshots of its volumes.
				</Hint>
				{f.select(
					"name",
					"VM",
					allVMs()
						.filter(vm => !isOn(vm) && (!vm.node || vm.node === state.node?.name))
						.map(vm => vm.name),
					{required: true},
				)}
				{fields(f, true)}
				{f.check("force", "Also without a common snapshot: delete this VM with its TPM, and copy all")}
			</>
		),
		submit: async v =>
			showNotes(
				`Replica ${v.name}`,
				(
					await api("POST /v1/replicas/{name}/reverse", {
						name: v.name,
						body: {settings: await settingsOf(v), force: v.force},
					})
				).warnings,
			),
	})
