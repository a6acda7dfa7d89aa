package import Bytes
package import Records

/// A node that replaces its log needs an archive that reaches as far as that log.
package struct SealRequest: Equatable, Sendable {
    package let through: LogPosition

    package init(through: LogPosition) { self.through = through }

    package init(_ payload: Range<Int>, _ bytes: Span<UInt8>) throws(ByteDefect) {
        var cursor = ByteCursor(payload)
        through = LogPosition(
            term: Term(try cursor.integer(bytes)), index: LogIndex(try cursor.integer(bytes)))
        try cursor.finish()
    }

    package func append(to payload: inout [UInt8]) {
        payload.append(littleEndian: through.term.value)
        payload.append(littleEndian: through.index.value)
    }
}
