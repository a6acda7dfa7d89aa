package import Bytes
import Columns
import Crypto
import Ledger
import PeerWire
import Records
import Replica
import SegmentLog

/// Runs of compactions, and an erasure or the deletion of a user, of a whole node, cut anywhere: inputs
/// and outputs, places, index tables, manifest, sweep.
package struct CompactionCrashScript: CrashScript {
    private enum Step {
        case post(String, note: Int)
        case compact
        case erase
        case createUser
        case deleteUser
    }

    package struct Run {
        /// Steps that were acknowledged.
        fileprivate var doneCount = 0
    }

    /// What is left of each event, in order of sequences.
    package struct Found: Equatable, CustomStringConvertible {
        fileprivate enum Row: Character {
            case whole = "r"
            case compacted = "c"
            case erased = "e"
            case administration = "a"
        }

        fileprivate let rows: [Row]

        package var description: String { String(rows.map(\.rawValue)) }
    }

    private static let secret = "rumpelstilzchen"
    private static let ids = ["a", "b", secret]
    private static let user = UserRow(id: UserID(7), email: "rapunzel@example.com")

    private let prepared: [Step]
    private let steps: [Step]
    private let settings: ReplicaSettings

    package init(seed: UInt64) {
        var random = RandomSource(seed: seed)
        var note = 0
        func posts(_ count: Int) -> [Step] {
            (0..<count).map { _ in
                note += 1
                return .post(random.pick(Self.ids), note: note)
            }
        }
        // Its first event is there to be erased.
        prepared = [.post(Self.secret, note: 0), .createUser] + posts(4 + random.below(5))
        var steps: [Step] = [.compact] + posts(1 + random.below(2)) + [.erase]
        if random.below(2) == 0 { steps.swapAt(0, steps.count - 1) }
        // The closed unique_id is tried for certain.
        note += 1
        steps += [.post(Self.secret, note: note)] + posts(random.below(2)) + [.compact]
        var settings = ReplicaSettings()
        settings.log = LogSettings(segmentBytes: 1_024)
        settings.compactionSegments = 1 + random.below(3)
        settings.columns = ColumnSettings()
        self.settings = settings
        let isOfUser = random.below(2) == 0
        self.steps = steps.map { step in
            if case .erase = step, isOfUser { .deleteUser } else { step }
        }
    }

    package func run(on disk: SimulatedDisk, begin: () -> Void) throws -> Run {
        Run(doneCount: try LoneNode.run(prepared, steps, on: disk, settings, begin: begin, perform))
    }

    private func perform(_ step: Step, _ number: UInt64, on node: inout LoneNode) throws {
        switch step {
        case .post(let id, let note): try node.post(id, note: note)
        case .compact:
            try node.command(
                number, .compact(CompactionOrder(policy: .latest, sealsFirst: true)))
        case .erase:
            try node.command(number, .erase(uniqueID: Array(Self.secret.utf8), reason: "r"))
        case .createUser: try node.command(number, .directory(.createUser(Self.user)))
        case .deleteUser: try node.command(number, .directory(.deleteUser(Self.user.id)))
        }
    }

    // MARK: What is found

    package func recover(_ disk: SimulatedDisk) throws -> Found {
        try found(by: LoneNode(on: disk, settings: settings))
    }

    private func found(by node: LoneNode) throws -> Found {
        try checkFiles(of: node)
        var rows: [Found.Row] = []
        try node.readRecords { stored, bytes in
            switch stored.resource {
            case .auditEvent: rows.append(.whole)
            case .administration:
                // `checkFiles` has checked the removal records.
                let view = try RecordView(
                    decoding: bytes, at: stored.range.lowerBound, end: stored.range.upperBound)
                let action = String(decoding: bytes.copy(view.uniqueID), as: UTF8.self)
                if action != RemovalRecord.action, action != CompactionOrder.endAction {
                    rows.append(.administration)
                }
            case .stub: rows.append(.compacted)
            case .erased: rows.append(.erased)
            case .expired, .pruned: throw Violation("an event has expired")
            }
        }
        return Found(rows: rows)
    }

    private func checkFiles(of node: LoneNode) throws {
        var secrets: [String] = []
        if !node.replica.ledger.retention.erased.isEmpty { secrets.append(Self.secret) }
        if node.replica.ledger.directory.users.isEmpty { secrets.append(Self.user.email) }
        try node.checkFiles(lacking: secrets)
    }

    /// What must be found when the first `count` steps were done and no others.
    private func expected(_ count: Int) -> [Found.Row] {
        var rows: [Found.Row] = []
        var newest: [String: Int] = [:]
        var secrets: [Int] = []
        var isErased = false
        for step in (prepared + steps).prefix(count) {
            switch step {
            case .post(let id, _):
                // A closed id takes nothing more.
                if id == Self.secret, isErased { continue }
                if id == Self.secret { secrets.append(rows.count) }
                newest[id] = rows.count
                rows.append(.whole)
            case .compact:
                for place in rows.indices
                where rows[place] == .whole && !newest.values.contains(place) {
                    rows[place] = .compacted
                }
                rows.append(.administration)
            case .erase:
                isErased = true
                for place in secrets { rows[place] = .erased }
                rows.append(.administration)
            case .createUser, .deleteUser: rows.append(.administration)
            }
        }
        return rows
    }

    package func defect(in found: Found, after run: Run) -> String? {
        // The step that was cut may have become durable.
        let isAllowed = [run.doneCount, run.doneCount + 1].contains {
            expected($0) == found.rows
        }
        return isAllowed
            ? nil
            : "found \(found) after step \(run.doneCount) and not "
                + "\(Found(rows: expected(run.doneCount)))"
    }

    package func goOn(_ disk: SimulatedDisk, random: inout RandomSource) throws -> Found {
        var node = try LoneNode(on: disk, settings: settings)
        try node.post("later", note: 1_000 + random.below(1_000))
        return try found(by: node)
    }
}
