import Bytes
package import Records

/// A place that has a copy of the log, or may have one.
package struct LogCopy: Equatable, Sendable {
    /// Of two copies with the same end, the earlier kind is the easier to restore.
    package enum Kind: UInt8, CaseIterable, Sendable { case store, bucket, directory }

    package let kind: Kind
    /// The path or URL that `restore` takes.
    package let place: String
    package var cluster: Identifier = .unknown
    /// The first sequence that the copy lacks.
    package var nextSequence: UInt64 = 0
    /// When a backup was last written, or a store's cluster began. It orders different clusters.
    package var time: Timestamp = .absent
    /// The reason why the end is unknown, as in "cannot be read"; empty if it is known.
    package var problem: String = ""

    package init(_ kind: Kind, at place: String) { (self.kind, self.place) = (kind, place) }
}

/// The copies that one host has or can read.
package struct CopyReport: Equatable, Sendable {
    package let copies: [LogCopy]
    /// The words that `restore SOURCE` needs on that host, each after a space.
    package let restoreFlags: String

    package init(_ copies: [LogCopy], restoreFlags: String) {
        (self.copies, self.restoreFlags) = (copies, restoreFlags)
    }
}

/// Every copy of the log that the listed hosts know. All advice after the loss of a majority comes
/// from this list.
package struct KnownCopies {
    private struct Row {
        let host: String
        let copy: LogCopy

        var title: String {
            switch copy.kind {
            case .store: "the store of \(host)"
            case .bucket: copy.place
            case .directory: "\(copy.place) on \(host)"
            }
        }
    }

    /// The rows are in the order of the list of hosts.
    private var rows: [Row] = []
    private var restoreFlags: [String: String] = [:]
    /// Phrases about the hosts that have reported nothing.
    private var unknownHosts: [String] = []

    /// nil while a host that answers reports no copies, because its cluster may have a leader.
    package init?(_ host: EnrolmentHost, replies: [String: EnrolmentReply]) {
        let volumes = replies.values.compactMap(\.message?.volume) + [host.volume]
        let isMajorityLost = volumes.count(where: \.isVacant) > host.hosts.count / 2
        for name in host.hosts.contains(host.name) ? host.hosts : host.hosts + [host.name] {
            switch replies[name] {
            case .silent(let reason), .mismatched(let reason):
                unknownHosts.append("\(name) \(reason)")
            case .answered(let message) where message.release != host.release && isMajorityLost:
                unknownHosts.append("\(name) runs release \(message.release), and lists no copies")
            default:
                guard let report = name == host.name ? host.report : replies[name]?.message?.report
                else { return nil }
                restoreFlags[name] = report.restoreFlags
                for copy in report.copies { add(Row(host: name, copy: copy)) }
            }
        }
    }

    /// Hosts share a bucket, so only the best reading of each is kept.
    private mutating func add(_ row: Row) {
        guard let index = rows.firstIndex(where: { $0.title == row.title }) else {
            return rows.append(row)
        }
        let known = rows[index].copy
        if row.copy.problem.isEmpty, !known.problem.isEmpty || row.copy.time > known.time {
            rows[index] = row
        }
    }

    /// The longest copy of the cluster that was in use last.
    private var newest: Row? {
        let known = rows.filter(\.copy.problem.isEmpty)
        let cluster = known.max { $0.copy.time < $1.copy.time }?.copy.cluster
        return known.filter { $0.copy.cluster == cluster }.max {
            ($0.copy.nextSequence, $1.copy.kind.rawValue)
                < ($1.copy.nextSequence, $0.copy.kind.rawValue)
        }
    }

    /// Whether there are places that may have a copy, and none of them could be read.
    var areAllUnread: Bool { !rows.isEmpty && newest == nil }

    /// Sentences that list the copies with their ends, and say how to restore the newest.
    package var advice: String {
        let newest = newest
        let facts = rows.map { "\($0.title) \(Self.end(of: $0.copy, newest: newest?.copy))" }
        guard !facts.isEmpty else { return "The hosts know of no backup." }
        let list = "Copies of the log: \((facts + unknownHosts).joined(separator: "; "))."
        guard let newest else { return list }
        let isComplete = unknownHosts.isEmpty && rows.allSatisfy(\.copy.problem.isEmpty)
        return list + (isComplete ? "" : " A copy whose end is unknown may be the newest.")
            + " Only if the missing volumes are lost for good, \(steps(restoring: newest))"
    }

    private static func end(of copy: LogCopy, newest: LogCopy?) -> String {
        guard copy.problem.isEmpty else { return copy.problem }
        return
            (copy.nextSequence == 0 ? "has no events" : "ends at sequence \(copy.nextSequence - 1)")
            + (copy.cluster == newest?.cluster ? "" : " of an earlier cluster")
            + (copy.kind == .store ? "" : " (written \(RFC3339.text(copy.time).prefix(19))Z)")
    }

    /// A bucket is restored onto a remaining store, which is then set aside instead of emptied.
    private func steps(restoring row: Row) -> String {
        let stores = rows.filter { $0.copy.kind == .store }.map(\.host)
        let host = row.copy.kind == .bucket ? stores.first ?? row.host : row.host
        let command =
            "`daybook restore \(ShellWord.quoted(row.copy.place))\(restoreFlags[host] ?? "")`"
        let reason =
            switch row.copy.kind {
            case .store: ", which has the newest store."
            case .bucket: ", because the bucket has the newest backup."
            case .directory: ", which has the newest backup."
            }
        let others = stores.filter { $0 != host }
        return "run \(command) on \(host)\(reason)"
            + (stores.contains(host) ? " Stop its server for that, and start it afterwards." : "")
            + (others.isEmpty
                ? ""
                : " Then keep a copy of the store on \(others.joined(separator: " and ")) for "
                    + "`daybook recover`, and put an empty volume in its place.")
    }
}
