package import Records
import SegmentInspection
package import SegmentLog

/// The sequence before which a restore cuts the log.
package enum RestorePoint {
    /// Refuses a cut between two pruned events: the log as it was then is gone, and so is its root.
    /// Files that cannot be read are left to the restoration, which reports them.
    package static func validate(
        _ until: Sequence, on disk: some Disk
    ) throws(RestorationFailure) {
        guard let files = try? SegmentFiles(disk: disk),
            let place = files.manifest?.place(holding: until),
            case let file = files.segments[place], file.descriptor?.hasExpiry == true,
            let bytes = try? SegmentBytes.contents(of: file, on: disk)
        else { return }
        var pruned: Range<Sequence> = until..<until
        try? file.forEachEvent(in: bytes) { stored, sequence, _ in
            guard case .pruned(let run) = stored else { return }
            if sequence == pruned.upperBound {
                pruned = pruned.lowerBound..<run.sequences.upperBound
            } else if sequence < until {
                pruned = run.sequences
            }
        }
        if pruned.lowerBound < until, until < pruned.upperBound { throw .expired(pruned) }
    }
}
