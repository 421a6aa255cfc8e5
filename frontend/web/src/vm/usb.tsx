// A VM's USB devices: their state, and the dialog that adds one.
import type {Schema} from "../api"
import {join} from "../format"
import {usbDevices} from "../node/usb"
import {latest, seesNode} from "../state"
import {dialog} from "../ui/dialog"
import {useLoad} from "../ui/hooks"
import {Hint} from "../ui/parts"
import {append, patcher, upgrade} from "./edit"

// AssignedUSB shows an entry of a VM's usb, with the device that it selects now.
export function AssignedUSB({vm, entry: {id, port}}: {vm: string; entry: Schema["DefinedUSB"]}) {
	const matches = useLoad(async () => (seesNode() ? usbDevices() : undefined), [], 5000).data?.filter(
		x => !x.missing && (!id || x.id === id) && (!port || x.port === port),
	)
	const d = matches?.find(x => x.owner === vm) ?? matches?.find(x => !x.owner) ?? matches?.[0]
	const status = !d
		? "not plugged in"
		: d.owner === vm
			? "connected"
			: d.owner
				? `in use by ${d.owner}`
				: d.refusal && `refused: ${d.refusal}`
	return <>{join(d?.product, id, port && `port ${port}`, matches && status)}</>
}

export async function addUSB(vm: Schema["VM"]): Promise<void> {
	const all = await usbDevices(),
		free = all.filter(x => !x.missing && !x.refusal && x.owner !== vm.name)
	if (!free.length)
		throw new Error("No USB device of this node can be assigned. Plug one in, or see why in the node's view.")
	await dialog({
		title: `Add a USB device to ${vm.name}`,
		yes: "Add",
		values: {port: "", by: "id"},
		body: f => (
			<>
				{f.select(
					"port",
					"Device",
					free.map(x => [x.port!, join(x.product, x.id, x.port, x.vms && `also in ${x.vms.join(", ")}`)] as const),
					{required: true},
				)}
				{all
					.filter(x => x.refusal)
					.map(x => (
						<Hint>
							{x.product || x.id} cannot be assigned: {x.refusal}.
						</Hint>
					))}
				{f.select("by", "Select by", [
					["id", "Vendor and product, at any port"],
					["port", "Port, with any device"],
				])}
				<Hint>While it has USB devices, the VM has no migration, HA or snapshots with memory.</Hint>
			</>
		),
		submit: ({port, by}) =>
			patcher(vm)(
				{
					edits: [
						...upgrade(latest(vm)),
						append("usb", by === "port" ? {port} : {id: free.find(x => x.port === port)!.id!}),
					],
				},
				[],
			),
	})
}
