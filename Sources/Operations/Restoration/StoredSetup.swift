import Crypto
import Ledger
package import Records
import Replica
package import SegmentLog

/// The parts of a stored log's state on which the advice about its directory depends.
package struct StoredSetup {
    package let members: [Member]
    package let targets: [TargetRow]
    package let provider: IdentityProvider?
    package let mailServer: MailServer?
    package private(set) var backups: StoredBackups = .init()
    /// The loss that a restore would have; nil if it would fail, or the segments were not read.
    package private(set) var loss: LogLoss?

    /// The state at the log's end, as a restore finds it. Reads all segments that are not known to be `intact`.
    package init?(readingLogOn disk: some Disk, isNode: Bool, intact: Set<String> = []) {
        guard let log = try? ClosedLog(on: disk, isNode: isNode, deferring: intact) else {
            return nil
        }
        self.init(log.ledger)
        loss = log.source.firstFailure == nil ? log.loss : nil
    }

    /// The state at the end of the archive. Reads only its table.
    package init?(readingStateOn disk: some Disk) {
        guard let manifest = try? Manifest.load(from: disk, SHA256()),
            let last = manifest.segments.last,
            let table = try? StateTableFile.load(last, from: disk, SHA256()),
            let ledger = try? StateTable.decode(table, clusterID: manifest.clusterID, index: nil)
        else { return nil }
        self.init(ledger)
    }

    private init(_ ledger: Ledger) {
        members = ledger.membership.rows.map { Member(id: $0.id, address: $0.address) }
        targets = ledger.directory.targets.rows
        provider = ledger.directory.provider
        mailServer = ledger.directory.mailServer
        backups.book = ledger.directory.backups
    }
}
