package import Bytes
package import Records

/// By which rules the applied log goes on, and since when.
package struct RulesInForce: Equatable, Sendable {
    package let version: LogRules
    /// The entry that set them: the genesis, or an UPGRADE.
    package let since: LogIndex

    package init(_ version: LogRules = .v1, since: LogIndex = LogIndex(1)) {
        self.version = version
        self.since = since
    }

    /// Those of the genesis; the newest ones where a later release founded: whoever applies that entry
    /// looks at it first.
    init(founding genesis: Genesis) {
        self.init(LogRules(rawValue: genesis.applyRules) ?? .newest)
    }

    // MARK: - The state table

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let place = cursor.offset
        guard let version = LogRules(rawValue: try cursor.integer(bytes)) else {
            throw ByteDefect(offset: place)
        }
        self.init(version, since: LogIndex(try cursor.integer(bytes)))
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(littleEndian: version.rawValue)
        bytes.append(littleEndian: since.value)
    }
}

extension Ledger {
    /// Raises the rules, for the entries behind this one. Lower ones, or the same, change nothing.
    mutating func applyUpgrade(_ entry: Entry) throws(Defect) {
        let header = entry.header
        let record = try view(entry, at: header.bodyRange.lowerBound)
        guard header.recordCount == 1,
            case .upgrade(let number)? = payload(of: entry, from: record.range.upperBound)
        else { throw .malformed(header.index, offset: record.range.upperBound) }
        guard let version = LogRules(rawValue: number) else { throw .rules(header.index, number) }
        guard version > rules.version else { return }
        // Older rules keep no deletions of users.
        if version >= .v3, rules.version < .v3 {
            retention.deletedUsers(at: header.index)
            derive(.knowOwners, at: header.timestamp)
        }
        if version.hasDefaultTimes, !rules.version.hasDefaultTimes {
            derive(.unsetDateOrders, at: header.timestamp)
        }
        for change in directory.withdrawals(from: rules.version, to: version)
        where WithdrawalMark.isSet(on: record, in: entry.bytes.span) {
            derive(change: change, at: header.timestamp)
        }
        rules = RulesInForce(version, since: header.index)
    }
}
