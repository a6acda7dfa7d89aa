import Bytes

// Invariant: `candidates` names every filter that accepts the record. It may name others too, so
// `CompiledFilter` still decides.

/// Finds, among many filters, the few that may accept a record.
///
/// Each filter is listed under one thing that all its matches have: an exact value, or three
/// consecutive characters of a text. Alternatives are listed under one such thing each. Any other filter
/// is a candidate for every record.
package struct FilterIndex: Sendable {
    /// Hashes of values and trigrams share the buckets. A collision only adds a candidate.
    private static let bucketBits: UInt64 = 14

    private struct Listing: Equatable, Sendable {
        let bucket: Int
        let isTrigram: Bool
    }

    /// Empty until a filter is listed.
    private var buckets: [[Int]] = []
    private var listings: [Int: [Listing]] = [:]
    private var unlisted: [Int] = []
    private var trigramCount: Int = 0

    package init() {}

    /// `id` must not be in the index.
    package mutating func insert(_ filter: EventFilter, id: Int) {
        if buckets.isEmpty { buckets = Array(repeating: [], count: 1 << Self.bucketBits) }
        // Administrative records pass such a filter without meeting its conditions.
        guard !filter.wantsAllAdministration, let cover = cover(of: filter.expression) else {
            return unlisted.append(id)
        }
        for listing in cover { buckets[listing.bucket].append(id) }
        listings[id] = cover
        trigramCount += cover.count(where: \.isTrigram)
    }

    package mutating func remove(id: Int) {
        guard let cover = listings.removeValue(forKey: id) else {
            return unlisted.removeAll { $0 == id }
        }
        for listing in cover { buckets[listing.bucket].removeAll { $0 == id } }
        trigramCount -= cover.count(where: \.isTrigram)
    }

    /// The ids of the filters that may accept `record`, which is in `bytes`; each once.
    package func candidates(for record: RecordView, in bytes: Span<UInt8>) -> [Int] {
        guard !listings.isEmpty else { return unlisted }
        var found: [Int] = unlisted
        var visited: Set<Int> = []
        var named: Set<Int> = []
        func visit(_ bucket: Int) {
            if !buckets[bucket].isEmpty, visited.insert(bucket).inserted {
                for id in buckets[bucket] where named.insert(id).inserted { found.append(id) }
            }
        }
        for attribute in AttributeValue.Attribute.allCases {
            guard let range = record.range(of: attribute) else { continue }
            visit(Self.bucket(of: attribute, bytes.extracting(range)))
            if trigramCount > 0 { Self.visitTrigrams(bytes, range, hasEscapes: false, visit) }
        }
        if trigramCount > 0, let notes = record.notes {
            Self.visitTrigrams(bytes, notes, hasEscapes: true, visit)
        }
        return found
    }

    /// Listings of which every match has one, in buckets as empty as can be; nil if there are none.
    private func cover(of expression: QueryExpression) -> [Listing]? {
        switch expression {
        case .all(let operands):
            return operands.compactMap { cover(of: $0) }.min { load(of: $0) < load(of: $1) }
        case .any(let operands):
            var union: [Listing] = []
            for operand in operands {
                guard let listings = cover(of: operand) else { return nil }
                for listing in listings where !union.contains(listing) { union.append(listing) }
            }
            return union
        case .not: return nil
        case .term(let term):
            let choices: [Listing] = Self.listings(of: term)
            return choices.min { buckets[$0.bucket].count < buckets[$1.bucket].count }.map { [$0] }
        }
    }

    private func load(of cover: [Listing]) -> Int {
        cover.reduce(0) { $0 + 1 + buckets[$1.bucket].count }
    }

    /// Everything that all matches of the term have.
    private static func listings(of term: QueryTerm) -> [Listing] {
        let texts: [[UInt8]]
        switch term {
        case .exact(let attribute, let value):
            return [Listing(bucket: bucket(of: attribute, value.span), isTrigram: false)]
        case .word(let text), .text(let text):
            // A text with a backslash is also looked for in the escapes of notes.
            texts = text.folded.contains(UInt8(ascii: "\\")) ? [] : [text.folded]
        case .pattern(_, let pattern): texts = pattern.parts
        case .member(let member): texts = member.requiredTexts
        case .duration, .started, .recorded, .outcome, .finished, .alertsSuppressed, .writtenBy:
            texts = []
        }
        var listings: [Listing] = []
        for text in texts {
            visitTrigrams(text.span, 0..<text.count, hasEscapes: false) {
                listings.append(Listing(bucket: $0, isTrigram: true))
            }
        }
        return listings
    }

    /// Hands over the bucket of every three consecutive characters, as `SoughtText` reads them.
    private static func visitTrigrams(
        _ bytes: Span<UInt8>, _ range: Range<Int>, hasEscapes: Bool, _ visit: (Int) -> Void
    ) {
        // The last three characters, of 21 bits each.
        var window: UInt64 = 0
        var count: Int = 0
        func take(_ character: UInt32) -> Bool {
            window = (window << 21 | UInt64(character & 0x1F_FFFF)) & (UInt64.max >> 1)
            count += 1
            if count >= 3 { visit(bucket(of: window)) }
            return true
        }
        var offset: Int = range.lowerBound
        while offset < range.upperBound {
            if TextFolding.isPlain(bytes[offset], hasEscapes: hasEscapes) {
                _ = take(UInt32(TextFolding.lowercase(bytes[offset])))
                offset += 1
            } else {
                _ = TextFolding.read(
                    bytes, from: &offset, end: range.upperBound, hasEscapes: hasEscapes, take)
            }
        }
    }

    private static func bucket(of attribute: AttributeValue.Attribute, _ value: Span<UInt8>) -> Int
    {
        bucket(of: UInt64(attribute.rawValue) << 32 | UInt64(CRC32C.checksum(value)))
    }

    /// Multiplicative hashing, by 2⁶⁴ divided by the golden ratio.
    private static func bucket(of key: UInt64) -> Int {
        Int((key &* 0x9E37_79B9_7F4A_7C15) >> (64 - bucketBits))
    }
}
