/// Finds the starts that follow their stops in a file that does not mark them, such as a table.
///
/// It goes by the file alone, so a repeated or resumed copy finds the same rows.
struct LateStarts {
    /// Rows of a CSV file among which `append --copy` finds late starts. For further ones only the server's
    /// receipts tell.
    private static let rowLimit: Int = 4_000_000

    /// The hash of the start time of each stopped event, by the hash of its id.
    private var stopped: [Int: Int] = [:]
    /// Hashes of the starts of an export. A log has the same one twice only on purpose.
    private var starts: Set<Int> = []
    private var lines: Set<UInt64> = []
    private var lastLine: UInt64 = 0

    /// Takes the rows in their order, and passes over those that it has seen.
    mutating func add(_ row: EventMembers, line: UInt64) {
        guard line > lastLine, !row.marksLateStarts else { return }
        lastLine = line
        let (id, times) = (row.uniqueID.hashValue, row.times)
        let start = (row.recordedTimes.first ?? times.first).hashValue
        let hasRoom = stopped.count + starts.count + lines.count < Self.rowLimit
        guard hasRoom, times.count < 2 else { return stopped[id] = hasRoom ? start : nil }
        let isReturn = row.isExported && !starts.insert(row.bytes.hashValue).inserted
        if stopped[id] == start, !isReturn { lines.insert(line) } else { stopped[id] = nil }
    }

    func contains(line: UInt64) -> Bool { lines.contains(line) }
}
