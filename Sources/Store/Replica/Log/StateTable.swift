import Bytes
import Crypto
package import Ledger
package import Reading
package import Records
package import RevisionTables
package import SegmentLog

/// The bytes of a state table: whose it is, then the ledger's state.
package enum StateTable {
    /// "DAYBKSTA"
    private static let magic: UInt64 = 0x4154_534b_4259_4144
    package static func encode(_ ledger: Ledger, clusterID: Identifier) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: magic)
        bytes.append(littleEndian: ledger.stateFormat.rawValue)
        bytes.append(littleEndian: UInt32(0))
        clusterID.append(to: &bytes)
        ledger.appendState(to: &bytes)
        return bytes
    }

    /// Whether the table is of a log with rules 4 or later, whose segments may be compressed.
    package static func allowsCompression(_ file: StateTableFile) -> Bool {
        isAtLeast(.fourthRules, file)
    }

    /// The format of the index tables that a log with this state may have.
    package static func indexFormat(_ file: StateTableFile?) -> TableFormat {
        if let file, isAtLeast(.sixthRules, file) { .short } else { .wide }
    }

    private static func isAtLeast(_ format: StateFormat, _ file: StateTableFile) -> Bool {
        file.bytes.count >= 12
            && file.bytes.span.littleEndian(UInt32.self, at: 8) >= format.rawValue
    }

    /// The ledger as it was at the table's SEAL; without an index it judges nothing.
    package static func decode(
        _ file: StateTableFile, clusterID: Identifier, index: (any ArchiveIndex)?
    ) throws(ReplicaFailure) -> Ledger {
        let bytes = file.bytes.span
        if bytes.count >= 12 {
            // Whole, as its digest says: what it cannot be is damaged.
            let format = bytes.littleEndian(UInt32.self, at: 8)
            guard format <= StateFormat.current.rawValue else {
                throw .newer("the snapshot of entry \(file.seal) has format \(format)")
            }
        }
        do {
            var cursor = ByteCursor(0..<bytes.count)
            let place = cursor.offset
            let magic = try cursor.integer(bytes, as: UInt64.self)
            let format = StateFormat(rawValue: try cursor.integer(bytes))
            guard magic == Self.magic, let format,
                try cursor.integer(bytes, as: UInt32.self) == 0,
                Identifier(bytes, at: try cursor.take(Identifier.encodedSize).lowerBound)
                    == clusterID
            else { throw ByteDefect(offset: place) }
            var ledger = try Ledger(
                state: &cursor, bytes, format: format,
                seed: index?.seed ?? RevisionKey.Seed(0), archive: index)
            try cursor.finish()
            guard ledger.applied == file.seal else { throw ByteDefect(offset: cursor.offset) }
            // The table names the one before it; the next one will name this.
            ledger.wroteStateTable(StateTableFile.digest(of: file.bytes, SHA256()))
            return ledger
        } catch {
            throw .storage("the snapshot of entry \(file.seal) is not readable: \(error)")
        }
    }
}

extension MemberList {
    /// The members as what can be read of the log names them: its newest entry about them, the
    /// newest state table, or the genesis.
    package static func members(
        of recovered: Recovered, _ source: any EntrySource
    ) throws(ReplicaFailure) -> MemberList {
        var (list, applied) = try startingMembers(of: recovered, source)
        if let newest = try memberships(after: applied, in: recovered.catalogue, source).last {
            list.set(Membership(members: newest.rows), at: newest.index)
        }
        return list
    }

    /// The members of the newest state table, or of the genesis, and the entry at which they were these.
    static func startingMembers(
        of recovered: Recovered, _ source: any EntrySource
    ) throws(ReplicaFailure) -> (list: MemberList, applied: LogIndex) {
        if let state = recovered.state {
            let ledger = try StateTable.decode(
                state, clusterID: recovered.identity.clusterID, index: nil)
            return (ledger.membership, ledger.applied)
        }
        let first = LogIndex(1)
        guard let genesis = try entry(at: first, in: recovered.catalogue, source) else {
            return (MemberList(), first)
        }
        do { return (MemberList(founding: try Genesis(genesis)), first) } catch {
            throw .ledger("\(error)")
        }
    }

    /// nil: the log ends before it.
    private static func entry(
        at index: LogIndex, in catalogue: Catalogue, _ source: any EntrySource
    ) throws(ReplicaFailure) -> Entry? {
        guard index <= catalogue.lastIndex else { return nil }
        do { return try source.entry(at: index, in: catalogue) } catch { throw .unreadable(error) }
    }

    /// The entries behind `applied` that set the members.
    static func memberships(
        after applied: LogIndex, in catalogue: Catalogue, _ source: any EntrySource
    ) throws(ReplicaFailure) -> [MemberChanges.Unapplied] {
        var found: [MemberChanges.Unapplied] = []
        var next = applied.next
        while next <= catalogue.lastIndex {
            let index = next
            next = next.next
            // What is not held is read whole, only where the newest state tables are lost.
            let isHeld = catalogue.place(of: index) != nil
            guard !isHeld || catalogue.header(at: index)?.kind == .membership,
                let entry = try entry(at: index, in: catalogue, source)
            else { continue }
            do {
                guard let rows = try entry.membership()?.members else { continue }
                found.append(.init(index: index, rows: rows))
            } catch {
                throw .ledger("the members of entry \(index) are malformed")
            }
        }
        return found
    }
}
