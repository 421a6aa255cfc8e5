// The dialogs of pools, SANs and the node's disks.

import {api, finished, type Schema} from "../api"
import {words} from "../format"
import {attachPlainPool, type Entry, editEntry} from "../node/settings"
import * as offers from "../offers"
import {state} from "../state"
import {dialog, inform, warn} from "../ui/dialog"
import {asName} from "../ui/form"
import {say} from "../ui/notes"
import {FindTargets} from "./discovery"
import {FreeLUN, FreeLUNs} from "./luns"

type Pool = Schema["Pool"]

export const lunHelp = "SAN/NUMBER, the name of an NFS share, or NODE:DISK for a node's own disk or partition."
export const eraseLabel = "Also if there is data on it, which is lost"

export const format = ({name, device}: Pool) =>
	dialog({
		title: `Format ${device} as the pool ${name}?`,
		yes: "Format",
		danger: true,
		values: {erase: false},
		body: f => f.check("erase", eraseLabel),
		submit: body => api("POST /v1/pools/{name}/create", {name, body}),
	})

export const shareSize = {help: "Only for an NFS share; by default its free space."}

const addedShareSize = {help: `${shareSize.help} A LUN that the pool has grows to this size.`}

async function report(title: string, task: Schema["Task"]): Promise<void> {
	await finished(task.id).then(({result}) => inform(title, <pre>{result}</pre>), say)
}

export const adoptPool = () =>
	dialog({
		title: "Adopt a pool",
		yes: "Adopt",
		values: {name: "", luns: "", plain: false, force: false, key: ""},
		body: f => (
			<>
				<p>
					This takes over the pool of a cluster that is gone, with its volumes and HA VMs, the pool of a reinstalled
					node, or one that was detached.
				</p>
				{f.text("name", "Name", asName)}
				{state.cluster && <FreeLUNs>{choices => f.several("luns", "Unused", choices)}</FreeLUNs>}
				{f.text("luns", "LUNs", {required: true, help: `Each is ${lunHelp} A pool of one node has DISK.`})}
				{!f.values.plain && (
					<>
						{f.check("force", "Go on although a current copy is missing or a volume is damaged")}
						{f.text("key", "Recovery key", {
							type: "password",
							autocomplete: "off",
							help: "Only for an encrypted pool.",
						})}
					</>
				)}
				{f.check("plain", "It is a plain pool, the older kind on one disk")}
			</>
		),
		submit: async ({name, luns, plain, force, key}) =>
			plain
				? attachPlainPool(name, luns.trim())
				: void report(
						`Adoption of ${name}`,
						await api("POST /v1/pools/{name}/adopt", {
							name,
							body: {luns: words(luns), force, "recovery-key": key || undefined},
						}),
					),
	})

export const checkPool = ({name}: Pool) =>
	dialog({
		title: `Check the pool ${name}`,
		yes: "Check",
		values: {data: false},
		body: f => f.check("data", "Also read and compare the copies of unused volumes"),
		submit: async body => void report(`Check of ${name}`, await api("POST /v1/pools/{name}/check", {name, body})),
	})

export const deletePool = ({name}: Pool) =>
	warn(`Delete the pool ${name}?`, "It must have no volumes. Its trash is lost.", "Delete", () =>
		api("DELETE /v1/pools/{name}", {name}),
	)

export const addLUN = ({name}: Pool) =>
	dialog({
		title: `Add a LUN to ${name}`,
		yes: "Add",
		values: {lun: "", size: 0, erase: false},
		body: f => (
			<>
				<FreeLUN value={f.values.lun} set={lun => f.set({lun})} />
				{f.text("lun", "LUN", {required: true, placeholder: "array/2", help: lunHelp})}
				{f.size("size", "Size on a share", 1 << 20, addedShareSize)}
				{f.check("erase", eraseLabel)}
			</>
		),
		submit: v => api("POST /v1/pools/{name}/add", {name, body: {...v, lun: v.lun.trim(), size: v.size || undefined}}),
	})

export const removeLUN = ({name}: Pool, lun: string) =>
	warn(
		`Remove ${lun} from ${name}?`,
		"Volumes lose the copies that they have on it. It is refused if one would lose its last.",
		"Remove",
		() => api("POST /v1/pools/{name}/remove", {name, body: {lun}}),
	)

export const editSAN = (san?: Entry) =>
	editEntry(
		"san",
		"SAN",
		san,
		{name: "", portals: "", target: "", wwpns: "", site: "", initiator: "", user: "", secret: "", digests: ""},
		f => (
			<>
				{(!f.values.wwpns || f.values.portals || f.values.target) && (
					<>
						{f.text("portals", "Portals", {
							required: !f.values.wwpns,
							placeholder: "192.168.50.10, 192.168.51.10",
							help: "HOST or HOST:PORT. Each is a path of its own.",
						})}
						{f.text("target", "Target", {required: !f.values.wwpns, help: "An IQN for iSCSI, or an NQN for NVMe/TCP."})}
						{f.text("initiator", "Initiator name", {placeholder: "made of the node's name"})}
						{!f.values.target.startsWith("nqn.") && (
							<div class="pair">
								{f.text("user", "CHAP user")}
								{f.text("secret", "CHAP secret", {type: "password", autocomplete: "new-password"})}
							</div>
						)}
						{!san && (
							<FindTargets
								query={{
									portal: words(f.values.portals)[0] ?? "",
									initiator: f.values.initiator,
									user: f.values.user,
									secret: f.values.secret,
								}}
								pick={t =>
									f.set({target: t.name, ...(/:8009\b/.test(f.values.portals) && {portals: t.portals.join(", ")})})
								}
							/>
						)}
						{f.select("digests", "Digests", [
							[f.values.digests === "true" ? "true" : "", "Required"],
							["false", "Off, for a target without them"],
						])}
					</>
				)}
				{(f.values.wwpns || !f.values.portals) &&
					f.text("wwpns", "WWPNs", {
						placeholder: "50:06:01:60:3e:a0:12:34",
						help: "For Fibre Channel or SAS, in the place of the above: all ports of the array.",
					})}
				{f.text("site", "Site", {offer: offers.sites})}
			</>
		),
	)

export const releaseLUN = () =>
	dialog({
		title: "Release a LUN",
		yes: "Release",
		danger: true,
		values: {lun: ""},
		body: f =>
			f.text("lun", "LUN", {
				offer: offers.freeLUNs,
				required: true,
				placeholder: "array/1",
				help: "Its reservations are removed. Do this only if the node that holds them is gone.",
			}),
		submit: body => api("POST /v1/disks/release", {body}),
	})

export const locate = ({name, slot}: Schema["Disk"]) =>
	dialog({
		title: `Locate ${name}`,
		yes: "Apply",
		values: {on: true},
		body: f => f.check("on", `Light the indicator at ${slot}`),
		submit: body => api("POST /v1/disks/{name}/locate", {name, body}),
	})

export const wipe = ({name}: Schema["Disk"]) =>
	warn(
		`Wipe ${name}?`,
		"The pool or the settings on it are destroyed, with all volumes. This cannot be undone.",
		"Wipe",
		() => api("POST /v1/disks/{name}/wipe", {name}),
	)
