// Uses one client from many tasks, and cancels reads that wait for the server.

import DaybookClient

let daybook = try Client()
dump(daybook)

let sequences = try await withThrowingTaskGroup(of: Int?.self) { group in
    for _ in 0..<300 {
        group.addTask { try await daybook.post(Event(script: "Task", file: "f")).sequence }
    }
    var sequences: Set<Int?> = []
    for try await sequence in group { sequences.insert(sequence) }
    return sequences
}
print("posted", sequences.count)

// More readers than the client has places for short requests, or Swift has threads.
let (arrivals, arrived) = AsyncStream<Void>.makeStream()
let readers = (0..<40).map { _ in
    Task {
        for try await _ in daybook.replay(follow: true, query: "script:Last") { arrived.yield() }
    }
}
let subscriber = Task {
    try await daybook.subscribe("copy", query: "script:Last") { rows in
        if case .event = rows[0] { arrived.yield() }
    }
}
try await daybook.post(Event(script: "Last", file: "f"))
for await _ in arrivals.prefix(readers.count + 1) {}

// A job that is cancelled still records its stop.
let job = Task {
    try await daybook.run("Cancelled", id: "job") { _ in
        try await Task.sleep(for: .seconds(3_600))
    }
}
while try await daybook.event("job") == nil {}

var cancelled = 0
for task in readers + [subscriber, job] {
    task.cancel()
    do { try await task.value } catch is CancellationError { cancelled += 1 }
}
print("cancelled", cancelled)
print("job", try await daybook.history("job").map(\.outcome))
