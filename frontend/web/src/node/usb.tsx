// The machine's USB devices.
import {api, hasStatus, type Schema} from "../api"
import {join} from "../format"
import {useEvents, useLoad} from "../ui/hooks"
import {Await, Section, Table} from "../ui/parts"

// usbDevices returns the node's USB devices, or an empty list on an older node.
export const usbDevices = (): Promise<Schema["USBDevice"][]> =>
	api("GET /v1/node/usb").catch(e => (hasStatus(e, 404) ? [] : Promise.reject(e)))

export function USB() {
	return (
		<Section title="USB devices">
			<Await from={useLoad(usbDevices, [useEvents("settings", "edited")], 5000)}>
				{all => (
					<Table
						head={["Port", "Device", "Speed", "Disks", "Assigned to", "Owner", "Assignable"]}
						none="None is plugged in."
						rows={all.map(d => [
							d.port,
							<>
								{d.product}
								<div class="hint">{join(d.id, d.serial)}</div>
							</>,
							d.speed,
							d.disks?.join(", "),
							d.vms?.join(", "),
							d.owner,
							<span class="long">{d.missing ? "not plugged in" : d.refusal ? `no: ${d.refusal}` : "yes"}</span>,
						])}
					/>
				)}
			</Await>
		</Section>
	)
}
