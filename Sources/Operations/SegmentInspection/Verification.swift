import Bytes
import Crypto
import Records
import RevisionTables
package import SegmentLog
import Transparency

/// Reads every file of a node's directory and holds it against all that is known of it: checksums,
/// the chain of entries, the digests of the manifest. Changes nothing.
///
/// Beside a running node files come and go; what is not there any more, because the manifest names
/// another, is no damage.
package struct Verification<D: Disk> {
    private let disk: D
    private let isNode: Bool
    private let hash = SHA256()
    /// The last entry of segments that were read to a good end.
    private var ends: [LogIndex: EntryHeader] = [:]
    private var done: Set<String> = []
    private var clusterID: Identifier?
    /// The reports of archived segments without damage, by name. Those that it is given are not read again.
    package private(set) var intact: [String: FileReport]

    /// `isNode`: the directory is a node's, which has an identity, a vote and persist records.
    package init(disk: D, isNode: Bool = true, intact: [String: FileReport] = [:]) {
        self.intact = intact
        self.disk = disk
        self.isNode = isNode
    }

    /// Shows a report of every file to `report`. Throws what the disk refuses.
    package mutating func run(
        progress: (Int) -> Void, report: (FileReport) -> Void
    ) throws(DiskError) {
        if isNode { try nodeFiles(report) }
        try manifests(report)
        var known: SegmentFiles?
        for _ in 0..<SegmentListing.attempts {
            let files = try SegmentFiles(disk: disk)
            // What was missing is missing when nothing else says so a second time.
            if files == known { break }
            let isLast = try segments(
                files, isSecondLook: known != nil, progress: progress, report: report)
            if isLast { break }
            known = files
        }
        if let known, try SegmentFiles(disk: disk) == known {
            for file in known.segments where !done.contains(file.name) {
                let byteCount = file.descriptor?.byteCount ?? 0
                report(
                    FileReport(
                        file.name, byteCount, "segment",
                        [Damage(0..<byteCount, LogDefect.missing)]))
            }
        }
        if isNode { try durableEnd(skipsDamage: true, report) }
        try states(report)
        try tables(progress, report)
    }

    /// Looks at the small files and the log's end, and of each segment at its length and first bytes: what a
    /// start would stumble over, in a moment. Reports damage alone.
    package mutating func runQuickly(report: (FileReport) -> Void) throws(DiskError) {
        let tell = { (found: FileReport) in if !found.damage.isEmpty { report(found) } }
        if isNode { try nodeFiles(tell) }
        try manifests(tell)
        let files = try SegmentFiles(disk: disk)
        for file in files.segments {
            guard let damage = try beginning(of: file) else { continue }
            // A running node replaces files.
            if damage.reason == LogDefect.missing.text, try SegmentFiles(disk: disk) != files {
                continue
            }
            report(FileReport(file.name, file.descriptor?.byteCount ?? 0, "segment", [damage]))
        }
        if case let found = try namingFaults(files), !found.isEmpty,
            try SegmentFiles(disk: disk) == files
        {
            found.forEach(report)
        }
        if isNode { try durableEnd(skipsDamage: false, tell) }
        try neededState(tell)
    }

    /// What the names alone show: a stray segment, a lost manifest, or a gap after the archive.
    private func namingFaults(_ files: SegmentFiles) throws(DiskError) -> [FileReport] {
        var found = files.strangers.map(FileReport.stranger)
        let missing = [Damage(0..<0, LogDefect.missing)]
        if files.manifest == nil, files.segments.contains(where: { $0.generation > 0 }),
            try disk.byteCount(of: FileName.manifest(0)) == nil
        {
            found.append(FileReport(FileName.manifest(0), 0, "manifest", missing))
        }
        let next = (files.manifest?.lastIndex ?? .zero).next
        if let first = files.segments.first(where: { !$0.isArchived }), first.firstIndex != next {
            found.append(FileReport(FileName.segment(next), 0, "segment", missing))
        }
        return found
    }

    /// Reports if no state table is whole, unless a start can make one from the log.
    private func neededState(_ report: (FileReport) -> Void) throws(DiskError) {
        guard let manifest = try Manifest.load(from: disk, hash),
            !isNode || manifest.firstSegmentNeedingState != nil
        else { return }
        var found: [FileReport] = []
        do { try states { found.append($0) } } catch {
            // A running node removed a table after it wrote a newer one.
            guard error.code == DiskError.absent else { throw error }
            return
        }
        // A start can use the older table, but the restore of a backup cannot.
        guard let newest = found.last, !newest.damage.isEmpty,
            !isNode || found.allSatisfy({ !$0.damage.isEmpty }),
            try Manifest.load(from: disk, hash)?.version == manifest.version
        else { return }
        report(newest)
    }

    /// What is wrong with a segment's length and header; nil if nothing is.
    private func beginning(of file: SegmentFile) throws(DiskError) -> Damage? {
        guard let byteCount = try disk.byteCount(of: file.name) else {
            return Damage(0..<0, LogDefect.missing)
        }
        if let segment = file.descriptor, byteCount != segment.byteCount {
            return Damage(
                min(byteCount, segment.byteCount)..<max(byteCount, segment.byteCount),
                "\(Counted.text(byteCount, "byte")), the manifest says \(segment.byteCount)")
        }
        if let damage = try Damage(ofTableOf: file.name, on: disk) { return damage }
        let bytes = try disk.read(file.name, at: 0, count: min(file.headerByteCount, byteCount))
        do throws(SegmentHeaderDefect) {
            let header = try SegmentHeader(verifying: bytes.span)
            // Segments that a restore took over keep the id of the cluster that wrote them.
            if let expected = file.descriptor?.clusterID ?? clusterID, header.clusterID != expected
            {
                return Damage(0..<bytes.count, "of cluster \(header.clusterID)")
            }
        } catch {
            return Damage(0..<bytes.count, "its header is not readable")
        }
        return nil
    }

    // MARK: Small files

    private mutating func nodeFiles(_ report: (FileReport) -> Void) throws(DiskError) {
        if let bytes = try disk.smallFile(FileName.identity) {
            let identity = NodeFiles.identity(bytes)
            clusterID = identity?.clusterID
            report(
                FileReport(
                    FileName.identity, bytes.count,
                    identity.map { "node \($0.nodeID) of cluster \($0.clusterID)" } ?? "identity",
                    identity == nil ? [Damage(0..<bytes.count, LogDefect.identity)] : []))
        } else {
            report(
                FileReport(FileName.identity, 0, "identity", [Damage(0..<0, LogDefect.missing)]))
        }
        try copiedFile(FileName.vote, "term and vote", NodeFiles.vote, report)
        try copiedFile(
            try persistName(), "how far the log was durable", { NodeFiles.persist($0).0 }, report)
        guard Ed25519.isAvailable, let key = try disk.smallFile(FileName.logKey) else { return }
        let isKey = LogSigner(file: String(decoding: key, as: UTF8.self)) != nil
        let reason = "not a signing key, so the node does not start"
        report(
            FileReport(
                FileName.logKey, key.count, "key that signs checkpoints",
                isKey ? [] : [Damage(0..<key.count, reason)]))
    }

    private func persistName() throws(DiskError) -> String {
        NodeFiles.persistName(among: try disk.list()) ?? FileName.persist
    }

    private func copiedFile(
        _ name: String, _ contents: String, _ check: ([UInt8]) -> NodeFiles.Finding,
        _ report: (FileReport) -> Void
    ) throws(DiskError) {
        guard let bytes = try disk.smallFile(name) else {
            report(FileReport(name, 0, contents, [Damage(0..<0, LogDefect.missing)]))
            return
        }
        switch check(bytes) {
        case .good: report(FileReport(name, bytes.count, contents))
        case .copy:
            report(
                FileReport(
                    name, bytes.count, contents + "; a copy is not readable, another one counts"))
        case .damaged(let defect):
            report(
                FileReport(name, bytes.count, contents, [Damage(0..<bytes.count, defect)]))
        }
    }

    /// The log must reach as far as the persist records say that it was durable.
    ///
    /// The record is read first: a log that grows meanwhile reaches further. A truncation takes both
    /// back, so that another look agrees. `skipsDamage`: damage inside the segment is reported elsewhere.
    private func durableEnd(skipsDamage: Bool, _ report: (FileReport) -> Void) throws(DiskError) {
        var missing: (file: String, damage: Damage)?
        for _ in 0..<SegmentBytes.looks {
            guard let bytes = try disk.smallFile(try persistName()),
                let end = NodeFiles.persist(bytes).1
            else { return }
            let files = try SegmentFiles(disk: disk)
            let archived: LogIndex = files.manifest?.lastIndex ?? .zero
            guard end.position.index > archived else { return }
            guard let last = files.segments.last(where: { $0.firstIndex <= end.position.index }),
                !last.isArchived
            else {
                guard files.manifest?.voidsTail != true else { return }
                let reason = "missing; entries up to \(end.position.index) were durable here"
                missing = (FileName.segment(archived.next), Damage(0..<0, reason))
                continue
            }
            guard let bytes = try SegmentBytes.contents(of: last, on: disk) else { return }
            var entries = SegmentEntries(bytes.span, file: last)
            var index = LogIndex.zero
            while let step = entries.next(bytes.span) {
                if case .entry(let entry, _) = step {
                    index = entry.index
                } else if !skipsDamage {
                    break
                }
            }
            guard index < end.position.index else { return }
            missing = (
                last.name,
                Damage(
                    min(entries.end, end.offset)..<max(entries.end, end.offset),
                    "entries up to \(end.position.index) were durable here, and end with \(index)")
            )
        }
        guard let missing else { return }
        report(FileReport(missing.file, 0, "the log's end", [missing.damage]))
    }

    private func manifests(_ report: (FileReport) -> Void) throws(DiskError) {
        for copy in 0..<Manifest.copies {
            let name = FileName.manifest(copy)
            guard let bytes = try disk.manifestFile(name) else { continue }
            guard let manifest = Manifest(bytes.span, hash) else {
                report(
                    FileReport(
                        name, bytes.count, "manifest",
                        [Damage(0..<bytes.count, LogDefect.manifest)]))
                continue
            }
            var damage: [Damage] = []
            if let clusterID, clusterID != manifest.clusterID {
                damage = [Damage(0..<bytes.count, "of cluster \(manifest.clusterID)")]
            }
            report(
                FileReport(
                    name, bytes.count,
                    "manifest, version \(manifest.version), "
                        + Counted.text(manifest.segments.count, "segment"),
                    damage))
        }
    }

    private func states(_ report: (FileReport) -> Void) throws(DiskError) {
        let manifest = try Manifest.load(from: disk, hash)
        for segment in (manifest?.segments ?? []).suffix(StateTableFile.keptCount) {
            let name = FileName.state(segment.lastIndex)
            guard let bytes = try disk.contents(of: name, digest: segment.stateTable) else {
                // A running node removes the older one; a backup has the newest alone.
                if segment == manifest?.segments.last {
                    report(FileReport(name, 0, "state", [Damage(0..<0, LogDefect.missing)]))
                }
                continue
            }
            let isGood = StateTableFile.digest(of: bytes, hash) == segment.stateTable
            report(
                FileReport(
                    name, bytes.count, "state after entry \(segment.lastIndex)",
                    isGood ? [] : [Damage(0..<bytes.count, LogDefect.digest)]))
        }
    }

    private func tables(
        _ progress: (Int) -> Void, _ report: (FileReport) -> Void
    ) throws(DiskError) {
        let piece = 256
        for name in try disk.list() where name.hasSuffix(".index") {
            guard let byteCount = try disk.byteCount(of: name) else { continue }
            do throws(IndexFailure) {
                let table = try IndexTable.load(name, disk: disk)
                var block = 0
                while block < table.blockCount {
                    let end = min(block + piece, table.blockCount)
                    _ = try table.blocks(block..<end, disk: disk)
                    block = end
                }
                report(
                    FileReport(
                        name, byteCount, "index of \(Counted.text(table.rowCount, "revision"))"))
            } catch {
                // A merge took it away.
                guard try disk.byteCount(of: name) != nil else { continue }
                let reason =
                    if case .damaged(_, let defect) = error { defect.text } else { "\(error)" }
                report(FileReport(name, byteCount, "index", [Damage(0..<byteCount, reason)]))
            }
            progress(byteCount)
        }
    }

    // MARK: Segments

    /// Reads what was not read before; false when a file was not there.
    private mutating func segments(
        _ files: SegmentFiles, isSecondLook: Bool, progress: (Int) -> Void,
        report: (FileReport) -> Void
    ) throws(DiskError) -> Bool {
        if !isSecondLook {
            files.strangers.map(FileReport.stranger).forEach(report)
        }
        var isWhole = true
        // nil behind a segment whose end is not known.
        var next: LogIndex? = LogIndex(1)
        for file in files.segments {
            if let next, file.firstIndex != next, done.insert(FileName.segment(next)).inserted {
                report(
                    FileReport(
                        FileName.segment(next), 0,
                        "entries \(next) to \(file.firstIndex.previous)",
                        [Damage(0..<0, LogDefect.missing)]))
            }
            if !done.contains(file.name) {
                let needsEnd: Bool = file.firstIndex == files.manifest?.segments.last?.firstIndex
                do {
                    if let streamed = try stream(file, needsEnd: needsEnd) {
                        done.insert(file.name)
                        report(try streamed.addingTableDamage(on: disk))
                        progress(streamed.byteCount)
                    } else {
                        let bytes = try SegmentBytes.read(file, from: disk)
                        done.insert(file.name)
                        report(try verify(file, bytes).addingTableDamage(on: disk))
                        progress(bytes.count)
                    }
                    try places(of: file, report)
                } catch {
                    guard error.code == DiskError.absent else { throw error }
                    isWhole = false
                }
            }
            next = (file.descriptor?.lastIndex ?? ends[file.firstIndex]?.index)?.next
        }
        return isWhole
    }

    /// Checks an archived segment without loading it. nil if it must be loaded to find its damage.
    /// `needsEnd`: the tail's header is compared with its last entry.
    private mutating func stream(_ file: SegmentFile, needsEnd: Bool) throws(DiskError)
        -> FileReport?
    {
        guard let descriptor = file.descriptor, let byteCount = try disk.byteCount(of: file.name)
        else { return nil }
        if byteCount - D.smallFileBytes > descriptor.byteCount {
            return try beginning(of: file).map { FileReport(file.name, byteCount, "segment", [$0]) }
        }
        guard byteCount == descriptor.byteCount else { return nil }
        if !needsEnd, let known = intact[file.name] { return known }
        var count = (entries: 0, records: 0)
        var last: EntryHeader?
        do throws(ReadFailure) {
            var walk = try SegmentWalk(
                disk, file: file.name, byteCount: byteCount,
                expected: descriptor.header(after: file.previous), hashing: true)
            while let step = try walk.next() {
                let window = walk.window
                guard step.header.eventDefect(at: step.range.lowerBound, in: window.span) == nil
                else { return nil }
                last = step.header
                count = (count.entries + 1, count.records + step.header.recordCount)
            }
            guard let last, descriptor.ends(with: last),
                walk.digests().root(hash) == descriptor.digest
            else { return nil }
        } catch { return nil }
        ends[file.firstIndex] = last
        intact[file.name] = FileReport(file.name, byteCount, Self.contents(of: file, count))
        return intact[file.name]
    }

    private static func contents(
        of file: SegmentFile, _ count: (entries: Int, records: Int)
    ) -> String {
        "\(file.isArchived ? "archive" : "tail"), generation \(file.generation), "
            + "\(Counted.text(count.entries, "entry", "entries")), "
            + Counted.text(
                count.records, file.descriptor?.hasExpiry == true ? "sequence" : "record")
    }

    private mutating func verify(
        _ file: SegmentFile, _ bytes: [UInt8]
    ) throws(DiskError) -> FileReport {
        let bytes = bytes.span
        var damage: [Damage] = []
        var count = (entries: 0, records: 0)
        var entries = SegmentEntries(bytes, file: file, expected: expectedHeader(of: file))
        var last: EntryHeader?
        while let step = entries.next(bytes) {
            switch step {
            case .damage(let range, let defect): damage.append(Damage(range, defect))
            case .entry(let entry, let offset):
                last = entry
                count.entries += 1
                count.records += entry.recordCount
                if let defect = entry.eventDefect(at: offset, in: bytes) {
                    damage.append(
                        Damage(offset..<(offset + entry.byteCount), LogDefect.entry(defect)))
                }
            }
        }
        if damage.isEmpty || file.isLast { ends[file.firstIndex] = last ?? ends[file.firstIndex] }
        if let descriptor = file.descriptor {
            damage += try digestDamage(descriptor, after: file.previous, bytes, besides: damage)
            if damage.isEmpty, let last, !descriptor.ends(with: last) {
                let place = (entries.end - last.byteCount)..<entries.end
                damage.append(Damage(place, .otherEntries))
            }
        }
        var contents = Self.contents(of: file, count)
        if let unfinished = entries.unfinished {
            contents +=
                "; \(Counted.text(unfinished.count, "byte")) at \(unfinished.lowerBound) "
                + "of a write that was cut, or is under way"
        }
        let byteCount = file.isLast && !entries.isSealed ? entries.end : bytes.count
        return FileReport(file.name, byteCount, contents, damage)
    }

    private func expectedHeader(of file: SegmentFile) -> SegmentHeader? {
        if let descriptor = file.descriptor { return descriptor.header(after: file.previous) }
        guard let clusterID else { return nil }
        if file.firstIndex == LogIndex(1) { return SegmentHeader(clusterID: clusterID, after: nil) }
        let before = ends.values.first { $0.index.next == file.firstIndex }
        return before.map { SegmentHeader(clusterID: clusterID, after: $0) }
    }

    /// The chunks that are not those of the manifest, but for what is known to be damaged already.
    private func digestDamage(
        _ segment: SegmentDescriptor, after previous: SegmentDescriptor?, _ bytes: Span<UInt8>,
        besides known: [Damage]
    ) throws(DiskError) -> [Damage] {
        var hasher = ChunkHasher()
        hasher.update(bytes, in: 0..<bytes.count)
        let found = hasher.finish()
        guard found.root(hash) != segment.digest else { return [] }
        guard found.byteCount == segment.byteCount else {
            return [
                Damage(
                    min(
                        found.byteCount, segment.byteCount)..<max(
                            found.byteCount, segment.byteCount),
                    "\(Counted.text(found.byteCount, "byte")), the manifest says "
                        + "\(segment.byteCount)"
                )
            ]
        }
        guard
            let places = try SegmentPlaces.load(segment, after: previous, from: disk, hash)
        else {
            return known.isEmpty ? [Damage(0..<bytes.count, LogDefect.digest)] : []
        }
        let bad = found.chunks.indices.filter { found.chunks[$0] != places.digests.chunks[$0] }
            .map { found.range(of: $0) }
            .filter { range in !known.contains { $0.range.overlaps(range) } }
        return Damage.joining(bad, LogDefect.digest.text)
    }

    private func places(
        of file: SegmentFile, _ report: (FileReport) -> Void
    ) throws(DiskError) {
        guard let segment = file.descriptor,
            let byteCount = try disk.byteCount(of: segment.places)
        else { return }
        let isGood =
            try SegmentPlaces.load(segment, after: file.previous, from: disk, hash) != nil
        report(
            FileReport(
                segment.places, byteCount, "places of \(segment.file)",
                isGood
                    ? []
                    : [Damage(0..<byteCount, "not whole; it is made again from the segment")]))
    }
}
