import Columns
import Crypto
package import Linux
import PeerWire
import Reading
import Records
import Replica
import SegmentLog

extension Locked: ReaderLock {}

/// The threads that read and write out rows, so that a long replay holds up neither the log nor
/// other reads. Slices are answered in any order.
///
/// A slice goes to the idle reader that has its bookmark, or else to the one that finished last. For a
/// second after each event only half of the readers run, but at least two. Fetches of files run on one
/// reader at a time, because peers expect their replies in order.
///
/// Readers share their columns. Each has its own open files, decompressed chunks, bookmarks and bits of
/// superseded events, and gets a notice when files are removed or replaced.
final class ReaderPool: Sendable {
    enum Result: Sendable {
        /// A frame, in pieces.
        case answer(Destination, [[UInt8]])
        /// An entry could not be read.
        case failed(FailedRead)
        case unsettled(UnsettledSlice)
        /// Something came up while a file was read; whoever asked has its answer.
        case found(FetchJob.Finding)
        case unusableColumns(UnusableColumnFiles)
        /// A thread has crashed in this read; the process ends in a moment.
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

        fileprivate var recipient: ReaderQueue<Work>.Recipient {
            switch self {
            case .rows(let job): .one(bookmark: Bookmarks.position(for: job))
            // A peer takes a request for lost when a later one is answered first.
            case .fetch: .ordered
            case .letGo, .follow, .stop: .all
            }
        }
    }

    private let queue: Locked<ReaderQueue<Work>>
    /// One for each reader, to wake it.
    private let signals: [Mailbox<Void>]
    private let columns: (catalogue: Locked<BlockCatalogue>, sections: Locked<SectionCache>)?
    private let clients: ClientWrites
    private let report: @Sendable (Result) -> Void

    /// Starts the threads; `report` is called on them with each answer.
    init(
        directory: String, settings: ReplicaSettings, clients: ClientWrites,
        report: @escaping @Sendable (Result) -> Void
    ) throws {
        queue = Locked(ReaderQueue(readerCount: settings.readerCount))
        signals = try (0..<settings.readerCount).map { _ in try Mailbox(isBlocking: true) }
        columns = settings.columns.map {
            (Locked(BlockCatalogue($0)), Locked(SectionCache(byteLimit: $0.memoryBytes)))
        }
        self.clients = clients
        self.report = report
        do {
            for reader in signals.indices { try start(reader, in: directory) }
        } catch {
            put(.stop)
            throw error
        }
    }

    func put(_ work: Work) { update { $0.add(work, for: work.recipient) } }

    /// Wakes readers only after unlocking, because the node's loop takes this lock too.
    private func update(_ change: (inout ReaderQueue<Work>) -> Void) {
        let hasPosts = clients.areRecent(now: NodeServer.now)
        let woken = queue.withLock { queue in
            change(&queue)
            return queue.assign(hasPosts: hasPosts)
        }
        for reader in woken { signals[reader].put(()) }
    }

    private func start(_ reader: Int, in directory: String) throws(SystemError) {
        let disk = try DirectoryDisk(path: directory)
        let thread = try Thread.start(name: "reader") { [self] in
            // Posts go first on busy cores.
            Thread.giveWay()
            ReadCrash.report(by: { self.report(.crashed($0)) }, during: { serve(reader, disk) })
        }
        _ = consume thread
    }

    private func serve(_ reader: Int, _ disk: DirectoryDisk) {
        let shared = columns.map { SharedColumns(catalogue: $0.catalogue, sections: $0.sections) }
        let source = ArchiveSource(disk: disk, sharing: shared)
        var leaf = Leaf(hash: SHA256())
        let bookmarks = Bookmarks()
        var received: [Void] = []
        // The reader is idle before its answer leaves, so that the next slice finds its bookmark.
        func finish(with result: Result) {
            let positions = bookmarks.positions
            update { $0.finish(reader, bookmarks: positions) }
            report(result)
        }
        while true {
            received.removeAll(keepingCapacity: true)
            signals[reader].waitAndTake(into: &received)
            for work in queue.withLock({ $0.take(for: reader) }) {
                switch work {
                case .stop: return
                case .letGo:
                    disk.closeFiles()
                    bookmarks.removeAll()
                case .follow(let manifest): source.columns?.follow(manifest)
                case .rows(let job):
                    let ending = ReadCrash.blaming(job.fingerprint) {
                        job.run(source, bookmarks: bookmarks, leaf: &leaf)
                    }
                    switch ending {
                    case .answered(let frame): finish(with: .answer(.client(job.client), frame))
                    case .failed(let failed): finish(with: .failed(failed))
                    case .unsettled(let slice): finish(with: .unsettled(slice))
                    }
                    if let files = source.columns?.takeUnusable() {
                        report(.unusableColumns(files))
                    }
                case .fetch(let job):
                    var frame: [UInt8] = []
                    if let finding = job.run(source, into: &frame) { report(.found(finding)) }
                    // The answer leaves before another reader can get the next fetch.
                    report(.answer(job.destination, [frame]))
                    update { $0.finish(reader, bookmarks: bookmarks.positions) }
                }
            }
            bookmarks.readAhead(source)
        }
    }
}
