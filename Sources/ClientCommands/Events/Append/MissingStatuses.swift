/// Finds rows that count as ok, but lack the status with which most such rows say so.
struct MissingStatuses {
    struct Rows {
        private(set) var count: UInt64 = 0
        private(set) var firstLine: UInt64 = 0

        fileprivate mutating func add(line: UInt64) {
            if count == 0 { firstLine = line }
            count += 1
        }
    }

    /// Members that are followed. Further ones are not.
    private static let memberLimit: Int = 10

    private var rowCount: UInt64 = 0
    private var newRows: Rows = .init()
    private var members: [(name: String, goodCount: UInt64, lacking: Rows)] = []

    /// Adds a row that counts as ok. Only new ones are reported, or each import of a growing log would warn.
    mutating func add(_ statuses: [(name: String, isGood: Bool)], line: UInt64, isNew: Bool) {
        for (name, _) in statuses
        where members.count < Self.memberLimit && !members.contains(where: { $0.name == name }) {
            members.append((name, 0, newRows))
        }
        for index in members.indices {
            let status = statuses.first { $0.name == members[index].name }
            if status?.isGood == true { members[index].goodCount += 1 }
            if status == nil, isNew { members[index].lacking.add(line: line) }
        }
        rowCount += 1
        if isNew { newRows.add(line: line) }
    }

    var found: [(name: String, rows: Rows)] {
        members.filter { 2 * $0.goodCount >= rowCount && $0.lacking.count > 0 }
            .map { ($0.name, $0.lacking) }
    }
}
