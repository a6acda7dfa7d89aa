import Columns
import Crypto
import Linux
import PeerWire
import Reading
import Records
import Replica
import SegmentLog

/// A thread that reads and writes out rows, so that a long replay does not hold up the log.
final class ReaderThread: Sendable {
    enum Result: Sendable {
        case answer(Destination, [UInt8])
        /// An entry could not be read.
        case failed(FailedRead)
        case unsettled(UnsettledSlice)
        /// Something came up while a file was read; whoever asked has its answer.
        case found(FetchJob.Finding)
        case unusableColumns(UnusableColumnFiles)
        /// The thread has crashed in this read; the process ends in a moment.
        case crashed(ReadFingerprint)
    }

    enum Work: Sendable {
        case rows(ReadJob)
        case fetch(FetchJob)
        /// Files were removed: an open one would still take its room.
        case letGo
        /// Segments were replaced: their columns may hold erased events.
        case follow(Manifest)
        case stop
    }

    /// Jobs to run.
    let jobs: Mailbox<Work>

    /// Starts the thread; `report` is called on it with each answer.
    init(
        directory: String, columns: ColumnSettings?, report: @escaping @Sendable (Result) -> Void
    ) throws(SystemError) {
        let jobs = try Mailbox<Work>(isBlocking: true)
        self.jobs = jobs
        let disk = try DirectoryDisk(path: directory)
        let thread = try Thread.start(name: "reader") {
            // Who appends does not wait for who reads the archive.
            Thread.giveWay()
            ReadCrash.report(by: { report(.crashed($0)) }) {
                Self.serve(jobs, from: disk, columns: columns, report: report)
            }
        }
        _ = consume thread
    }

    private static func serve(
        _ jobs: Mailbox<Work>, from disk: DirectoryDisk, columns: ColumnSettings?,
        report: (Result) -> Void
    ) {
        let source = ArchiveSource(disk: disk, columns: columns)
        var leaf = Leaf(hash: SHA256())
        let bookmarks = Bookmarks()
        var waiting: [Work] = []
        while true {
            waiting.removeAll(keepingCapacity: true)
            jobs.waitAndTake(into: &waiting)
            for job in waiting {
                var frame: [UInt8] = []
                switch job {
                case .stop: return
                case .letGo:
                    disk.closeFiles()
                    bookmarks.removeAll()
                case .follow(let manifest): source.columns?.follow(manifest)
                case .rows(let job):
                    let ending = ReadCrash.blaming(job.fingerprint) {
                        job.run(source, bookmarks: bookmarks, leaf: &leaf, into: &frame)
                    }
                    switch ending {
                    case .answered: report(.answer(.client(job.client), frame))
                    case .failed(let failed): report(.failed(failed))
                    case .unsettled(let slice): report(.unsettled(slice))
                    }
                    if let files = source.columns?.takeUnusable() {
                        report(.unusableColumns(files))
                    }
                case .fetch(let job):
                    let finding = job.run(source, into: &frame)
                    if let finding { report(.found(finding)) }
                    report(.answer(job.destination, frame))
                }
            }
            bookmarks.readAhead(source)
        }
    }
}
