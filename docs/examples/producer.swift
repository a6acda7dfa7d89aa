// Records an event and a job. While Daybook cannot be reached, they wait in this program's own folder.

import DaybookClient

let client = try Client(spool: "producer-spool")

let event = Event(script: "Open shop", file: "Orders.fmp12", notes: [["outcome": "ok"]])
let receipt = try await client.post(event)
print(receipt.id, receipt.spooled ? "waits in the spool" : "is recorded")

try await client.run("Import orders", file: "Orders.fmp12") { run in
    // Your job goes here. An error records the run as failed.
    let orders = ["A-17", "A-18", "A-19"]
    run.note(["rows": orders.count])
}
