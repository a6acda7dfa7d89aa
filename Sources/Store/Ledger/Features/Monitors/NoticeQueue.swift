package import Records

// Invariants:
// - a recipient that gets these messages in order knows the state of each announced incident
// - an item leaves a message only if a later message has newer news of it, so editing a message
//   that is being sent can cause a repetition, but no loss
// - no item joins a message that may be under way, except as PagerDuty's backlog, which is not sent

/// Bounds of the waiting messages about incidents.
package enum NoticeLimits {
    /// Messages to one recipient that people read. Further news join the last one, as a summary.
    package static let toPeople: Int = 100
    /// The same for a JSON target. Further events for PagerDuty wait in a backlog.
    package static let toPrograms: Int = 500
    /// Beyond so many messages to all recipients, each has room for `reserve`.
    package static let total: Int = 5_000
    static let reserve: Int = 10
    /// Incidents that a summary remembers beyond those it lists. Further ones are only counted.
    static let unlisted: Int = 1_000
    /// Events in PagerDuty's backlog. Beyond it, incidents that began and ended there are dropped.
    static let backlog: Int = 5_000
    /// A refused message without an open incident is given up beyond so many refused ones to its
    /// recipient, or after so many microseconds.
    static let refused: Int = 100
    static let refusedLifetime: Int = 7 * MailLimits.lifetime
}

/// The waiting messages about incidents to one recipient: the difference between what it has
/// received and the present state.
///
/// It is empty while the target works. A quiet time for one host holds queued messages only under
/// `--per host`. The leader turns the queue on with the report `keepNotices`, so that earlier entries
/// keep their results, and an older release's queue needs no conversion.
struct NoticeQueue {
    typealias Item = IncidentNotice.Item

    /// Later news of a topic make earlier ones obsolete.
    private enum Topic: Hashable {
        case problem(IncidentKey)
        case incident(UInt64)
    }

    private let recipient: String
    private let isPager: Bool
    /// Programs get every event, and people only the newest state.
    private let isProgram: Bool
    private let limit: Int
    private let time: Timestamp
    /// PagerDuty's events beyond `limit`. They are stored as `unlisted` of the last message.
    private var backlog: [Item] = []

    /// In ascending order of numbers.
    private(set) var messages: [OwedMail]
    /// The highest number that any mail has had.
    private(set) var mailCount: UInt64
    /// The messages that were removed because others have their news.
    private(set) var replaced: [OwedMail] = []
    private(set) var hasDropped: Bool = false

    init(
        _ messages: [OwedMail], to recipient: String, mailCount: UInt64, isCrowded: Bool,
        at time: Timestamp
    ) {
        let kind = ChatTarget(recipient)?.kind
        let isProgram = kind == .json || kind == .pagerduty
        let room = isProgram ? NoticeLimits.toPrograms : NoticeLimits.toPeople
        self.messages = messages
        self.recipient = recipient
        self.mailCount = mailCount
        self.time = time
        self.isProgram = isProgram
        isPager = kind == .pagerduty
        limit = isCrowded ? NoticeLimits.reserve : room
        guard isPager, var last = messages.last?.notice else { return }
        swap(&backlog, &last.unlisted)
        self.messages[messages.count - 1].order = order(last)
    }

    /// Adds news, and removes what they make obsolete.
    mutating func update(adding notices: [IncidentNotice]) {
        let news = withoutRepetitions(notices)
        if isPager {
            backlog += news.flatMap(\.allItems)
            takeFromBacklog()
        } else {
            for notice in news { append(notice) }
        }
        removeObsoleteItems()
        if !isPager { summariseExcess() }
        guard !backlog.isEmpty, var last = messages.last?.notice else { return }
        last.unlisted = backlog
        messages[messages.count - 1].order = order(last)
    }

    /// Leaves out that an incident is open where a waiting message says so already.
    private func withoutRepetitions(_ notices: [IncidentNotice]) -> [IncidentNotice] {
        guard !notices.isEmpty else { return [] }
        var isOpen: [UInt64: Bool] = [:]
        for item in messages.filter({ !$0.isSetAside }).flatMap(\.incidentItems) + backlog {
            isOpen[item.incident.id] = item.incident.closure == nil
        }
        return notices.compactMap { notice in
            notice.replacingItems(
                notice.allItems.filter {
                    $0.incident.closure != nil || isOpen[$0.incident.id] != true
                })
        }
    }

    private func order(_ notice: IncidentNotice) -> MailOrder {
        MailOrder(recipient: recipient, subject: .incidents(notice))
    }

    private mutating func append(_ whole: IncidentNotice) {
        var notice = whole
        notice.unlisted = Array(whole.unlisted.prefix(NoticeLimits.unlisted))
        mailCount += 1
        messages.append(OwedMail(id: mailCount, order: order(notice), owedAt: time, dueAt: time))
    }

    private mutating func takeFromBacklog() {
        let room = max(limit - messages.count { !$0.isSetAside }, 0)
        for item in backlog.prefix(room) { append(IncidentNotice(sender: "", [item])) }
        backlog = Array(backlog.dropFirst(room))
        guard backlog.count > NoticeLimits.backlog else { return }
        let count = backlog.count
        backlog = Self.newest(of: [backlog], topic: topic) { _ in true }[0]
            .filter { $0.news != .passed }
        hasDropped = backlog.count < count
    }

    // MARK: Obsolete news

    private func topic(_ item: Item) -> Topic {
        isProgram ? .incident(item.incident.id) : .problem(item.incident.key)
    }

    /// A recipient that keeps up gets every message. One that was set aside has lost its place in
    /// the order, so it must not have older news than another.
    private mutating func removeObsoleteItems() {
        let isBehind = !isProgram && messages.contains { $0.isReported && !$0.isSetAside }
        let old = messages
        guard isBehind || old.contains(where: \.isSetAside) else { return }
        let lists = Self.newest(of: old.map(\.incidentItems), topic: topic, rewords: !isPager) {
            // A summary stays whole if it has counts that no other message would tell.
            old[$0].isSetAside || isBehind && old[$0].notice?.hasUnknownItems == false
        }
        messages = []
        for (var message, items) in zip(old, lists) {
            guard let notice = message.notice?.replacingItems(items) else {
                replaced.append(message)
                continue
            }
            message.order = order(notice)
            messages.append(message)
        }
    }

    /// Removes from the editable lists each item whose topic has a newer one. `rewords`: an item that
    /// replaces the first news of its incident becomes first news itself.
    private static func newest(
        of original: [[Item]], topic: (Item) -> Topic, rewords: Bool = true,
        isEditable: (Int) -> Bool
    ) -> [[Item]] {
        var lists: [[Item?]] = original
        var latest: [Topic: (list: Int, offset: Int)] = [:]
        for (list, items) in original.enumerated() {
            // A message has its open incidents first, though they are the newer ones.
            let offsets = items.indices.sorted {
                (items[$0].incident.id, $0) < (items[$1].incident.id, $1)
            }
            for offset in offsets {
                let item = items[offset]
                guard let place = latest.updateValue((list, offset), forKey: topic(item)),
                    isEditable(place.list), let earlier = lists[place.list][place.offset]
                else { continue }
                lists[place.list][place.offset] = nil
                if rewords { lists[list][offset] = item.replacing(earlier) }
            }
        }
        return lists.map { $0.compactMap(\.self) }
    }

    /// Merges the messages beyond the limit into a new one.
    private mutating func summariseExcess() {
        let excess = messages.filter { !$0.isSetAside }.dropFirst(limit - 1)
        guard excess.count > 1 else { return }
        let ids = Set(excess.map(\.id))
        messages.removeAll { ids.contains($0.id) }
        replaced += excess
        let lists = Self.newest(of: excess.map(\.incidentItems), topic: topic) { _ in true }
        append(IncidentNotice(lists.flatMap(\.self), replacing: excess.compactMap(\.notice)))
    }
}

extension OwedMail {
    /// nil unless it is about incidents or their monitor.
    package var notice: IncidentNotice? {
        if case .incidents(let notice) = order.subject { notice } else { nil }
    }

    /// All incidents that it is known to be about.
    package var incidentItems: [IncidentNotice.Item] { notice?.allItems ?? [] }
}
