import CommandLine
import Linux

/// Sends the runs that wait for one connection, oldest first, and removes those that are recorded.
final class SpoolSender {
    enum Scope {
        /// Only runs that no other process takes care of.
        case unattended
        /// Also runs that others are sending, and the starts of running jobs.
        case all
        /// Also ended runs that were refused, or are meant for another connection.
        case adopting
    }

    /// A request is sent when it has this many runs, each of which needs a descriptor, or bytes.
    private static let batchRuns: Int = 64
    private static let batchBytes: Int = 512 * 1_024

    /// Runs that were recorded to their end, and that no other sender has counted.
    private(set) var sentCount: Int = 0

    private let spool: Spool
    private let client: JobClient
    private let scope: Scope
    private var identities: [String: String?] = [:]
    private var batch: [(entry: SpoolEntry, events: [[UInt8]])] = []
    private var batchByteCount: Int = 0

    init(_ spool: Spool, _ client: JobClient, scope: Scope) {
        self.spool = spool
        self.client = client
        self.scope = scope
    }

    /// One pass over the spool. Throws if something has to be sent again.
    func sendWaiting() throws {
        defer { clearBatch() }
        var foreignKeys: Set<Substring> = []
        var failure: CommandFailure?
        for name in try spool.list() where isInScope(name) {
            let key: Substring = name.split(separator: "-").last ?? ""
            guard !foreignKeys.contains(key), let entry = try spool.open(name) else { continue }
            if scope != .adopting || entry.state != .ended,
                try !accepts(entry.record.destination, asksGateway: true)
            {
                if scope != .adopting { foreignKeys.insert(key) }
                continue
            }
            if scope == .unattended {
                guard entry.state != .owned, try spool.claim(entry) else { continue }
            }
            add(entry)
            if batch.count >= Self.batchRuns || batchByteCount >= Self.batchBytes {
                failure = try sendBatch() ?? failure
            }
        }
        if let failure = try sendBatch() ?? failure { throw failure }
    }

    /// Notes who the token is, so that its successor can be recognised after it has been revoked.
    func learnIdentity() throws(CommandFailure) {
        guard let hash = client.destination.tokenHash else { return }
        _ = try identity(of: hash, asksGateway: true)
    }

    func accepts(_ destination: SpoolDestination, asksGateway: Bool) throws(CommandFailure) -> Bool
    {
        try destination.accepts(client.destination) { (hash: String) throws(CommandFailure) in
            try identity(of: hash, asksGateway: asksGateway)
        }
    }

    private func isInScope(_ name: String) -> Bool {
        name.hasSuffix(Spool.Suffix.run) || name.hasSuffix(Spool.Suffix.dropped)
            || scope == .adopting && name.hasSuffix(Spool.Suffix.refused)
    }

    private func identity(of hash: String, asksGateway: Bool) throws(CommandFailure) -> String? {
        if let known = identities[hash] { return known }
        let path: String = spool.path(of: hash + Spool.Suffix.identity)
        var found: String? = (try? SmallFile.read(path, limit: 4_096)).map {
            String(decoding: $0, as: UTF8.self)
        }
        if found == nil, hash == client.destination.tokenHash {
            guard asksGateway else { return nil }
            found = try client.identity()
            // Without the file, the next process asks again.
            if let found { try? SmallFile.writeDurably(path, Array(found.utf8)) }
        }
        identities[hash] = .some(found)
        return found
    }

    private func add(_ entry: SpoolEntry) {
        var run: JobRun = entry.record.run
        if let dropped = entry.record.dropped {
            // Dated anew, so that monitors take it as news however long it has waited.
            run.stop = JobRun.Stop(
                time: run.startTime, note: JobNote.dropped(dropped, reportedAt: JobRun.now))
        }
        let events: [[UInt8]] = run.events(
            application: client.destination.application, isLost: entry.state == .ended)
        batch.append((entry, events))
        batchByteCount += events.reduce(0) { $0 + $1.count }
    }

    /// Returns why some runs were deferred, and throws that if all were.
    private func sendBatch() throws -> CommandFailure? {
        guard !batch.isEmpty else { return nil }
        defer { clearBatch() }
        let deliveries: [RunDelivery] = client.post(batch.map(\.events))
        for (entry, delivery) in zip(batch.map(\.entry), deliveries) where entry.isComplete {
            try settle(entry, delivery)
        }
        let failures: [CommandFailure] = deliveries.compactMap(\.failure)
        if failures.count == deliveries.count { throw failures[0] }
        return failures.first
    }

    private func settle(_ entry: SpoolEntry, _ delivery: RunDelivery) throws(SystemError) {
        switch delivery {
        case .recorded where entry.record.dropped != nil:
            try SpoolLimit.removeReport(entry, from: spool)
        case .recorded:
            if try spool.remove(entry.name) { sentCount += 1 }
        case .refused(let reason):
            try spool.setAside(
                entry.name, as: Spool.Suffix.refused, because: "it was refused: \(reason)")
        case .deferred: break
        }
    }

    private func clearBatch() {
        batch = []
        batchByteCount = 0
    }
}
