import Records

// Invariants:
// - work is assigned in the order of its arrival, so a notice follows all earlier jobs on every reader
// - a reader has one job at a time, so no job waits behind a slow one while another reader may run it

/// Decides which reader gets which work.
struct ReaderQueue<Work: Sendable>: Sendable {
    enum Recipient {
        /// A job, preferably for a reader with a bookmark at this sequence.
        case one(bookmark: Sequence?)
        /// A notice for every reader.
        case all
    }

    /// The windows of gateways and peers limit its length.
    private var waiting: ArraySlice<(work: Work, recipient: Recipient)?> = []
    /// Each reader's work that it has not taken yet.
    private var assigned: [[Work]]
    /// The last one finished most recently, and has the warmest caches.
    private var idle: [(reader: Int, bookmarks: [Sequence])]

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
            var readers = assigned.indices
            if case .one(let bookmark) = recipient {
                guard !idle.isEmpty, assigned.count - idle.count < limit else { break }
                let preferred = idle.lastIndex { $0.bookmarks.contains { $0 == bookmark } }
                let reader = idle.remove(at: preferred ?? idle.count - 1).reader
                readers = reader..<reader + 1
            }
            for reader in readers { assigned[reader].append(work) }
            woken += readers
            // A slice keeps removed elements alive, and a job may hold events that are erased later.
            waiting[waiting.startIndex] = nil
            waiting.removeFirst()
        }
        return woken
    }

    mutating func take(for reader: Int) -> [Work] {
        defer { assigned[reader] = [] }
        return assigned[reader]
    }

    /// The reader has done its job.
    mutating func finish(_ reader: Int, bookmarks: [Sequence]) { idle.append((reader, bookmarks)) }
}
