import Bytes

/// A complete export of Daybook whose table does not have every text as it was recorded.
package struct AlteredExport: Equatable, Sendable {
    /// The sequence of the export's newest event. A log that has this event has all before it.
    package let sequence: UInt64
    package let leafHash: String
}

/// The rows of Daybook's own CSV export: tells events from other rows, and compares them with the
/// closing row.
package struct ExportRows {
    enum Kind: Equatable {
        case event
        /// A closing row, a repeated header, or a revision without content.
        case other
        case fault(String)
    }

    /// The rows up to a closing row. A file has several parts if exports were joined.
    private struct Part {
        var rowCount: UInt64 = 0
        /// Texts that had apostrophes against formulas.
        var guardedCount: UInt64 = 0
        var hasCut: Bool = false
        var sequence: UInt64?
        var leafHash: [UInt8] = []
    }

    /// Warnings about closing rows. Further ones are not shown.
    private static let warningLimit: Int = 20

    private let width: Int
    /// Also the column of the closing text.
    private let sequence: Int
    private let leafHash: Int
    private let removed: Int?
    private let notesCut: Int?
    private var part: Part = .init()
    /// Whether reading began within the part, so that its counts say nothing.
    private var isResumed: Bool
    private var closedCount: UInt64 = 0
    private var removedCount: UInt64 = 0
    private var closingWarnings: [String] = []
    private var firstAltered: AlteredExport?

    /// nil if `header` is not that of an export.
    package init?(header: [String], isResumed: Bool) {
        // A spreadsheet may have changed the order of the columns, or how they are written.
        let keys: [ColumnKey] = header.map { ColumnKey($0) }
        func column(_ name: String) -> Int? { keys.firstIndex(of: ColumnKey(name)) }
        guard let sequence: Int = column("sequence"), let leafHash: Int = column("leaf_hash"),
            column("revision") != nil, column("recorded_at_utc") != nil
        else { return nil }
        width = header.count
        self.sequence = sequence
        self.leafHash = leafHash
        removed = column("removed")
        notesCut = column("notes_cut")
        self.isResumed = isResumed
    }

    package static func isAdministrative(_ header: [String]) -> Bool {
        header.starts(with: ["sequence", "recorded_at_utc", "action", "subject", "details"])
    }

    /// Known at the end of the file.
    var altered: AlteredExport? { closedCount == 1 && part.rowCount == 0 ? firstAltered : nil }

    /// Takes a row that is not blank. `isEnded`: by a line end.
    mutating func read(_ cells: [TableRows.Cell], _ bytes: [UInt8], isEnded: Bool) -> Kind {
        func cell(_ column: Int?) -> ArraySlice<UInt8> {
            guard let column, column < cells.count else { return [] }
            return bytes[cells[column].range]
        }
        let first: ArraySlice<UInt8> = cell(sequence)
        if first.starts(with: "End of the export: ".utf8)
            || first.starts(with: "To be continued: ".utf8)
        {
            close(TableRows.text(cells[sequence], bytes))
            return .other
        }
        if cell(leafHash).elementsEqual("leaf_hash".utf8) { return .other }
        part.rowCount += 1
        guard isEnded || cells.count >= width else { return .fault(EventFile.unfinished) }
        part.guardedCount += UInt64(cells.count { isGuarded($0, bytes) })
        guard cell(removed).isEmpty else {
            removedCount += 1
            return .other
        }
        if let number = UInt64(String(decoding: first, as: UTF8.self)),
            number >= part.sequence ?? 0
        {
            (part.sequence, part.leafHash) = (number, Array(cell(leafHash)))
        }
        guard cell(notesCut).isEmpty else {
            part.hasCut = true
            return .fault(
                "the export has only the beginning of its notes: export with --format ndjson")
        }
        return .event
    }

    private func isGuarded(_ cell: TableRows.Cell, _ bytes: [UInt8]) -> Bool {
        // Doubled quotes make no difference.
        cell.range.count <= EventFile.eventBytes
            && FormulaGuard.removed(from: bytes[cell.range]) != nil
    }

    /// Reads `End of the export: 4 rows, sequences 0 to 3; texts changed for spreadsheets: 3, …`.
    private mutating func close(_ text: String) {
        defer { (part, isResumed, closedCount) = (Part(), false, closedCount + 1) }
        let clauses: [String] = text.split(ascii: ";")
        func number(_ clause: String?) -> UInt64? {
            guard let clause else { return nil }
            return UInt64(String(clause.drop { !$0.isNumber }.prefix { $0.isNumber }))
        }
        if text.hasPrefix("To be continued") { warn("the export continues in another file") }
        if clauses.contains(where: { $0.hasPrefix(" INCOMPLETE") }) {
            warn("the export says that it is incomplete: revisions were removed from its log")
        }
        guard !isResumed, let stated: UInt64 = number(clauses.first) else { return }
        guard stated == part.rowCount else {
            return warn(
                "the export had \(Counted.text(stated, "row")), but the file has \(part.rowCount)")
        }
        let changed: UInt64 = number(clauses.first { $0.hasPrefix(" texts changed") }) ?? 0
        guard changed != part.guardedCount || part.hasCut else { return }
        warn(
            "the export has texts that cannot be restored for certain: with control characters, an "
                + "apostrophe of their own before = + - @, or cut. An export with --format ndjson "
                + "has them unchanged")
        firstAltered = part.sequence.map {
            AlteredExport(sequence: $0, leafHash: String(decoding: part.leafHash, as: UTF8.self))
        }
    }

    private mutating func warn(_ text: String) {
        if closingWarnings.count < Self.warningLimit { closingWarnings.append(text) }
    }

    func warnings(isAtEnd: Bool) -> [String] {
        var warnings: [String] = closingWarnings
        guard isAtEnd else { return warnings }
        if closedCount == 0 || part.rowCount > 0 {
            warnings.append(
                "the export has no closing row: it is truncated or was edited, so events may be "
                    + "missing, unless it was made with --no-closing-row")
        }
        if removedCount > 0 {
            warnings.append(
                "\(Counted.text(removedCount, "row")) of erased, compacted or expired revisions "
                    + "left out: the export has no content for them")
        }
        return warnings
    }
}
