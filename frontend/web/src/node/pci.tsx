// The machine's PCI devices, and their entries in node.pci.
import {api, hasStatus, type Schema} from "../api"
import {join} from "../format"
import {changed} from "../state"
import {ask, dialog} from "../ui/dialog"
import {asName} from "../ui/form"
import {useEvents, useLoad} from "../ui/hooks"
import {Admin, Await, Buttons, Hint, Section, Table} from "../ui/parts"

type Device = Schema["PCIDevice"]

// pciDevices is empty on an older node.
export const pciDevices = (): Promise<Device[]> =>
	api("GET /v1/node/pci").catch(e => (hasStatus(e, 404) ? [] : Promise.reject(e)))

// reserve gives a device an entry in node.pci.
export const reserve = (device: string, body: Schema["PCIEntry"]) =>
	api("PUT /v1/node/pci/{device}", {device, body}).then(() => changed("settings"))

const uses = [
	["vm", "VMs"],
	["driver-vm", "A driver VM, from the node's next start on"],
	["none", "Nobody"],
	["node", "The node, which keeps it for its virtual functions"],
] as const

// A device with virtual functions stays with the node, whatever the form's default.
const useOf = (v: {use: string; vfs: string}) => (+v.vfs && v.use === "vm" ? "node" : v.use)

const edit = (d: Device) =>
	dialog({
		title: `Reserve ${d.address}`,
		yes: "Save",
		values: {name: d.name ?? "", use: (d.use as string) ?? "vm", vfs: String(d["wanted-vfs"] ?? 0)},
		body: f => (
			<>
				{f.text("name", "Name", asName)}
				{f.select("use", "For", uses)}
				{d["max-vfs"] &&
					f.number("vfs", "Virtual functions", 0, d["max-vfs"], {
						help: "SR-IOV. A change applies at the node's next start. With any, the node keeps the device, and VMs get those.",
					})}
				{d.driver && useOf(f.values) !== "node" && (
					<Hint>Ringo's driver {d.driver} gives it up, and the node loses its disks or NICs.</Hint>
				)}
			</>
		),
		submit: v =>
			reserve(d.address, {name: v.name, use: useOf(v), ...(d["max-vfs"] && {vfs: +v.vfs})} as Schema["PCIEntry"]),
	})

const release = (d: Device) =>
	ask(`Release ${d.name}?`, "If Ringo has a driver for it, that gets it at the node's next start.", "Release", () =>
		api("DELETE /v1/node/pci/{device}", {device: d.address}).then(() => changed("settings")),
	)

const isBridge = (d: Device): boolean => !!d.class?.startsWith("06")

const resets = {flr: "FLR", d3hot: "D3hot", bus: "bus", none: "none"}

const sriov = (d: Device) => (d.pf ? `VF of ${d.pf}` : d["max-vfs"] && `${d.vfs ?? 0} of ${d["max-vfs"]} VFs`)

export function PCI() {
	return (
		<Section title="PCI devices" look="pci">
			<Await from={useLoad(pciDevices, [useEvents("settings", "edited")], 5000)}>
				{all => (
					<Table
						head={["Address", "Device", "Class", "Group", "Reset", "SR-IOV", "Name", "Owner", "Assignable", ""]}
						none="The node lists none."
						rows={all.map(d => [
							d.address,
							<>
								{d.product}
								<div class="hint">{d.id}</div>
							</>,
							d.kind,
							d.group,
							d.reset && resets[d.reset],
							join(sriov(d), d.remark),
							join(d.name, d.vms && `assigned to ${d.vms.join(", ")}`),
							d.driver ? `driver ${d.driver}` : d.owner,
							<span class="long">{d.refusal ? `no: ${d.refusal}` : "yes"}</span>,
							<Buttons>
								{!d.missing && (d.name || !isBridge(d)) && (
									<Admin label={`Reserve ${d.address}`} run={() => edit(d)}>
										{d.name ? "Edit" : "Reserve"}
									</Admin>
								)}
								{d.name && (
									<Admin label={`Release ${d.name}`} run={() => release(d)}>
										Release
									</Admin>
								)}
							</Buttons>,
						])}
					/>
				)}
			</Await>
		</Section>
	)
}
