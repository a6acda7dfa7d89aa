package import Bytes

/// One message about incidents, to one target. Like them it has no text of an event: the gateway that
/// sends it reads the runs first.
package struct IncidentNotice: Equatable, Sendable {
    /// The reason for a notice about an incident. The number is stored.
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
        package var incident: Incident
        package let includesNotes: Bool
        /// Whether the incident is about one host, for gateways of release 0.3.0. Newer ones tell by its subject.
        package let isOfHost: Bool

        package init(_ news: News, _ incident: Incident, includesNotes: Bool, isOfHost: Bool) {
            self.news = news
            self.incident = incident
            self.includesNotes = includesNotes
            self.isOfHost = isOfHost
        }

        /// This item for a recipient that never gets `earlier`.
        package func replacing(_ earlier: Item) -> Item {
            guard earlier.incident.id == incident.id,
                earlier.news == .opened || earlier.news == .passed
            else { return self }
            return Item(
                incident.closure == nil ? .opened : .passed, incident, includesNotes: includesNotes,
                isOfHost: isOfHost)
        }

        package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
            news = try cursor.enumeration(bytes)
            incident = try Incident(&cursor, bytes)
            includesNotes = try cursor.flag(bytes)
            isOfHost = try cursor.flag(bytes)
        }

        package func append(to bytes: inout [UInt8]) {
            bytes.append(news.rawValue)
            incident.append(to: &bytes)
            bytes += [includesNotes ? 1 : 0, isOfHost ? 1 : 0]
        }
    }

    /// Incidents that a message lists. Further ones are counted.
    package static let itemLimit: Int = 20

    /// The sender of mail; empty for that of the alert rules.
    package let sender: String
    /// Never empty. Open incidents come first.
    package let items: [Item]
    /// Beyond `items`: incidents that are open, and closed ones.
    package private(set) var furtherOpen: UInt32
    package private(set) var furtherClosed: UInt32
    /// The incidents beyond `items`, as far as they are remembered. They are stored apart from the
    /// notice, and only after `MailReport.keepNotices`.
    package var unlisted: [Item] = []

    package init(sender: String, _ all: [Item]) {
        precondition(!all.isEmpty, "a notice about nothing")
        self.sender = sender
        let ordered: [Item] =
            all.filter { $0.incident.closure == nil } + all.filter { $0.incident.closure != nil }
        let further: ArraySlice<Item> = ordered.dropFirst(Self.itemLimit)
        items = Array(ordered.prefix(Self.itemLimit))
        furtherOpen = UInt32(further.count { $0.incident.closure == nil })
        furtherClosed = UInt32(further.count) - furtherOpen
        unlisted = Array(further)
    }

    /// A notice with these items, which also counts the incidents that `others` only count.
    package init(_ all: [Item], replacing others: [IncidentNotice]) {
        self.init(sender: others.last?.sender ?? "", all)
        for unknown in others.map(\.unknownCounts) {
            furtherOpen = UInt32(clamping: Int(furtherOpen) + unknown.open)
            furtherClosed = UInt32(clamping: Int(furtherClosed) + unknown.closed)
        }
    }

    package var allItems: [Item] { items + unlisted }

    /// Whether it counts incidents that `allItems` lacks.
    package var hasUnknownItems: Bool { unknownCounts != (0, 0) }

    private var unknownCounts: (open: Int, closed: Int) {
        let open = unlisted.count { $0.incident.closure == nil }
        return (max(Int(furtherOpen) - open, 0), max(Int(furtherClosed) - unlisted.count + open, 0))
    }

    /// nil without items.
    package func replacingItems(_ all: [Item]) -> IncidentNotice? {
        all.isEmpty ? nil : IncidentNotice(all, replacing: [self])
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        sender = try cursor.text(bytes)
        items = try cursor.list(bytes, limit: Self.itemLimit, Item.init)
        guard !items.isEmpty else { throw ByteDefect(offset: cursor.offset - 4) }
        furtherOpen = try cursor.integer(bytes)
        furtherClosed = try cursor.integer(bytes)
    }

    func append(to bytes: inout [UInt8]) {
        bytes.append(counted: sender)
        bytes.append(littleEndian: UInt32(items.count))
        for item in items { item.append(to: &bytes) }
        bytes.append(littleEndian: furtherOpen)
        bytes.append(littleEndian: furtherClosed)
    }
}
