package import Bytes
package import Ledger
package import Records

/// A directory command on its way to the leader: an id for the answer, the stored record of its
/// administrative event, and the command.
package struct CommandRequest: Equatable, Sendable {
    /// Bytes of a command. A longer one is malformed.
    static let byteLimit = 128 * 1_024
    /// The same for an `ErasureBatch`.
    static let batchByteLimit: Int = 3 * byteLimit
    /// Sequences that the record of an erasure lists. Older events are not named.
    package static let erasedSequenceLimit = 1_000

    package let id: UInt64
    /// The stored record, its salt still zero.
    package let record: [UInt8]
    package let command: DirectoryCommand
    /// `Directory.basis` as the gateway knew it. The leader refuses the command if its own differs.
    package var basis: [UInt8]?

    package init(id: UInt64, record: [UInt8], command: DirectoryCommand, basis: [UInt8]? = nil) {
        self.basis = basis
        self.id = id
        self.record = record
        self.command = command
    }

    package init(_ payload: Range<Int>, _ bytes: Span<UInt8>) throws(ByteDefect) {
        guard payload.count <= Self.batchByteLimit else {
            throw ByteDefect(offset: payload.lowerBound)
        }
        var cursor = ByteCursor(payload)
        id = try cursor.integer(bytes)
        let place = try cursor.counted(bytes)
        let record = bytes.copy(place)
        guard Self.isAdministration(record) else { throw ByteDefect(offset: place.lowerBound) }
        self.record = record
        command = try DirectoryCommand(&cursor, bytes)
        if cursor.remaining > 0 { basis = bytes.copy(try cursor.counted(bytes)) }
        try cursor.finish()
        if case .eraseBatch = command.change { return }
        guard payload.count <= Self.byteLimit else { throw ByteDefect(offset: payload.lowerBound) }
    }

    /// Whether these are the bytes of one administrative event.
    static func isAdministration(_ record: [UInt8]) -> Bool {
        guard let view = try? RecordView(decoding: record.span, at: 0, end: record.count) else {
            return false
        }
        return view.resource == .administration && view.range.upperBound == record.count
    }

    /// Whether a leader can put it into the log, and every node and gateway can act on it there.
    package var isWithinLimits: Bool {
        // The leader puts the mark of the unique_id into the record, in hexadecimal.
        let markBytes = 2 * Digest.byteCount
        switch command.change {
        case .look(let uniqueID): return uniqueID.isEmpty || recordCanGrow(by: markBytes)
        case .addHold, .removeHold: return recordCanGrow(by: markBytes)
        case .erase, .eraseBatch:
            // A sequence has 19 digits at most, and a comma.
            let listBytes = ",\"sequences\":[]".utf8.count + 20 * Self.erasedSequenceLimit
            return recordCanGrow(by: markBytes + listBytes)
        case .eraseRecords(let order): return recordCanGrow(by: markBytes + order.addedBytes)
        case .compact(let order): return order.isValid
        case .directory(.createSubscription(let row)):
            // A query counts its conditions in one byte.
            return row.filters.count <= UInt8.max
        case .directory(.monitor(.addQuietTime(_, let time))): return time.isWithinLimits
        case .directory(.monitor(let change)): return change.definition?.isWithinLimits ?? true
        case .directory(.changeSink(_, .update(let update))):
            return update.filters?.count ?? 0 <= UInt8.max
        case .createToken, .revokeToken, .directory, .setRetention, .addCaseHold, .removeCaseHold,
            .stopCompaction:
            return true
        }
    }

    private func recordCanGrow(by byteCount: Int) -> Bool {
        guard let view = try? RecordView(decoding: record.span, at: 0, end: record.count) else {
            return false
        }
        // The leader copies these as text, which would make invalid UTF-8 longer.
        let isText = [view.application, view.writtenBy, view.uniqueID].allSatisfy {
            UTF8Validation.firstDefect(record.span, in: $0) == nil
        }
        return isText && record.count + byteCount <= Limits.recordBytes
    }

    /// The application for which the author acts, as the record says it.
    package var application: String {
        guard let view = try? RecordView(decoding: record.span, at: 0, end: record.count) else {
            preconditionFailure("a command's record was not checked")
        }
        return String(decoding: record[view.application], as: UTF8.self)
    }

    package func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: id)
        payload.append(counted: record)
        command.append(to: &payload)
        if let basis { payload.append(counted: basis) }
    }
}

/// What became of a command.
package struct CommandReply: Equatable, Sendable {
    package enum Outcome: Equatable, Sendable {
        case done(CommandAnswer)
        /// No such token, or it is not one that can be changed so.
        case unknownToken
        /// Its author's token is not an administrator's, or is revoked.
        case refused
        /// Nothing was appended: this node does not lead.
        case none
        /// This node proposed it and does not know what became of it.
        case unknown
        /// No event or hold has this unique_id.
        case unknownID
        /// A run of compactions is under way already.
        case running
        /// The unique_id is under a legal hold.
        case held
        /// The unique_id was erased.
        case closed
        /// There are as many holds as there may be.
        case full
        /// The directory does not take the change.
        case objected(DirectoryObjection)
        /// Of an `ErasureBatch`.
        case erasures(ErasureResults)
        /// A case hold covers a revision of the unique_id.
        case heldForCase(name: [UInt8])
    }

    package let id: UInt64
    package let outcome: Outcome

    package init(id: UInt64, outcome: Outcome) {
        self.id = id
        self.outcome = outcome
    }

    package init(_ payload: Range<Int>, _ bytes: Span<UInt8>) throws(ByteDefect) {
        var cursor = ByteCursor(payload)
        id = try cursor.integer(bytes)
        switch try cursor.integer(bytes, as: UInt8.self) {
        case 0: outcome = .done(try CommandAnswer(&cursor, bytes))
        case 2: outcome = .unknownToken
        case 3: outcome = .refused
        case 4: outcome = .none
        case 5: outcome = .unknown
        case 6: outcome = .unknownID
        case 7: outcome = .running
        case 8: outcome = .held
        case 9: outcome = .closed
        case 10: outcome = .full
        case 11:
            guard let objection = DirectoryObjection(rawValue: try cursor.integer(bytes)) else {
                throw ByteDefect(offset: cursor.offset - 1)
            }
            outcome = .objected(objection)
        case 12: outcome = .erasures(try ErasureResults(&cursor, bytes))
        case 13: outcome = .heldForCase(name: try CaseHold.readName(&cursor, bytes))
        default: throw ByteDefect(offset: cursor.offset)
        }
        try cursor.finish()
    }

    package func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: id)
        switch outcome {
        case .done(let answer):
            payload.append(0)
            answer.append(to: &payload)
        case .unknownToken: payload.append(2)
        case .refused: payload.append(3)
        case .none: payload.append(4)
        case .unknown: payload.append(5)
        case .unknownID: payload.append(6)
        case .running: payload.append(7)
        case .held: payload.append(8)
        case .closed: payload.append(9)
        case .full: payload.append(10)
        case .objected(let objection): payload.append(contentsOf: [11, objection.rawValue])
        case .erasures(let results):
            payload.append(12)
            results.append(to: &payload)
        case .heldForCase(let name):
            payload.append(13)
            payload.append(counted: name)
        }
    }
}
