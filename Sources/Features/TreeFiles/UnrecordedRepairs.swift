import Bytes
package import Records
package import SegmentLog

/// The file that keeps a node's repairs until the log has recorded them: the reports, then a CRC.
package enum UnrecordedRepairs {
    package static let file = "repairs"
    /// Repairs that wait for their event. Further ones are only in the node's own log.
    package static let limit = 64

    /// Empty for a missing or damaged file.
    package static func reports(in bytes: [UInt8]?) -> [IntegrityReport] {
        guard let bytes, case let end = bytes.count - 4, end > 0,
            bytes.span.littleEndian(UInt32.self, at: end)
                == CRC32C.checksum(bytes.span.extracting(0..<end))
        else { return [] }
        var cursor = ByteCursor(0..<end)
        var reports: [IntegrityReport] = []
        while cursor.remaining > 0, let report = try? IntegrityReport(&cursor, bytes.span) {
            reports.append(report)
        }
        return reports
    }

    /// Durable on return. Without reports the file is removed.
    package static func store(_ reports: [IntegrityReport], on disk: some Disk) throws(DiskError) {
        guard !reports.isEmpty else {
            if try disk.byteCount(of: file) != nil { try disk.remove(file) }
            return
        }
        var bytes: [UInt8] = []
        for report in reports.prefix(limit) { report.append(to: &bytes) }
        bytes.append(littleEndian: CRC32C.checksum(bytes.span))
        try disk.replace(file, with: bytes)
    }
}
