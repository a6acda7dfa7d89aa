import Bytes
package import Records

// Invariants:
// - names are distinct, and a hold's scope never changes
// - nothing is added to a state table without case holds, so older logs keep their digests

/// The case holds in force.
package struct CaseHolds: Equatable, Sendable {
    /// In the order of their names' bytes.
    package fileprivate(set) var rows: [CaseHoldRow] = []
    /// The entry that last added or released one; zero while there is none.
    package fileprivate(set) var changedAt: LogIndex = .zero

    package var isEmpty: Bool { rows.isEmpty }

    package subscript(name: [UInt8]) -> CaseHold? { rows.first { $0.hold.name == name }?.hold }

    /// The scopes that a compaction step must keep. `end` is the first sequence after the step's
    /// entry.
    func scopes(before end: Sequence) -> HeldScopes {
        isEmpty ? .empty : HeldScopes(rows.map(\.hold.scope), changedAt: changedAt, end: end)
    }

    /// Adjusts the holds to a restored log that ends with the entry `last`.
    mutating func restore(through last: LogIndex) { changedAt = min(changedAt, last) }
}

extension Retention {
    private static let caseSectionTag: UInt8 = StateSection.caseHolds.rawValue

    mutating func add(_ hold: CaseHold, author: TokenID, at header: EntryHeader) {
        guard cases[hold.name] == nil else { return }
        let offset: Int = cases.rows.partitionPoint {
            $0.hold.name.lexicographicallyPrecedes(hold.name)
        }
        cases.rows.insert(CaseHoldRow(hold, author: author, since: header.timestamp), at: offset)
        cases.changedAt = header.index
        change()
    }

    mutating func removeCaseHold(_ name: [UInt8], at header: EntryHeader) {
        guard cases[name] != nil else { return }
        cases.rows.removeAll { $0.hold.name == name }
        cases.changedAt = cases.isEmpty ? .zero : header.index
        releasedHold(at: header.index)
    }

    func appendCaseSection(to bytes: inout [UInt8]) {
        let step: HeldScopes = open?.cases ?? .empty
        guard !cases.isEmpty || !step.isEmpty else { return }
        bytes.append(Self.caseSectionTag)
        CaseHoldRow.append(cases.rows, to: &bytes)
        bytes.append(littleEndian: cases.changedAt.value)
        bytes.append(littleEndian: UInt32(step.scopes.count))
        for scope in step.scopes { scope.append(to: &bytes) }
        bytes.append(littleEndian: step.changedAt.value)
        bytes.append(littleEndian: step.end.value)
    }

    mutating func readCaseSection(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) {
        guard cursor.remaining > 0, bytes[cursor.offset] == Self.caseSectionTag else { return }
        _ = try cursor.take(1)
        cases.rows = try CaseHoldRow.list(&cursor, bytes)
        cases.changedAt = LogIndex(try cursor.counter(bytes))
        var scopes: [HoldScope] = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            scopes.append(try HoldScope(&cursor, bytes))
        }
        let step = HeldScopes(
            scopes, changedAt: LogIndex(try cursor.counter(bytes)),
            end: Sequence(try cursor.counter(bytes)))
        guard open != nil || step.isEmpty else { throw ByteDefect(offset: cursor.offset) }
        open?.cases = step
    }
}
