import Bytes
import Crypto
import ExportFormat
import Records

/// The order of the rows of an index of events.
enum SearchOrder: String, CaseIterable, Sendable {
    case sequence
    case start = "start_time"
    case recorded = "recorded_at"
}

/// Where a row stands in a sort by start_time; equal times by sequence.
struct SearchKey: Comparable, Sendable {
    let time: Timestamp
    let sequence: Sequence

    static func < (left: SearchKey, right: SearchKey) -> Bool {
        (left.time, left.sequence) < (right.time, right.sequence)
    }
}

/// Where a request to the index of events goes on: what its cursor says.
struct SearchPosition: Equatable, Sendable {
    /// Behind the log when the first page was asked for. What came later is not looked at, so that
    /// pages fit together while events are appended.
    var end: Sequence
    /// Rising the next sequence to look at, falling the one behind it. Of a sort by start_time the
    /// first of the stretch that is sorted.
    var place: Sequence
    /// Rows that are still to be passed by, for `page.number`.
    var skipped: UInt64 = 0
    /// Matches so far, where they are counted, and up to where: the sequence behind, falling the
    /// last one.
    var count: UInt64?
    var counted: Sequence
    /// The exclusive end of the range being sorted by start_time, and the last row returned.
    var stretchEnd: Sequence?
    var shown: SearchKey?

    /// Events of the log that were looked at up to here.
    func searched(_ binding: SearchBinding) -> UInt64 {
        if binding.sort != .start {
            return binding.isFalling ? end.value - counted.value : counted.value
        }
        guard binding.isFalling else { return counted.value }
        return end.value - (shown == nil ? stretchEnd ?? .zero : place).value
    }
}

/// The cluster, search and order for which a cursor is valid.
struct SearchBinding: Equatable, Sendable {
    /// A part of the cluster's id.
    let cluster: UInt64
    /// A checksum of search and filters.
    let search: UInt32
    let sort: SearchOrder
    let isFalling: Bool
    /// The moment from which the relative times in `q` count, on every page.
    var queryTime: Timestamp?
    /// Signs the cursors of a reader who may not see old revisions: an earlier `end` would show them.
    var key: [UInt8]?
    /// Such a reader came with an unsigned cursor, from an earlier release or of its own making. The
    /// search shows only revisions that are still the newest, and its cursors stay unsigned.
    private(set) var hidesReplaced = false

    init(cluster: UInt64, search: UInt32, sort: SearchOrder, isFalling: Bool) {
        self.cluster = cluster
        self.search = search
        self.sort = sort
        self.isFalling = isFalling
    }

    /// The `queryTime` of the search that made `cursor`.
    static func queryTime(in cursor: [UInt8]) -> Timestamp? {
        let words: [ArraySlice<UInt8>] = cursor.split(separator: UInt8(ascii: "/"))
        guard words.count > 2 else { return nil }
        return RequestedQuery.splitSuffix(String(decoding: words[2], as: UTF8.self)).time
    }

    /// Stops trusting `cursor` unless it carries this binding's signature.
    mutating func validate(_ cursor: [UInt8]) {
        guard key != nil else { return }
        let text = Array(cursor.prefix(cursor.lastIndex(of: UInt8(ascii: "/")) ?? 0))
        guard !ConstantTime.equal(signed(text), cursor) else { return }
        (key, hidesReplaced) = (nil, true)
    }

    private func signed(_ text: [UInt8]) -> [UInt8] {
        guard let key else { return text }
        let code = MessageCode(key: key).code(of: text.span, in: 0..<text.count)
        return text + "/\(code.description.prefix(32))".utf8
    }

    private func text() -> String {
        let checksum: String = String(search, radix: 16) + RequestedQuery.suffix(for: queryTime)
        return [
            sort == .start ? "e2" : "e1", String(cluster, radix: 16), checksum,
            sort.rawValue, isFalling ? "d" : "a",
        ].joined(separator: "/")
    }

    /// The cursor of a position. Nobody but this type reads it.
    func cursor(_ position: SearchPosition) -> String {
        let numbers: [UInt64?] = [
            position.end.value, position.place.value, position.skipped, position.count,
            position.counted.value, position.stretchEnd?.value,
            position.shown.map { UInt64(bitPattern: $0.time.microseconds) },
            position.shown?.sequence.value,
        ]
        let words = numbers.map { $0.map { String($0) } ?? "-" }
        return Base64.encode(
            signed(Array("\(text())/\(words.joined(separator: "/"))".utf8)), alphabet: .urlSafe)
    }

    /// The position of a cursor; nil when it is none, or bound to something else.
    func position(_ cursor: [UInt8]) -> SearchPosition? {
        let words = String(decoding: cursor, as: UTF8.self).split(
            separator: "/", omittingEmptySubsequences: false)
        guard words.count == 13 || words.count == 14 && words[13].utf8.count == 32 else {
            return nil
        }
        guard words[..<5].joined(separator: "/") == text() else { return nil }
        var numbers: [UInt64?] = []
        for word in words[5..<13] {
            if word == "-" {
                numbers.append(nil)
            } else if let number = UInt64(word) {
                numbers.append(number)
            } else {
                return nil
            }
        }
        guard let end = numbers[0], let place = numbers[1], let skipped = numbers[2],
            let counted = numbers[4], end < 1 << 62, place <= end, counted <= end,
            (numbers[5] ?? place) >= place, (numbers[5] ?? end) <= end,
            skipped <= (sort == .start ? SearchRun.sortedRows : Int(Int32.max)),
            (numbers[3] ?? 0) <= end,
            (numbers[6] == nil) == (numbers[7] == nil), numbers[5] == nil || sort == .start
        else { return nil }
        var position = SearchPosition(
            end: Sequence(end), place: Sequence(place), skipped: skipped, count: numbers[3],
            counted: Sequence(counted))
        position.stretchEnd = numbers[5].map(Sequence.init)
        if let time = numbers[6], let sequence = numbers[7] {
            position.shown = SearchKey(
                time: Timestamp(microseconds: Int64(bitPattern: time)),
                sequence: Sequence(sequence))
        }
        return position
    }
}
