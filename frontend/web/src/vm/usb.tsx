// The dialog that gives a VM a USB device of its node.
import type {Schema} from "../api"
import {join} from "../format"
import {usbDevices} from "../node/usb"
import {latest} from "../state"
import {dialog} from "../ui/dialog"
import {Hint} from "../ui/parts"
import {append, patcher, upgrade} from "./edit"

export async function addUSB(vm: Schema["VM"]): Promise<void> {
	const free = (await usbDevices()).filter(x => !x.missing && !x.refusal && x.owner !== vm.name)
	if (!free.length) throw new Error("No USB device of this node can be assigned. Plug one in, or see why in the node's view.")
	await dialog({
		title: `Add a USB device to ${vm.name}`, yes: "Add", values: {port: "", by: "id"},
		body: f => <>
			{f.select("port", "Device", free.map(x => [x.port!, join(x.product, x.id, x.port, x.vms && `also in ${x.vms.join(", ")}`)] as const), {required: true})}
			{f.select("by", "Select by", [["id", "Vendor and product, at any port"], ["port", "Port, with any device"]])}
			<Hint>While it has USB devices, the VM has no migration, HA or snapshots with memory.</Hint>
		</>,
		submit: ({port, by}) => patcher(vm)({edits: [...upgrade(latest(vm)), append("usb", by === "port" ? {port} : {id: free.find(x => x.port === port)!.id!})]}, []),
	})
}
