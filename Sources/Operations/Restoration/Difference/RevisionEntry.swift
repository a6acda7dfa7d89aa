import Bytes
import Crypto
import Records

/// What a comparison keeps of one revision in one store. Hashes stand for its texts.
struct RevisionEntry {
    struct Marks: OptionSet {
        let rawValue: UInt8
        static let hasStop: Self = .init(rawValue: 1)
        static let lateStart: Self = .init(rawValue: 2)
        /// A recovery may have written it: it raised no alerts, or is compacted and does not say.
        static let quiet: Self = .init(rawValue: 4)
        static let compacted: Self = .init(rawValue: 8)
        /// A recorded recovery wrote it, and its moment is the end of the stores that were recovered.
        static let recovered: Self = .init(rawValue: 16)
    }

    /// The hash of the unique_id.
    let event: Int
    /// A hash that leaves out how times are written and notes are spaced, which a recovery may change.
    var content: UInt64 = 0
    /// The start of the server's content digest, which a compaction keeps.
    var digest: UInt64 = 0
    var moment: Moment
    /// The low bits of the start time.
    var start: UInt32 = 0
    var number: Revision = .zero
    /// The offset of its writer in the comparison's list.
    var writer: UInt32 = 0
    let store: UInt16
    var marks: Marks = []

    var sequence: Sequence { moment.sequence }
    var isPresent: Bool { store == 0 }

    init(event: Int, store: Int, moment: Moment) {
        (self.event, self.store, self.moment) = (event, UInt16(clamping: store), moment)
    }

    mutating func read(
        _ record: RecordView, in bytes: [UInt8], _ digests: inout RecordDigests, _ hash: SHA256
    ) {
        var text: [UInt8] = []
        text.reserveCapacity(record.range.count)
        for time in [record.startedAt, record.stoppedAt] {
            text.append(littleEndian: time.microseconds)
        }
        for field in [
            record.scriptName, record.hostName, record.fileName, record.updatedIn ?? 0..<0,
        ] {
            text += bytes[field]
            text.append(0xFF)
        }
        var (isQuoted, isEscaped) = (false, false)
        for byte in bytes[record.notes ?? 0..<0] {
            if isQuoted || byte > UInt8(ascii: " ") { text.append(byte) }
            if byte == UInt8(ascii: "\""), !isEscaped { isQuoted.toggle() }
            isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
        }
        content = Digest(hash.hash(text)).prefix
        digest = digests.digest(of: record, in: bytes.span).prefix
        (start, number) = (
            UInt32(truncatingIfNeeded: record.startedAt.microseconds), record.revision
        )
        if record.stopTime != nil { marks.insert(.hasStop) }
        if record.isLateStart { marks.insert(.lateStart) }
        if record.suppressesAlerts { marks.insert(.quiet) }
    }

    mutating func read(_ stub: RecordStub) {
        guard case .compacted(_, let kept, _, let revision, _, _) = stub else { return }
        (content, digest, number) = (kept.prefix, kept.prefix, revision)
        marks = stub.isLateStart ? [.compacted, .quiet, .lateStart] : [.compacted, .quiet]
    }
}

/// Finds what the present store lacks of one event, and which revision has to be current.
struct EventComparison {
    private struct Place: Hashable {
        let content: UInt64
        let store: UInt16
    }

    /// Revisions of the stores that are recovered, each with its first copy in the present store.
    private(set) var originals: [(old: RevisionEntry, copy: RevisionEntry?)] = []
    /// The revision that was posted last.
    private(set) var newest: RevisionEntry?
    /// The present store's current revision, and its highest number.
    private(set) var current: RevisionEntry?
    private(set) var highest: Revision = .zero
    /// The first entry with each content in each store.
    private var firsts: [Place: RevisionEntry] = [:]

    /// `entries` are one event's in all stores, in the order of their moments. `forks` has each
    /// store's fork, and `isRecovered` says whether its revisions are brought back.
    init(_ entries: inout ArraySlice<RevisionEntry>, forks: [Sequence], isRecovered: [Bool]) {
        Self.identifyStubs(&entries)
        var available: Set<UInt64> = []
        for entry in entries where entry.isPresent || isRecovered[Int(entry.store)] {
            let isNew = available.insert(entry.content).inserted
            if isNew, !entry.isPresent { originals.append((entry, nil)) }
            guard entry.isPresent else { continue }
            highest = max(highest, entry.number)
            if !entry.marks.contains(.lateStart), entry.sequence >= current?.sequence ?? .zero {
                current = entry
            }
        }
        let superseded = Self.superseded(in: entries)
        var (seen, passed) = (Set<UInt64>(), Set<UInt64>())
        for (index, entry) in zip(entries.indices, entries) {
            let place = Place(content: entry.content, store: entry.store)
            // A writer returns to earlier content on purpose only in a store that has it.
            let isReturn =
                !entry.marks.contains(.quiet)
                && (firsts[place] != nil || follows(entry.content, entry, forks))
            if firsts[place] == nil { firsts[place] = entry }
            guard !superseded.contains(index) else {
                passed.insert(entry.content)
                continue
            }
            let isCopy = passed.contains(entry.content) && !entry.marks.contains(.recovered)
            guard seen.insert(entry.content).inserted && !isCopy || isReturn,
                available.contains(entry.content), !isLate(entry, forks)
            else { continue }
            newest = entry
        }
        for index in originals.indices {
            originals[index].copy = copy(of: originals[index].old.content)
        }
    }

    func copy(of content: UInt64) -> RevisionEntry? { firsts[Place(content: content, store: 0)] }

    /// The offsets of the revisions after which the same recovery wrote another. It ended with the right one.
    private static func superseded(in entries: ArraySlice<RevisionEntry>) -> Set<Int> {
        var (found, last) = (Set<Int>(), [UInt16: Int]())
        for index in entries.indices
        where entries[index].marks.intersection([.recovered, .lateStart]) == .recovered {
            guard let before = last.updateValue(index, forKey: entries[index].store),
                entries[before].moment.raised == entries[index].moment.raised
            else { continue }
            found.insert(before)
        }
        return found
    }

    /// Gives compacted revisions the content of a readable one with the same digest.
    private static func identifyStubs(_ entries: inout ArraySlice<RevisionEntry>) {
        guard entries.contains(where: { $0.marks.contains(.compacted) }) else { return }
        let readable = entries.filter { !$0.marks.contains(.compacted) }
        let contents = Dictionary(readable.map { ($0.digest, $0) }) { first, _ in first }
        for index in entries.indices where entries[index].marks.contains(.compacted) {
            guard let twin = contents[entries[index].digest] else { continue }
            (entries[index].content, entries[index].start) = (twin.content, twin.start)
            entries[index].marks.formUnion(twin.marks.intersection(.hasStop))
        }
    }

    /// Whether the entry's store had `content` before it.
    private func follows(_ content: UInt64, _ entry: RevisionEntry, _ forks: [Sequence]) -> Bool {
        if let own = firsts[Place(content: content, store: entry.store)] {
            return own.sequence < entry.sequence
        }
        return copy(of: content).map { $0.sequence < forks[Int(entry.store)] } ?? false
    }

    /// A start is late by its mark, or if its stop was recorded in a store that it never met.
    private func isLate(_ entry: RevisionEntry, _ forks: [Sequence]) -> Bool {
        guard !entry.marks.contains(.lateStart) else { return true }
        guard let newest, newest.marks.contains(.hasStop), !entry.marks.contains(.hasStop)
        else { return false }
        return newest.start == entry.start && !follows(newest.content, entry, forks)
    }
}
