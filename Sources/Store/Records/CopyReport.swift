package import Bytes

/// What one process of `daybook backup --follow` says about its destination. The report also claims
/// or renews the lease of that destination. From `LogRules.v9` on.
package struct CopyReport: Equatable, Sendable {
    /// `HOST:/DIRECTORY` or the URL of a bucket, as in `BackupReport.destination`.
    package let destination: String
    /// Each process chooses its own id at random.
    package let writer: Identifier
    package let host: String
    /// The first sequence that the destination lacks; nil if the writer does not know it.
    package var until: Sequence?
    /// The writer's last error; nil with `until` says that its last attempt succeeded.
    package var failure: String?
    /// Whether the writer gives up the lease with this report.
    package var releases: Bool = false

    package init(destination: String, writer: Identifier, host: String) {
        self.destination = destination
        self.writer = writer
        self.host = host
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        let start = cursor.offset
        destination = try cursor.text(bytes)
        writer = Identifier(bytes, at: try cursor.take(Identifier.encodedSize).lowerBound)
        host = try cursor.text(bytes)
        until = try cursor.optionalSequence(bytes)
        if try cursor.flag(bytes) { failure = try cursor.text(bytes) }
        releases = try cursor.flag(bytes)
        let texts = [destination, host, failure ?? ""]
        guard texts.allSatisfy({ $0.utf8.count <= BackupReport.textBytes }) else {
            throw ByteDefect(offset: start)
        }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.append(counted: destination)
        writer.append(to: &bytes)
        bytes.append(counted: host)
        bytes.append(optional: until)
        bytes.append(failure == nil ? 0 : 1)
        if let failure { bytes.append(counted: failure) }
        bytes.append(releases ? 1 : 0)
    }
}
