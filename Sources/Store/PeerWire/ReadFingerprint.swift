package import Bytes
import Records

/// Identifies reads that ask for the same thing, whichever part of the log they have reached.
///
/// A node that crashes in a read sends its fingerprint to every gateway (`FrameKind.readCrashed`).
package struct ReadFingerprint: Hashable, Sendable {
    package let value: UInt32

    package init(value: UInt32) { self.value = value }

    package init(_ subject: Query.Subject) {
        var bytes: [UInt8] = []
        Query(id: 0, consistency: .stale, subject: Self.withoutPosition(subject)).append(to: &bytes)
        value = CRC32C.checksum(bytes.span)
    }

    package init(_ payload: Range<Int>, _ bytes: Span<UInt8>) throws(ByteDefect) {
        var cursor = ByteCursor(payload)
        value = try cursor.integer(bytes)
    }

    package func append(to payload: inout [UInt8]) { payload.append(littleEndian: value) }

    /// Leaves out what differs when a client repeats or resumes a read.
    private static func withoutPosition(_ subject: Query.Subject) -> Query.Subject {
        guard case .slice(let slice) = subject else { return subject }
        var plain = SliceRequest(
            from: .zero, until: nil, form: slice.form, byteLimit: 0, filter: slice.filter)
        plain.isFalling = slice.isFalling
        plain.grouping = slice.grouping
        plain.filter.newestBefore = slice.filter.newestBefore.map { _ in .greatest }
        return .slice(plain)
    }
}
