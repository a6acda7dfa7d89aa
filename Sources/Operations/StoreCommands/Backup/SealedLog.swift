import Crypto
import Linux
import SegmentLog
import Transparency

/// The cluster's log, sealed for a backup.
struct SealedLog {
    /// The index of the SEAL entry.
    let index: UInt64
    let needsTargetKey: Bool
    /// Signed before the SEAL, so the backup has all of its events.
    let checkpoint: SignedNote?
    /// One node's manifest, for planning. The copy fetches and validates its own.
    let archive: Manifest

    /// `backup`: the directory whose checkpoint must stay provable if this run fails.
    init(_ source: BackupSource, continuing backup: String?) throws {
        checkpoint = try source.checkpoint()
        let previous = backup.flatMap {
            try? SignedNote.load(from: DirectoryDisk(path: $0, isReadOnly: true))
        }
        let (old, new) = (previous?.checkpoint, checkpoint?.checkpoint)
        if old?.origin == new?.origin, old?.root != new?.root {
            source.anchor(previous, as: .previous)
        }
        source.anchor(checkpoint, as: .checkpoint)
        (index, needsTargetKey) = try source.seal()
        archive = try Self.manifest(from: source, through: index)
    }

    private static func manifest(from source: BackupSource, through index: UInt64) throws
        -> Manifest
    {
        var choice = SourceChoice(source, through: index)
        while choice.changesWithoutProgress < BackupTarget.attempts,
            let node = try choice.next(excluding: [])
        {
            do throws(BackupSource.Failure) {
                return try source.manifest(of: node, SHA256())
            } catch {
                try choice.failed(node, error)
            }
        }
        throw BackupTarget.keepsChanging
    }

    /// Throws a `HistoryConflict` unless the log continues the backup in this directory.
    func requireContinuing(_ backup: String, named name: String) throws(HistoryConflict) {
        guard let known = Manifest(backup: backup) else { return }
        try FetchValidation.require(archive, continues: known, named: name)
    }
}
