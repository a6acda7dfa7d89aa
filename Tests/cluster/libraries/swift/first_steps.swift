// A new user's program: it posts an event and a job, and prints the log.

import DaybookClient

func importOrders() async throws -> Int { 1_200 }

let daybook = try Client()

let exact = try JSONValue(parsing: "[1.10, 123456789012345678901234567890123456789012345, 1e999]")
try await daybook.post(Event(id: "first", script: "Check", file: "Orders.fmp12", notes: [exact]))
try await daybook.run("Import orders", file: "Orders.fmp12") { run in
    run.note(["rows": try await importOrders()])
}

for try await case .event(let event) in daybook.replay() {
    print(event.script, event.outcome, event.notes)
}
