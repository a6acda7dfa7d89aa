import ClusterClient
import PeerWire
import Records

// Invariants:
// - readers are in one group exactly if their requests differ at most in the part of the log
// - no group is empty, and no group's id is used twice

/// The readers that wait for a `TailReader`, grouped so that each filter is tested once.
struct ReaderGroups {
    struct Reader {
        let follower: Follower
        let group: Int
        /// `TailReader.roundCount` when it joined.
        let round: UInt64
    }

    private struct Group {
        /// The encoded request, without its part of the log.
        let key: [UInt8]
        let showsRemoved: Bool
        var members: Set<ExchangeID> = []
    }

    private(set) var index: FilterIndex = .init()
    private var readers: [ExchangeID: Reader] = [:]
    private var groups: [Int: Group] = [:]
    private var filters: [Int: CompiledFilter] = [:]
    private var groupOfKey: [[UInt8]: Int] = [:]
    private var lastGroup: Int = 0
    /// No reader's `until` is lower.
    private var nearestUntil: Sequence?

    var isEmpty: Bool { readers.isEmpty }

    var all: [ExchangeID] { Self.sorted(Array(readers.keys)) }

    subscript(exchange: ExchangeID) -> Reader? { readers[exchange] }

    mutating func insert(_ follower: Follower, as exchange: ExchangeID, round: UInt64) {
        remove(exchange)
        let group: Int = group(of: follower.request)
        groups[group]?.members.insert(exchange)
        readers[exchange] = Reader(follower: follower, group: group, round: round)
        if let until = follower.request.until { nearestUntil = min(nearestUntil ?? until, until) }
    }

    @discardableResult
    mutating func remove(_ exchange: ExchangeID) -> Reader? {
        guard let reader = readers.removeValue(forKey: exchange) else { return nil }
        groups[reader.group]?.members.remove(exchange)
        if let group = groups[reader.group], group.members.isEmpty {
            groups[reader.group] = nil
            filters[reader.group] = nil
            groupOfKey[group.key] = nil
            index.remove(id: reader.group)
        }
        return reader
    }

    /// False for a group whose readers have left.
    func accepts(
        _ group: Int, _ record: RecordView, in bytes: Span<UInt8>, recordedAt: Timestamp,
        work: inout Int
    ) -> Bool {
        guard let index = filters.index(forKey: group) else { return false }
        return filters.values[index].accepts(record, in: bytes, recordedAt: recordedAt, work: &work)
    }

    /// The readers who have rows in the batch, may have some, or end within it.
    mutating func concerned(by batch: TailBatch) -> [ExchangeID] {
        var found: Set<ExchangeID> = []
        for group in batch.matchedGroups { found.formUnion(groups[group]?.members ?? []) }
        if batch.hasRemoved {
            for group in groups.values where group.showsRemoved { found.formUnion(group.members) }
        }
        if let nearest = nearestUntil, nearest <= batch.head.next {
            nearestUntil = nil
            for (exchange, reader) in readers {
                guard let until = reader.follower.request.until else { continue }
                if until <= batch.head.next { found.insert(exchange) }
                // Also of these: the batch may be dropped before they are served.
                nearestUntil = min(nearestUntil ?? until, until)
            }
        }
        return Self.sorted(Array(found))
    }

    private mutating func group(of request: SliceRequest) -> Int {
        let plain = SliceRequest(
            from: .zero, until: nil, form: request.form, byteLimit: 0, filter: request.filter)
        var key: [UInt8] = []
        Query(id: 0, consistency: .stale, subject: .slice(plain)).append(to: &key)
        if let known = groupOfKey[key] { return known }
        lastGroup += 1
        groups[lastGroup] = Group(key: key, showsRemoved: request.showsRemoved)
        filters[lastGroup] = CompiledFilter(request.filter)
        groupOfKey[key] = lastGroup
        index.insert(request.filter, id: lastGroup)
        return lastGroup
    }

    private static func sorted(_ exchanges: [ExchangeID]) -> [ExchangeID] {
        exchanges.sorted { $0.value < $1.value }
    }
}
