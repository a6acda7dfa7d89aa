package import Bytes
import Columns
import Crypto
import Ledger
import Records
import Replica
import SegmentLog
import Transparency
import TreeFiles

/// Two expiries of a whole node, cut anywhere: merged outputs, the index, the tree, the sweep.
package struct ExpiryCrashScript: CrashScript {
    private enum Step {
        case post(String, note: Int)
        case hold
        case expire
    }

    package struct Run {
        /// Steps that were acknowledged.
        fileprivate var doneCount: Int = 0
    }

    /// The audit events that are left, as `unique_id/revision`.
    package struct Found: Equatable, CustomStringConvertible {
        fileprivate let events: [String]

        package var description: String { events.joined(separator: " ") }
    }

    private static let held: String = "aschenputtel"
    private static let others: [String] = ["dornroeschen", "schneewittchen"]

    private let prepared: [Step]
    private let steps: [Step]
    private let settings: ReplicaSettings

    package init(seed: UInt64) {
        var random = RandomSource(seed: seed)
        var note: Int = 0
        func posts(_ count: Int) -> [Step] {
            (0..<count).map { _ in
                note += 1
                return .post(random.pick(Self.others + [Self.held]), note: note)
            }
        }
        prepared = posts(2) + [.post(Self.held, note: 0), .hold] + posts(3 + random.below(4))
        steps = [.expire] + posts(2) + [.expire]
        var settings = ReplicaSettings()
        settings.log = LogSettings(segmentBytes: 2_048)
        settings.compactionSegments = 1 + random.below(3)
        settings.columns = ColumnSettings()
        self.settings = settings
    }

    package func run(on disk: SimulatedDisk, begin: () -> Void) throws -> Run {
        Run(doneCount: try LoneNode.run(prepared, steps, on: disk, settings, begin: begin, perform))
    }

    private func perform(_ step: Step, _ number: UInt64, on node: inout LoneNode) throws {
        switch step {
        case .post(let id, let note): try node.post(id, note: note)
        case .hold:
            try node.command(
                number, .addHold(NamedID(uniqueID: Array(Self.held.utf8)), reason: "r"))
        case .expire:
            try node.command(number, .compact(CompactionOrder(policy: .expire, sealsFirst: true)))
        }
    }

    package func recover(_ disk: SimulatedDisk) throws -> Found {
        try found(by: LoneNode(on: disk, settings: settings))
    }

    private func found(by node: LoneNode) throws -> Found {
        let rows: [LogAudit.Row] = try LogAudit(of: node.replica.catalogue, on: node.disk).rows
            .filter { !$0.isAdministration && $0.remains != .expired }
        let ids: [String] = rows.map { String(decoding: $0.uniqueID, as: UTF8.self) }
        try node.checkFiles(lacking: Self.others.filter { !ids.contains($0) })
        try checkTree(of: node)
        return Found(
            events: zip(ids, rows).map {
                "\($0)/\($1.revision)" + ($1.remains == .whole ? "" : "?")
            })
    }

    /// The tree's files have the root that the archive alone gives.
    private func checkTree(of node: LoneNode) throws {
        let archive: Manifest = node.replica.catalogue.archive
        let disk = SimulatedDisk(copying: node.disk)
        var roots: [TreeRoot] = []
        for var tree in [try EventTree(on: disk), EventTree()] {
            if !roots.isEmpty { try disk.remove(disk.names.filter { $0.hasPrefix("tree") }) }
            while try tree.appendNext(of: archive, on: disk) { try tree.store(on: disk) }
            roots.append(try tree.root(size: archive.nextSequence.value, on: disk))
        }
        guard roots[0] == roots[1] else { throw Violation("a rebuilt tree has another root") }
    }

    /// The events that must be found when the first `count` steps were done and no others.
    private func expected(_ count: Int) -> [String] {
        var events: [(id: String, revision: Int)] = []
        for step in (prepared + steps).prefix(count) {
            switch step {
            case .post(let id, _): events.append((id, events.count { $0.id == id } + 1))
            case .hold: break
            case .expire: events.removeAll { $0.id != Self.held }
            }
        }
        return events.map { "\($0.id)/\($0.revision)" }
    }

    package func defect(in found: Found, after run: Run) -> String? {
        // The step that was cut may have become durable.
        if [run.doneCount, run.doneCount + 1].contains(where: { expected($0) == found.events }) {
            return nil
        }
        return "found \(found) after step \(run.doneCount) and not \(expected(run.doneCount))"
    }

    package func goOn(_ disk: SimulatedDisk, random: inout RandomSource) throws -> Found {
        var node = try LoneNode(on: disk, settings: settings)
        try node.post("later", note: 1_000 + random.below(1_000))
        return try found(by: node)
    }
}
