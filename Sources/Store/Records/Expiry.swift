package import Bytes

/// The retention period of one application, if it is shorter than the cluster's.
package struct ApplicationPeriod: Equatable, Sendable {
    package let slug: String
    /// The application's numeric id. Revisions by other writers store it as the event's owner.
    package let number: UInt32
    package let microseconds: UInt64

    package init(slug: String, number: UInt32, microseconds: UInt64) {
        self.slug = slug
        self.number = number
        self.microseconds = microseconds
    }

    package func bound(at time: Timestamp) -> ApplicationBound {
        ApplicationBound(
            slug: slug, number: number, timeBound: time.advanced(byMicroseconds: -Int(microseconds))
        )
    }

    package static func list(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [ApplicationPeriod] {
        var periods: [ApplicationPeriod] = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            periods.append(
                ApplicationPeriod(
                    slug: try cursor.text(bytes), number: try cursor.integer(bytes),
                    microseconds: try cursor.counter(bytes)))
        }
        return periods
    }

    package static func append(_ periods: [ApplicationPeriod], to bytes: inout [UInt8]) {
        bytes.append(littleEndian: UInt32(periods.count))
        for period in periods {
            bytes.append(counted: period.slug)
            bytes.append(littleEndian: period.number)
            bytes.append(littleEndian: period.microseconds)
        }
    }
}

/// An application's cutoff in one compaction: its events recorded before `timeBound` expire.
package struct ApplicationBound: Equatable, Sendable {
    package let slug: String
    package let number: UInt32
    package let timeBound: Timestamp

    package init(slug: String, number: UInt32, timeBound: Timestamp) {
        self.slug = slug
        self.number = number
        self.timeBound = timeBound
    }

    package static func list(
        _ cursor: inout ByteCursor, _ bytes: Span<UInt8>
    ) throws(ByteDefect) -> [ApplicationBound] {
        var bounds: [ApplicationBound] = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            bounds.append(
                ApplicationBound(
                    slug: try cursor.text(bytes), number: try cursor.integer(bytes),
                    timeBound: Timestamp(microseconds: try cursor.integer(bytes))))
        }
        return bounds
    }

    package static func append(_ bounds: [ApplicationBound], to bytes: inout [UInt8]) {
        bytes.append(littleEndian: UInt32(bounds.count))
        for bound in bounds {
            bytes.append(counted: bound.slug)
            bytes.append(littleEndian: bound.number)
            bytes.append(littleEndian: bound.timeBound.microseconds)
        }
    }
}

/// The parameters that a COMPACT entry of the policy `expire` adds, so that every node makes the
/// same files.
package struct ExpiryStep: Equatable, Sendable {
    /// The most sequences that a merged segment may span. This bounds its removal bitmaps.
    package static let mergedSequenceLimit: UInt64 = 1 << 22

    package let applications: [ApplicationBound]
    /// Merkle tree sizes whose consistency proofs must remain possible. Expiry never merges subtree
    /// hashes across these positions.
    package let anchors: [UInt64]
    /// Output segments are merged while their total size is at most this many bytes.
    package let mergedByteLimit: UInt32

    package init(
        applications: [ApplicationBound] = [], anchors: [UInt64] = [], mergedByteLimit: UInt32 = 0
    ) {
        self.applications = applications
        self.anchors = anchors
        self.mergedByteLimit = mergedByteLimit
    }

    init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        applications = try ApplicationBound.list(&cursor, bytes)
        var anchors: [UInt64] = []
        for _ in 0..<(try cursor.integer(bytes, as: UInt32.self)) {
            anchors.append(try cursor.integer(bytes))
        }
        self.anchors = anchors
        mergedByteLimit = try cursor.integer(bytes)
    }

    func append(to bytes: inout [UInt8]) {
        ApplicationBound.append(applications, to: &bytes)
        bytes.append(littleEndian: UInt32(anchors.count))
        for anchor in anchors { bytes.append(littleEndian: anchor) }
        bytes.append(littleEndian: mergedByteLimit)
    }
}
