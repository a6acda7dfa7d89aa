import Bytes

/// One message about Daybook's own problems, to one recipient. From `LogRules.v6` on.
package struct FindingNotice: Equatable, Sendable {
    /// Problems in one message. More wait for the next.
    package static let itemLimit: Int = 9

    package struct Item: Equatable, Sendable {
        package let finding: LastingFinding
        package let endedAt: Timestamp?
        /// Whether the recipient has heard of the problem's start.
        package let wasTold: Bool

        package init(_ finding: LastingFinding, endedAt: Timestamp? = nil, wasTold: Bool = false) {
            self.finding = finding
            self.endedAt = endedAt
            self.wasTold = wasTold
        }
    }

    /// The sender of mail; empty for the default one.
    package let sender: String
    /// Never empty. Open problems come first.
    package let items: [Item]

    /// The next message to `recipient`; nil if nothing is due. PagerDuty takes one event at a time,
    /// and can only resolve a problem whose start it got.
    package init?(_ due: [Item], to recipient: String, sender: String) {
        let ordered = due.filter { $0.endedAt == nil } + due.filter { $0.endedAt != nil }
        guard let first = ordered.first else { return nil }
        self.sender = sender
        if ChatTarget(recipient)?.kind == .pagerduty {
            items = [first.wasTold ? first : Item(first.finding)]
        } else {
            items = Array(ordered.prefix(Self.itemLimit))
        }
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        sender = try cursor.text(bytes)
        items = try cursor.list(bytes, limit: Self.itemLimit) { cursor, bytes throws(ByteDefect) in
            Item(
                try LastingFinding(&cursor, bytes), endedAt: try cursor.optionalTime(bytes),
                wasTold: try cursor.flag(bytes))
        }
        guard !items.isEmpty else { throw ByteDefect(offset: cursor.offset - 4) }
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(counted: sender)
        bytes.append(littleEndian: UInt32(items.count))
        for item in items {
            item.finding.append(to: &bytes)
            bytes.append(optional: item.endedAt)
            bytes.append(item.wasTold ? 1 : 0)
        }
    }
}

extension MailOrder {
    /// nil unless the message is about Daybook's own problems.
    package var findings: FindingNotice? {
        if case .findings(let notice) = subject { notice } else { nil }
    }
}
