package import Bytes
package import Records

// Rebuilds the state for a restore from a log that has gaps or stubs. Replicas never use this.
//
// Events are not indexed and raise no alerts. Compactions are ignored, so erasures stay pending, and
// the new cluster carries them out again.

/// The stored events of a unique_id that a command names by its mark.
package struct MarkedEvents {
    /// Empty if only erased stubs are left.
    package var uniqueID: [UInt8] = []
    package var sequences: [Sequence] = []

    package init() {}
}

extension Ledger {
    /// The administrator's digest in the substitute for a lost genesis. No secret has it.
    static let lostSecretDigest: [UInt8] = .init(repeating: 0, count: Digest.byteCount)

    /// Starts the state of a log whose genesis entry is lost, without the founder's token.
    package mutating func beginWithoutGenesis(origin: Identifier) {
        let founder = TokenRow(
            id: TokenID(0), kind: .administrator, application: "", name: "", permissions: [],
            secretDigest: Self.lostSecretDigest, createdAt: Timestamp(microseconds: 0))
        let members = [Member(id: NodeID(1), address: "")]
        // Rules 6, for the reason that `salvage` gives.
        let genesis = Genesis(
            clusterID: origin, members: members, administrator: founder, rules: .v6)
        begin(genesis, origin: origin)
        directory.beginWithOwners()
    }

    /// Applies the command of a directory entry; false if it does not fit the state.
    package mutating func salvage(_ command: DirectoryCommand, at header: EntryHeader) -> Bool {
        switch command.change {
        case .compact(let order): raiseExpiryBound(for: order, at: header.timestamp)
        case .erase, .eraseRecords, .eraseBatch: return false
        case .directory(.setClock), .directory(.setClockErrors):
            return directory.apply(command.change, at: header.timestamp)
        default:
            // The entry that raised the rules may be lost, and rules 6 admit every command. Later
            // rules are not assumed: they would let an older login lengthen sessions.
            let known = rules
            rules = RulesInForce(max(known.version, .v6))
            defer { rules = known }
            do { try apply(command, at: header, offset: 0) } catch { return false }
        }
        return true
    }

    /// Applies an erasure. It proves that a hold on its unique_id had been released.
    package mutating func salvage(
        _ erasure: Erasure, of events: MarkedEvents, at header: EntryHeader
    ) {
        let sequences = Set(events.sequences + erasure.records).sorted().filter {
            $0 < header.firstSequence && !retention.isHidden($0)
        }
        releaseHold(marked: erasure.closedMark)
        retention.erase(erasure, sequences: sequences, at: header) { _ in false }
        guard RecordErasure.isMark(erasure.closedMark) else {
            return eraseMail(about: events.uniqueID, at: header.timestamp)
        }
        eraseRecords(erasure, at: header)
    }

    package mutating func releaseHold(marked mark: Digest) {
        retention.holds.removeAll { $0.mark == mark }
    }

    /// Repeats what an earlier restore without `keepsTokens` did.
    package mutating func voidCredentials() { directory.voidCredentials() }
}
