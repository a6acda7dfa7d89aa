import Ledger
import PeerWire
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
        for secret in secrets {
            for name in names where holds(secret, disk.contents(of: name) ?? []) {
                throw Violation("\(name) holds \(secret), which was taken out")
            }
        }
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
