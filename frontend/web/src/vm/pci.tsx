// The dialogs of a VM's assigned PCI devices.
import type {Schema} from "../api"
import {join} from "../format"
import {pciDevices, reserve} from "../node/pci"
import {isOn, latest} from "../state"
import {dialog} from "../ui/dialog"
import {asName, type Form} from "../ui/form"
import {Hint} from "../ui/parts"
import {append, editKeys, patcher, upgrade} from "./edit"

type VM = Schema["VM"]

const options = (f: Form<{reset: string; trusted: boolean}>) => (
	<>
		{f.select("reset", "Between owners", [
			["", "Reset it"],
			["none", "No reset: it keeps its last owner's data"],
		])}
		{f.check("trusted", "Trusted: the guest may write the vendor's registers, which can hang the node")}
	</>
)

export async function addPCI(vm: VM): Promise<void> {
	const d = latest(vm),
		all = await pciDevices()
	const free = all.filter(x => !x.refusal && !d.pci?.some(p => p.device === x.name))
	if (!free.length) throw new Error("No PCI device of this node can be assigned. The node's view says why.")
	const at = (address: string) => free.find(x => x.address === address)
	await dialog({
		title: `Add a PCI device to ${vm.name}`,
		yes: "Add",
		values: {address: "", name: "", reset: "", trusted: false},
		body: f => (
			<>
				{f.select(
					"address",
					"Device",
					free.map(
						x => [x.address, join(x.name, x.address, x.kind, x.id, x.vms && `also in ${x.vms.join(", ")}`)] as const,
					),
					{required: true},
				)}
				{at(f.values.address) && !at(f.values.address)?.name && f.text("name", "Name of the device", asName)}
				{options(f as unknown as Form<{reset: string; trusted: boolean}>)}
				<Hint>
					The VM then has no dynamic memory, live migration, HA or snapshots with memory.
					{isOn(vm) && " It gets the device at its next start."}
				</Hint>
			</>
		),
		async submit({address, name, reset, trusted}) {
			const device = at(address)?.name ?? name
			if (!at(address)?.name) await reserve(address, {name})
			await patcher(vm)({edits: [...upgrade(d), append("pci", {device, reset, trusted})]}, [])
		},
	})
}

export const editPCI = (vm: VM, p: Schema["DefinedPCI"], i: number) =>
	editKeys(vm, {
		title: `Edit ${p.device} of ${vm.name}`,
		prefix: `pci[${i}].`,
		values: {reset: (p.reset as string) ?? "", trusted: !!p.trusted},
		body: options,
	})
