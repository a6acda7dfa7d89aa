import Columns
import Compaction
import Records
import RevisionTables
import SegmentLog

/// Makes the summary and the column file of a compaction's output while that is written, so that it
/// is not read again. A column file that cannot be written now is left to the node's schedule.
struct OutputIndexer<D: Disk> {
    private let making: SegmentMaking
    private let disk: D
    /// nil under policies whose outputs usually keep the summary of their input.
    private var summary: SegmentSummary?
    private var columns: ColumnWriter<D>?

    init(_ making: SegmentMaking, on disk: D) {
        self.making = making
        self.disk = disk
    }

    /// A `SegmentCompaction.Observer`.
    mutating func take(_ bytes: [UInt8], at offset: Int) throws(ReadFailure) {
        if offset == 0 { try begin() }
        let locate = { [file = making.input.segment.file] (defect: EntryDefect) in
            ReadFailure.corrupt(file: file, offset: 0, defect: .entry(defect))
        }
        var start = offset == 0 ? SegmentHeader.compactedSize : 0
        while start < bytes.count {
            let header: EntryHeader
            do {
                header = try EntryHeader(verifying: bytes.span, at: start)
                var records = StoredRecords(header, at: start)
                while summary != nil, let stored = try records.next(bytes.span) {
                    summary?.insert(stored, in: bytes.span, recordedAt: records.recordedAt)
                }
            } catch { throw locate(error) }
            do { try columns?.append(header, in: bytes, at: start, locate: locate) } catch {
                try giveUpColumns(after: error)
            }
            start += header.byteCount
        }
    }

    private mutating func begin() throws(ReadFailure) {
        summary = [.erasures, .expire].contains(making.rules.policy) ? SegmentSummary() : nil
        guard let (tables, recipe) = making.columns else { return }
        let input = making.input.segment
        do {
            columns = try ColumnWriter(
                FileName.columns(input.firstIndex, generation: making.rules.generation),
                first: input.firstSequence, in: making.manifest, tables, recipe, on: disk)
        } catch { try giveUpColumns(after: error) }
    }

    mutating func finishSummary() -> SegmentSummary? {
        summary?.finish()
        return summary
    }

    mutating func finishColumns(of output: SegmentDescriptor) throws(ReadFailure) {
        do {
            // After an undone compaction, a segment with other content may have had the same name.
            if try disk.byteCount(of: output.columns) != nil { try disk.remove(output.columns) }
        } catch { throw .disk(error) }
        do { _ = try columns?.finish(output) } catch { try giveUpColumns(after: error) }
    }

    /// Removes the unfinished column file.
    mutating func cancel() throws(ReadFailure) {
        do { try columns.take()?.cancel() } catch {
            if case .file(let failure) = error { throw failure }
        }
    }

    private mutating func giveUpColumns(after error: ColumnFileError) throws(ReadFailure) {
        try cancel()
        if case .file(let failure) = error, !failure.isNoSpace { throw failure }
    }
}
