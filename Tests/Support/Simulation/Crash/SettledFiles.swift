import Bytes
import Columns
import Ledger
import PeerWire
import Reading
import Records
import Replica
import SegmentLog

extension LoneNode {
    /// The files are those that the manifest names, hold what it says, and none of `secrets`.
    func checkFiles(lacking secrets: [String]) throws {
        let archive: Manifest = replica.catalogue.archive
        let status = replica.status(now: Instant.zero).storage.compaction
        guard status.isSettled, status.pendingErasures == 0 else {
            throw Violation("a compaction does not end: \(status)")
        }
        try archive.checkSegments(on: disk)
        let audit = try LogAudit(of: replica.catalogue, on: disk)
        try audit.removals.checkStubs(audit.rows, in: archive)
        let names = try disk.list()
        let known = archive.segments.flatMap { [$0.file, $0.places] }
        for name in names where !known.contains(name) {
            if let first = FileName.archivedSegment(named: name), first <= archive.lastIndex {
                throw Violation("\(name) is left over")
            }
        }
        try checkColumns(among: names)
        for secret in secrets {
            for name in names where holds(secret, disk.contents(of: name) ?? []) {
                throw Violation("\(name) holds \(secret), which was taken out")
            }
        }
    }

    /// Each archived segment has a column file, and a count from them is right.
    private func checkColumns(among names: [String]) throws {
        guard let settings = replica.settings.columns else { return }
        let expected: [String] = replica.catalogue.archive.segments.map(\.columns)
        guard names.filter({ $0.split(separator: ".").contains("columns") }) == expected else {
            throw Violation("the column files among \(names) are not \(expected)")
        }
        var random = RandomSource(seed: UInt64(disk.operationCount))
        let check = ColumnCheck(
            replica: replica, source: ArchiveSource(disk: disk, columns: settings), disk: disk)
        guard try check.check(&random, now: .zero) else { throw Violation("a count fails") }
    }

    private func holds(_ text: String, _ bytes: [UInt8]) -> Bool {
        let secret = Array(text.utf8)
        guard bytes.count >= secret.count else { return false }
        return (0...(bytes.count - secret.count)).contains { start in
            bytes[start] == secret[0]
                && bytes[start..<(start + secret.count)].elementsEqual(secret)
        }
    }
}
