package import Bytes

/// A unique_id as the index knows it: 128 bits that nobody can choose who does not know the seed.
///
/// Two lanes of a multiply-and-fold hash, each with its own secret multiplier. Two ids with one key
/// would count as one id: for 10⁷ ids that has a chance below 2⁻⁷⁰, and the content digest, which
/// covers the unique_id, keeps such a pair from ever being taken for a duplicate.
/// docs/reference/segment-format.md has the steps.
package struct RevisionKey: Hashable, Comparable, Sendable {
    package let high: UInt64
    package let low: UInt64

    /// Bytes in the encoded form: `high`, then `low`, each little-endian.
    package static let byteCount = 16

    /// 128 random bits, drawn once for a node's index.
    package struct Seed: Equatable, Sendable {
        package let high: UInt64
        package let low: UInt64

        package init(high: UInt64, low: UInt64) {
            self.high = high
            self.low = low
        }

        /// Spreads 64 random bits, where no more are at hand.
        package init(_ seed: UInt64) {
            var random = RandomSource(seed: seed)
            self.init(high: random.next(), low: random.next())
        }
    }

    @inlinable
    package init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// The key of the unique_id in `range` of `bytes`.
    package init(_ bytes: Span<UInt8>, _ range: Range<Int>, seed: Seed) {
        let (first, second) = (seed.high | 1, seed.low | 1)
        let count = UInt64(range.count)
        var (high, low) = (seed.low ^ count, seed.high ^ count)
        var offset = range.lowerBound
        while range.upperBound - offset >= 8 {
            let word = bytes.littleEndian(UInt64.self, at: offset)
            high = Self.fold(high ^ word, first)
            low = Self.fold(low ^ word, second)
            offset += 8
        }
        var rest: UInt64 = 0
        for place in offset..<range.upperBound {
            rest |= UInt64(bytes[place]) << UInt64(8 * (place - offset))
        }
        high = Self.fold(high ^ rest, first)
        low = Self.fold(low ^ rest, second)
        self.high = Self.fold(high ^ second, first)
        self.low = Self.fold(low ^ first, second)
    }

    /// The key of one content of this unique_id. Nobody can choose that one either.
    package func content(_ digest: Digest) -> RevisionKey {
        content(digest.start.0, digest.start.1)
    }

    /// The same for a content of which only `Digest.prefix` is known.
    package func content(prefix: UInt64) -> RevisionKey { content(prefix, 0) }

    /// 24 bits of a content, which depend on the seed.
    package func fingerprint(prefix: UInt64) -> UInt32 { UInt32(content(prefix, 0).high >> 40) }

    private func content(_ first: UInt64, _ second: UInt64) -> RevisionKey {
        let multipliers = (high | 1, low | 1)
        return RevisionKey(
            high: Self.fold(Self.fold(first ^ low, multipliers.0) ^ second, multipliers.1),
            low: Self.fold(Self.fold(second ^ high, multipliers.1) ^ first, multipliers.0))
    }

    @inlinable
    package static func == (left: RevisionKey, right: RevisionKey) -> Bool {
        left.high == right.high && left.low == right.low
    }

    @inlinable
    package static func < (left: RevisionKey, right: RevisionKey) -> Bool {
        left.high == right.high ? left.low < right.low : left.high < right.high
    }

    private static func fold(_ value: UInt64, _ multiplier: UInt64) -> UInt64 {
        let product = value.multipliedFullWidth(by: multiplier)
        return (product.high ^ product.low) &+ multiplier
    }
}

/// In which order the revisions of one unique_id are shown.
package enum RevisionOrder: Sendable {
    case newestFirst
    case oldestFirst
}

/// The SHA-256 of a revision's content as an index row stores it: whole or shortened.
package enum RowContent: Equatable, Sendable {
    case digest(Digest)
    /// `Digest.prefix`, from a short stub.
    case prefix(UInt64)
    /// `RevisionKey.fingerprint` under the row's key, from a short table.
    case fingerprint(UInt32)
}

/// One revision of one unique_id, as far as the index tells without its record.
package struct RevisionRow: Equatable, Sendable {
    package let key: RevisionKey
    package let sequence: Sequence
    package let revision: Revision
    package let content: RowContent
    /// Whether somebody else than the event's owner wrote it (`RecordView.foreignOwner`).
    package let isForeign: Bool
    /// A late start is never current, and supersedes nothing (`RecordView.isLateStart`).
    package let isLateStart: Bool

    package init(
        key: RevisionKey, sequence: Sequence, revision: Revision, digest: Digest,
        isForeign: Bool = false, isLateStart: Bool = false
    ) {
        self.init(
            key: key, sequence: sequence, revision: revision, content: .digest(digest),
            isForeign: isForeign, isLateStart: isLateStart)
    }

    package init(
        key: RevisionKey, sequence: Sequence, revision: Revision, content: RowContent,
        isForeign: Bool, isLateStart: Bool
    ) {
        self.key = key
        self.sequence = sequence
        self.revision = revision
        self.content = content
        self.isForeign = isForeign
        self.isLateStart = isLateStart
    }

    /// nil unless the row has the whole digest.
    package var digest: Digest? {
        if case .digest(let digest) = content { digest } else { nil }
    }

    package var fingerprint: UInt32 {
        switch content {
        case .digest(let digest): key.fingerprint(prefix: digest.prefix)
        case .prefix(let prefix): key.fingerprint(prefix: prefix)
        case .fingerprint(let fingerprint): fingerprint
        }
    }

    /// False if the revision surely has another content. True is certain only with a whole digest.
    package func mayHave(_ other: Digest) -> Bool {
        if let digest {
            digest == other
        } else {
            fingerprint == key.fingerprint(prefix: other.prefix)
        }
    }
}
