// The import of VMs from vSphere or from a share. The node reads them, in a task.

import {api, type Schema, target} from "../api"
import {join, sentence, size} from "../format"
import {rewordAll} from "../remedies"
import {state} from "../state"
import {type Resources, resources} from "../storage/resources"
import {dialog} from "../ui/dialog"
import type {Form} from "../ui/form"
import {useLoad} from "../ui/hooks"
import {say} from "../ui/notes"
import {Await, Button, Facts, Hint, Wrong} from "../ui/parts"
import {choicesOf, newVMFields, type Placement, proposals, Remarks, systemOf} from "./import"
import {ranges, steps} from "./schema"

type Request = Schema["NewImport"]
type Source = Pick<Request, "vsphere" | "share">

const onServer = "/vSphere" // no share has such a name

// chooseSource asks for a share, or logs in at a server and lists its VMs.
async function chooseSource(node: string): Promise<{source: Source; vms?: Schema["VSphereVM"][]} | null> {
	const shares = await api("GET /v1/shares", {node, query: {local: true}})
	let chosen = null
	await dialog({
		title: `Import VMs to ${state.node?.name}`,
		yes: "Continue",
		values: {
			from: onServer,
			host: "",
			user: "",
			password: "",
			untrusted: null as (Schema["UntrustedCertificate"] & {host: string}) | null,
			trust: false,
		},
		body: f => (
			<>
				{f.select(
					"from",
					"Source",
					[[onServer, "vCenter Server or ESXi host"], ...shares.map(s => [s.name!, `Share ${s.name}`] as const)],
					{
						help: shares.length
							? undefined
							: "For the files of ESXi, Proxmox VE or Hyper-V, add their share under Storage first.",
					},
				)}
				{f.values.from === onServer && (
					<>
						{f.text("host", "Server", {required: true, placeholder: "vcenter.example.org"})}
						{f.text("user", "User", {required: true, autocomplete: "off"})}
						{f.text("password", "Password", {required: true, type: "password", autocomplete: "new-password"})}
						{f.values.untrusted?.host === f.values.host && (
							<>
								<Facts
									list={[
										["Certificate", sentence(f.values.untrusted.reason)],
										["SHA-256", <span class="long">{f.values.untrusted.thumbprint.replaceAll(":", " ")}</span>],
									]}
								/>
								{f.check("trust", "The server's console shows this thumbprint")}
							</>
						)}
					</>
				)}
			</>
		),
		async submit(v, f) {
			if (v.from !== onServer) {
				chosen = {source: {share: v.from}}
				return
			}
			const vsphere = {
				host: v.host.trim(),
				user: v.user.trim(),
				password: v.password,
				thumbprint: v.trust && v.untrusted?.host === v.host ? v.untrusted.thumbprint : undefined,
			}
			const {vms, untrusted} = await api("POST /v1/vsphere-searches", {node, body: {vsphere, pattern: "*"}})
			if (!untrusted) {
				chosen = {source: {vsphere}, vms}
				return
			}
			f.set({untrusted: {...untrusted, host: v.host}, trust: false})
			throw new Error("The server's certificate is not trusted, so it was sent nothing. Compare its thumbprint.")
		},
	})
	return chosen
}

const isVM = (name: string): boolean => /\.(vmx|vmtx|conf|a?vhdx?)$/i.test(name)

// Browser shows a folder of a share. The user picks a VM's file, or the whole
// folder.
function Browser(p: {
	share: string
	node: string
	folder: string
	open(folder: string): void
	take(path: string): void
}) {
	const found = useLoad(
		() => api("GET /v1/shares/{name}/files", {name: p.share, node: p.node, query: {folder: p.folder}}),
		[p.folder],
	)
	const below = (name: string) => (p.folder ? `${p.folder}/${name}` : name)
	return (
		<fieldset class="whole">
			<legend>
				{p.share}/{p.folder}
			</legend>
			<Await from={found}>
				{({entries, partial}) => (
					<div class="buttons">
						{p.folder && (
							<Button look="quiet" run={() => p.open(p.folder.replace(/\/?[^/]*$/, ""))}>
								Up
							</Button>
						)}
						{entries.map(e =>
							e.kind === "folder" ? (
								<Button key={e.name} look="quiet" run={() => p.open(below(e.name))}>
									{e.name}/
								</Button>
							) : (
								isVM(e.name) && (
									<Button key={e.name} run={() => p.take(below(e.name))}>
										{e.name}
									</Button>
								)
							),
						)}
						{entries.some(e => /^virtual hard disks$|\.a?vhdx?$/i.test(e.name)) && (
							<Button run={() => p.take(p.folder || ".")}>All disks as one VM</Button>
						)}
						{partial && <Hint>The folder has further entries.</Hint>}
					</div>
				)}
			</Await>
			<Hint>
				Choose a .vmx file, a copy of Proxmox VE's /etc/pve/qemu-server/ID.conf, or the disks of a Hyper-V VM. Other
				files are not shown.
			</Hint>
		</fieldset>
	)
}

const methods = [
	["warm", "Copy it while it runs, and wait until I shut it down"],
	["warm shutdown", "Copy it while it runs, then shut it down"],
	["shutdown", "Shut it down, then copy it"],
] as const

const initial = (r: Resources) => ({
	path: "",
	folder: "",
	about: null as Schema["ImportPlan"] | null,
	reading: false,
	problem: "",
	method: "warm",
	skip: [] as string[],
	...({name: "", pool: r.pools[0] ?? "", networks: {}, vlans: {}, properties: {}, devices: "source"} as Placement),
	vcpus: "",
	memory: 0,
	os: "",
	firmware: "",
	newIdentity: false,
	start: false,
})
type Values = ReturnType<typeof initial>

function requestOf(source: Source, v: Values): Request {
	const method = source.vsphere ? v.method : ""
	return {...source, path: v.path, skip: v.skip, warm: method.includes("warm"), shutdown: method.includes("shutdown")}
}

function fields(f: Form<Values>, about: Schema["ImportPlan"], r: Resources, reread: (change: Partial<Values>) => void) {
	const {skip} = f.values
	return (
		<>
			<fieldset>
				<legend>Source</legend>
				<Facts
					list={[
						["System", systemOf(about)],
						["Disks", join(...(about.disks?.map(d => size(d)) ?? []))],
						["Notes", about.annotation],
					]}
				/>
				{about.running && f.select("method", "The VM is running", methods, {onChange: method => reread({method})})}
				{about.slots?.map(slot => (
					<label key={slot} class="check">
						<input
							type="checkbox"
							checked={!skip.includes(slot)}
							onChange={e => reread({skip: e.currentTarget.checked ? skip.filter(s => s !== slot) : [...skip, slot]})}
						/>
						<span>Copy {slot}</span>
					</label>
				))}
				{rewordAll(about.obstacles, about.advised).map(o => (
					<Wrong>{sentence(o)}</Wrong>
				))}
				<Remarks about={about} devices={f.values.devices} />
			</fieldset>
			{newVMFields(
				f,
				about,
				r,
				<>
					<div class="pair">
						{f.number("vcpus", "vCPUs", ...ranges.vcpus, {required: true})}
						{f.size("memory", "Memory", steps.memory, {required: true})}
					</div>
					<div class="pair">
						{f.select("os", "System", [
							["linux", "Linux or other"],
							["windows", "Windows"],
						])}
						{f.select("firmware", "Firmware", [
							["bios", "BIOS"],
							["uefi", "UEFI"],
						])}
					</div>
					{f.check("newIdentity", "New UUID and MAC addresses")}
				</>,
			)}
		</>
	)
}

export async function importVMs(): Promise<void> {
	const {node} = target,
		chosen = await chooseSource(node)
	if (!chosen) return
	const {source, vms} = chosen,
		r = await resources(node)
	let reading = 0
	// read has the node describe the source. Choosing another VM resets the
	// proposed values.
	const read = async (f: Form<Values>, change: Partial<Values>) => {
		const mine = ++reading,
			another = "path" in change
		if (another) change = {...change, about: null, skip: [], method: "warm"}
		f.set({...change, reading: true, problem: ""})
		const found = await api("POST /v1/vm-import-plans", {node, body: requestOf(source, {...f.values, ...change})}).then(
			about => ({
				about,
				...(another && {
					...proposals(about, r),
					vcpus: String(about.vcpus),
					memory: about.memory,
					os: about.os,
					firmware: about.firmware,
				}),
			}),
			(e: Error) => ({problem: e.message}),
		)
		if (mine === reading) f.set({...found, reading: false})
	}
	await dialog({
		title: `Import from ${source.vsphere?.host ?? source.share}`,
		yes: "Import",
		wide: true,
		stays: true,
		values: initial(r),
		body: f => (
			<div class="groups">
				{vms ? (
					<div class="whole">
						{f.select(
							"path",
							"VM",
							vms.map(vm => [vm.path, vm.running ? `${vm.path} (running)` : vm.path] as const),
							{required: true, onChange: path => read(f, {path})},
						)}
					</div>
				) : (
					<Browser
						share={source.share!}
						node={node}
						folder={f.values.folder}
						open={folder => f.set({folder})}
						take={path => read(f, {path})}
					/>
				)}
				{f.values.about && fields(f, f.values.about, r, change => void read(f, change))}
				<Wrong>{f.values.problem}</Wrong>
			</div>
		),
		footer: f => (f.values.reading ? <Hint>Reading…</Hint> : f.check("start", "Start when imported")),
		async submit(v, f) {
			if (!v.about) throw new Error("Choose a VM first.")
			await api("POST /v1/vm-imports", {
				node,
				body: {
					...requestOf(source, v),
					...(!v.about.running && {warm: false, shutdown: false}),
					choices: {
						...choicesOf(v, v.about),
						"new-identity": v.newIdentity,
						start: v.start,
						vcpus: +v.vcpus,
						memory: v.memory,
						os: v.os as "linux",
						firmware: v.firmware as "bios",
					},
				},
			})
			say(`The import of ${v.name} has begun. Tasks shows its progress.`)
			f.set({path: "", about: null})
		},
	})
}
