import Records

// Invariants:
// - work is assigned in the order of its arrival, so a notice follows all earlier jobs on every reader
// - a reader has one job at a time, so no job waits behind a slow one while another reader may run it;
//   only ordered jobs wait for each other on one reader

/// Decides which reader gets which work.
struct ReaderQueue<Work: Sendable>: Sendable {
    enum Recipient {
        /// A job, preferably for a reader with a bookmark at this sequence.
        case one(bookmark: Sequence?)
        /// A job that must end after all earlier ones of this kind.
        case ordered
        /// A notice for every reader.
        case all
    }

    /// The windows of gateways and peers limit its length.
    private var waiting: ArraySlice<(work: Work, recipient: Recipient)?> = []
    /// Each reader's work that it has not taken yet.
    private var assigned: [[Work]]
    /// The last one finished most recently, and has the warmest caches.
    private var idle: [(reader: Int, bookmarks: [Sequence])]
    /// The reader that has ordered jobs, and their number.
    private var ordered: (reader: Int, count: Int)?

    init(readerCount: Int) {
        precondition(readerCount > 0, "\(readerCount) readers")
        assigned = Array(repeating: [], count: readerCount)
        idle = (0..<readerCount).reversed().map { ($0, []) }
    }

    mutating func add(_ work: Work, for recipient: Recipient) { waiting.append((work, recipient)) }

    /// Returns the readers that got work. While events arrive, half of the readers leave their cores
    /// to them, but two may always run.
    mutating func assign(hasPosts: Bool) -> [Int] {
        let limit = hasPosts ? max(assigned.count / 2, 2) : assigned.count
        var woken: [Int] = []
        while case let (work, recipient)?? = waiting.first {
            guard let readers = reserve(for: recipient, limit: limit) else { break }
            for reader in readers { assigned[reader].append(work) }
            woken += readers
            // A slice keeps removed elements alive, and a job may hold events that are erased later.
            waiting[waiting.startIndex] = nil
            waiting.removeFirst()
        }
        return woken
    }

    /// nil if the work has to wait. At most `limit` readers are busy.
    private mutating func reserve(for recipient: Recipient, limit: Int) -> Range<Int>? {
        switch recipient {
        case .all: return assigned.indices
        case .one(let bookmark): return takeIdle(at: bookmark, limit: limit).map { $0..<$0 + 1 }
        case .ordered:
            guard let reader = ordered?.reader ?? takeIdle(at: nil, limit: limit) else {
                return nil
            }
            ordered = (reader, (ordered?.count ?? 0) + 1)
            return reader..<reader + 1
        }
    }

    private mutating func takeIdle(at bookmark: Sequence?, limit: Int) -> Int? {
        guard !idle.isEmpty, assigned.count - idle.count < limit else { return nil }
        let preferred = idle.lastIndex { $0.bookmarks.contains { $0 == bookmark } }
        return idle.remove(at: preferred ?? idle.count - 1).reader
    }

    mutating func take(for reader: Int) -> [Work] {
        defer { assigned[reader] = [] }
        return assigned[reader]
    }

    /// The reader has done one job.
    mutating func finish(_ reader: Int, bookmarks: [Sequence]) {
        if let current = ordered, current.reader == reader {
            ordered = current.count > 1 ? (reader, current.count - 1) : nil
            guard ordered == nil else { return }
        }
        idle.append((reader, bookmarks))
    }
}
