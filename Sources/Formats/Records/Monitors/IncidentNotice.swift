import Bytes

/// One message about incidents, to one target. Like them it has no text of an event: the gateway that
/// sends it reads the runs first.
package struct IncidentNotice: Equatable, Sendable {
    /// What is new about an incident. The number is stored.
    package enum News: UInt8, Sendable {
        case opened = 1
        /// It is still open, and was announced before.
        case reminder = 2
        case closed = 3
        /// It opened and closed before any message could go out.
        case passed = 4
        /// Somebody tries the monitor's targets. The incident has the id 0, and only its monitor counts.
        case test = 5
        /// A problem has found no room for its incident. Its item is like that of a test. From
        /// `LogRules.v5` on.
        case noRoom = 6

        /// Whether it is about the monitor itself, and not about an incident.
        package var isOfMonitor: Bool { self == .test || self == .noRoom }
    }

    package struct Item: Equatable, Sendable {
        package let news: News
        package let incident: Incident
        package let includesNotes: Bool
        /// Whether the incident is about one host, for gateways of release 0.3.0. Newer ones tell by its subject.
        package let isOfHost: Bool

        package init(_ news: News, _ incident: Incident, includesNotes: Bool, isOfHost: Bool) {
            self.news = news
            self.incident = incident
            self.includesNotes = includesNotes
            self.isOfHost = isOfHost
        }
    }

    /// Incidents that a message lists. Further ones are counted.
    package static let itemLimit: Int = 20

    /// Of mail; empty for that of the alert rules.
    package let sender: String
    /// Never empty. Open incidents come first.
    package let items: [Item]
    /// Beyond `items`: incidents that are open, and closed ones.
    package let furtherOpen: UInt32
    package let furtherClosed: UInt32

    package init(sender: String, _ all: [Item]) {
        precondition(!all.isEmpty, "a notice about nothing")
        self.sender = sender
        let ordered: [Item] =
            all.filter { $0.incident.closure == nil } + all.filter { $0.incident.closure != nil }
        let further: ArraySlice<Item> = ordered.dropFirst(Self.itemLimit)
        items = Array(ordered.prefix(Self.itemLimit))
        furtherOpen = UInt32(further.count { $0.incident.closure == nil })
        furtherClosed = UInt32(further.count) - furtherOpen
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        sender = try cursor.text(bytes)
        items = try cursor.list(bytes, limit: Self.itemLimit) { cursor, bytes throws(ByteDefect) in
            Item(
                try cursor.enumeration(bytes), try Incident(&cursor, bytes),
                includesNotes: try cursor.flag(bytes), isOfHost: try cursor.flag(bytes))
        }
        guard !items.isEmpty else { throw ByteDefect(offset: cursor.offset - 4) }
        furtherOpen = try cursor.integer(bytes)
        furtherClosed = try cursor.integer(bytes)
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(counted: sender)
        bytes.append(littleEndian: UInt32(items.count))
        for item in items {
            bytes.append(item.news.rawValue)
            item.incident.append(to: &bytes)
            bytes += [item.includesNotes ? 1 : 0, item.isOfHost ? 1 : 0]
        }
        bytes.append(littleEndian: furtherOpen)
        bytes.append(littleEndian: furtherClosed)
    }
}
