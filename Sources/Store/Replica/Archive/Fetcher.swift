import PeerWire
import Records

// Invariants:
// - a wanted item has one current request at most; the first good reply to any of its requests,
//   however late, ends it
// - no more is requested of a peer than its window allows, and of all than the rate allows

/// Pieces of files that are asked of peers: bounded in flight and in rate, asked of the next peer
/// when one does not have it or does not answer.
struct Fetcher {
    /// A chunk, and a part of a file between nodes.
    static let pieceBytes = 64 * 1_024
    /// The expected size of a reply whose size is not known.
    static let unknownBytes = 16 * 1_024
    /// The minimum burst size of the rate limit.
    static let burstBytes: UInt64 = 512 * 1_024
    /// How long an item that no peer has is left alone.
    static let pauseNanoseconds: UInt64 = 1_000_000_000

    private struct Wanted {
        var serial: UInt64 = 0
        let item: FetchItem
        /// The byte offset of the part, where the item comes in parts.
        var offset: UInt64 = 0
        var byteCount: Int
        /// In the order of preference.
        var peers: [NodeID]
        /// Peers that failed since the last pause.
        var failed: [NodeID] = []
        /// Peers that responded without the item when they were last asked.
        var deniedBy: [NodeID] = []
        /// The request that is waited for.
        var request: UInt64?
        var notBefore = Instant.zero
        /// A peer said that it lacks the item, or every peer was silent once already.
        var isDoubtful = false
        /// No peer gave it, or only silent ones are left to ask.
        var isMissing = false
    }

    /// Bytes in a second.
    private let rate: UInt64
    /// The shortest timeout.
    private let answerNanoseconds: UInt64
    /// In the order of asking. Chunks come last, because the other items lead to more requests.
    private var wanted: [Wanted] = []
    private var assemblies: [FileAssembly] = []
    private var lines: [FetchLine] = []
    /// The item that `take` returned last, and who sent it.
    private var taken: (wanted: Wanted, peer: NodeID)?
    private var nextID: UInt64
    private var nextSerial: UInt64 = 0
    private var allowance = Self.burstBytes
    private var countedAt = Instant.zero
    /// Zero after any change, until the next turn.
    private var dueAt = Instant.zero

    /// `seed` begins the numbers of the questions: answers to those of an earlier life are known by
    /// it.
    init(bytesPerSecond rate: UInt64, answerNanoseconds: UInt64, seed: UInt64) {
        self.rate = rate
        self.answerNanoseconds = answerNanoseconds
        nextID = seed
    }

    var isIdle: Bool { wanted.isEmpty }

    /// When `turn` has something to do.
    var deadline: Instant { isIdle ? .never : dueAt }

    /// The segments of which no peer gave a piece when they were last asked.
    var missingSegments: [SegmentName] {
        wanted.compactMap { $0.isMissing ? $0.item.segment : nil }
    }

    /// The same of a state table.
    var missesStateTable: Bool { wanted.contains { $0.isMissing && $0.item.isStateTable } }

    /// The segments of which all asked `members` have said that they lack a piece. Silence does not count.
    func segments(deniedBy members: [NodeID]) -> [SegmentName] {
        wanted.filter { $0.peers.filter(members.contains).allSatisfy($0.deniedBy.contains) }
            .compactMap(\.item.segment)
    }

    // MARK: Wanting

    /// `byteCount`: the expected size of the reply.
    mutating func want(_ item: FetchItem, from peers: [NodeID], byteCount: Int = unknownBytes) {
        guard !peers.isEmpty else { return }
        for peer in peers where line(to: peer) == nil {
            lines.append(FetchLine(peer: peer, minimumTimeoutNanoseconds: answerNanoseconds))
        }
        insert(Wanted(item: item, byteCount: byteCount, peers: peers))
    }

    private mutating func insert(_ new: Wanted) {
        var new = new
        new.serial = nextSerial
        nextSerial += 1
        let firstChunk = new.item.isChunk ? nil : wanted.firstIndex { $0.item.isChunk }
        wanted.insert(new, at: firstChunk ?? wanted.count)
        dueAt = .zero
    }

    /// Forgets what was asked for of a segment.
    mutating func forget(_ name: SegmentName) { forget { $0.segment == name } }

    /// Forgets that a manifest was asked for: an answer that is under way is not waited for any more.
    mutating func forgetManifests() { forget { $0 == .manifest } }

    /// Forgets the state tables that were asked for.
    mutating func forgetStateTables() { forget { $0.isStateTable } }

    private mutating func forget(where matches: (FetchItem) -> Bool) {
        wanted.removeAll { matches($0.item) }
        assemblies.removeAll { matches($0.item) }
    }

    // MARK: Asking

    /// Turns to other peers for what is overdue, and asks for what the windows and the rate allow.
    mutating func turn(now: Instant, ask: (NodeID, Fetch) -> Void) {
        guard now >= dueAt else { return }
        expire(now: now)
        earn(now: now)
        dueAt = Instant.never
        var roomAt = lines.map(\.roomAt)
        for index in wanted.indices where wanted[index].request == nil {
            guard wanted[index].notBefore <= now else {
                dueAt = min(dueAt, wanted[index].notBefore)
                continue
            }
            guard let line = nextLine(for: wanted[index]) else { continue }
            // The silent peer is still asked, but waiting for it would cost a timeout for each item.
            let isMissing: Bool =
                lines[line].isSilent && wanted[index].isDoubtful && !wanted[index].failed.isEmpty
            defer { if isMissing { wanted[index].isMissing = true } }
            guard roomAt[line] <= now else {
                dueAt = min(dueAt, roomAt[line])
                continue
            }
            guard allowance >= UInt64(Self.pieceBytes) else {
                let wait = (UInt64(Self.pieceBytes) - allowance) * 1_000_000_000 / rate
                dueAt = min(dueAt, now.advanced(byNanoseconds: wait + 1_000))
                break
            }
            let peer = lines[line].peer
            ask(peer, request(at: index, on: line, now: now))
            roomAt[line] = lines[line].roomAt
        }
        for line in lines { dueAt = min(dueAt, line.deadline) }
    }

    private mutating func expire(now: Instant) {
        for line in lines.indices {
            for request in lines[line].expire(now: now) {
                guard let index = wanted.firstIndex(where: { $0.request == request.id })
                else { continue }
                wanted[index] = postponed(wanted[index], after: lines[line].peer, now: now)
            }
        }
    }

    private mutating func earn(now: Instant) {
        let elapsed = countedAt == .zero ? 0 : now.nanoseconds(since: countedAt)
        countedAt = now
        // Nothing may have been fetched for years: the product needs more than 64 bits.
        let earned = UInt128(rate) * UInt128(elapsed) / 1_000_000_000
        let most = max(Self.burstBytes, rate / 10)
        allowance = min(UInt64(clamping: UInt128(allowance) + earned), most)
    }

    private func line(to peer: NodeID) -> Int? { lines.firstIndex { $0.peer == peer } }

    /// Silent peers come last, or each of many items would wait for one that is down.
    private func nextLine(for item: Wanted) -> Int? {
        var silent: Int?
        for peer in item.peers where !item.failed.contains(peer) {
            guard let line = line(to: peer) else { continue }
            if !lines[line].isSilent { return line }
            silent = silent ?? line
        }
        return silent
    }

    private mutating func request(at index: Int, on line: Int, now: Instant) -> Fetch {
        let item = wanted[index]
        defer { nextID &+= 1 }
        wanted[index].request = nextID
        wanted[index].isMissing = false
        allowance -= min(allowance, UInt64(item.byteCount))
        lines[line].send(
            FetchLine.Request(
                id: nextID, serial: item.serial, byteCount: item.byteCount, sentAt: now))
        return Fetch(id: nextID, item: item.item.part(from: item.offset) ?? item.item)
    }

    /// The item after `peer` has failed to give it. After the last peer it pauses.
    private func postponed(_ item: Wanted, after peer: NodeID, isDenied: Bool = false, now: Instant)
        -> Wanted
    {
        var next = item
        next.request = nil
        next.failed.append(peer)
        next.deniedBy = next.deniedBy.filter { $0 != peer } + (isDenied ? [peer] : [])
        guard next.peers.allSatisfy(next.failed.contains) else { return next }
        next.failed = []
        next.notBefore = now.advanced(byNanoseconds: Self.pauseNanoseconds)
        next.isMissing = next.isDoubtful
        next.isDoubtful = true
        return next
    }

    // MARK: Replies

    /// The peer lives: it is asked again like the others.
    mutating func heard(_ peer: NodeID) {
        guard let line = line(to: peer) else { return }
        lines[line].isSilent = false
        dueAt = .zero
    }

    /// Some bytes of a reply have arrived from the peer.
    mutating func receiving(from peer: NodeID, now: Instant) {
        guard let line = line(to: peer) else { return }
        lines[line].extendDeadlines(now: now)
    }

    /// Returns the requested item and its bytes; nil if it is no longer wanted or still incomplete.
    /// Call `reject` if the bytes turn out to be wrong.
    mutating func take(
        _ answer: Fetched, from peer: NodeID, now: Instant
    ) -> (item: FetchItem, bytes: [UInt8])? {
        guard let line = line(to: peer),
            let (request, revived) = lines[line].reply(
                to: answer.id, byteCount: answer.bytes.count, now: now)
        else { return nil }
        dueAt = .zero
        allowance -= min(allowance, UInt64(max(answer.bytes.count - request.byteCount, 0)))
        for request in revived { awaitAgain(request, from: peer) }
        guard let index = wanted.firstIndex(where: { $0.serial == request.serial })
        else { return nil }
        guard answer.outcome == .found else {
            wanted[index].isDoubtful = true
            if wanted[index].request == request.id {
                wanted[index] = postponed(wanted[index], after: peer, isDenied: true, now: now)
            }
            return nil
        }
        let item = wanted.remove(at: index)
        taken = (item, peer)
        guard item.item.part(from: 0) != nil else { return (item.item, answer.bytes) }
        guard let whole = takePart(answer.bytes, of: item, from: peer, now: now) else { return nil }
        forget { $0 == item.item }
        return (item.item, whole)
    }

    /// The reply to an overdue request is on its way after all.
    private mutating func awaitAgain(_ request: FetchLine.Request, from peer: NodeID) {
        guard let index = wanted.firstIndex(where: { $0.serial == request.serial }),
            wanted[index].request == nil
        else { return }
        wanted[index].request = request.id
        wanted[index].failed.removeAll { $0 == peer }
        wanted[index].notBefore = .zero
        wanted[index].isMissing = false
    }

    /// The whole file, after its last part.
    private mutating func takePart(
        _ reply: [UInt8], of part: Wanted, from peer: NodeID, now: Instant
    ) -> [UInt8]? {
        let known = assemblies.firstIndex { $0.item == part.item }
        var assembly = known.map { assemblies.remove(at: $0) } ?? FileAssembly(part.item)
        var next = Wanted(
            item: part.item, byteCount: Self.unknownBytes,
            peers: [peer] + part.peers.filter { $0 != peer },
            failed: part.failed.filter { $0 != peer })
        switch assembly.take(reply, at: part.offset) {
        case .whole(let bytes): return bytes
        case .wrong: reject(now: now)
        case .replaced:
            forget { $0 == part.item }
            insert(next)
        case .more(let ranges):
            wanted.removeAll { $0.item == part.item && $0.offset < assembly.offset }
            assemblies.append(assembly)
            for range in ranges {
                next.offset = range.lowerBound
                next.byteCount = range.count
                insert(next)
            }
        }
        return nil
    }

    /// The answer taken last was not what it should be: another peer is asked.
    mutating func reject(now: Instant) {
        guard let (last, peer) = taken.take() else { return }
        var item = last
        if last.item.part(from: 0) != nil { forget { $0 == last.item } }
        item.offset = 0
        item.isDoubtful = true
        insert(postponed(item, after: peer, isDenied: true, now: now))
    }
}

extension FetchItem {
    fileprivate var isStateTable: Bool {
        if case .stateTable = self { true } else { false }
    }

    fileprivate var isChunk: Bool {
        if case .chunk = self { true } else { false }
    }

    /// The archived segment that the item belongs to; nil for other items.
    var segment: SegmentName? {
        switch self {
        case .chunkDigests(let name), .chunk(let name, _): name
        case .manifest, .stateTable, .entry, .entryAt, .manifestPart, .stateTablePart, .tree,
            .entries, .frame:
            nil
        }
    }
}
