import Linux
import SegmentLog

/// The thread that writes this node's log: it takes all tasks that wait, does them with as few
/// writes as they allow, and says how many are done once their persist records are durable too.
///
/// Writing on the node's loop would save two changes of thread. But a node whose disk hangs must still
/// answer, so that `doctor` can tell it from a broken link.
final class LogThread: Sendable {
    enum Work: Sendable {
        case tasks([LogTask])
        /// The file of the next segment is there.
        case spareReady
        /// There is no room for it now.
        case spareMissing
        case letGo
        case stop
    }

    typealias Report = @Sendable (Result<Int, DiskError>) -> Void

    private let work: Mailbox<Work>
    private let ended: Mailbox<Bool>

    /// Starts the thread, and those that help it. `report` is called on one of them: with the count
    /// of tasks done, in their order, or a failure, after which nothing more is done.
    init(
        directory: String, settings: LogSettings, recovered: Recovered, room: RoomWait,
        report: @escaping Report
    ) throws(SystemError) {
        let work = try Mailbox<Work>(isBlocking: true)
        let ended = try Mailbox<Bool>(isBlocking: true)
        (self.work, self.ended) = (work, ended)
        let spares = try SpareThread(directory: directory, settings: settings) { result in
            switch result {
            case .success(let isMade): work.put(isMade ? .spareReady : .spareMissing)
            case .failure(let error): report(.failure(error))
            }
        }
        let disk = try DirectoryDisk(path: directory)
        disk.files.waitForRoom = { room.wait() }
        let writer = LogWriter(disk: disk, settings: settings, recovered: recovered)
        let persist = try PersistThread(
            directory: directory, recovered: recovered, report: report)
        let thread = try Thread.start(name: "log-writer") {
            Thread.shortenTimeSlice()
            do throws(DiskError) {
                try Self.run(writer, disk, work, spares, persist)
            } catch {
                report(.failure(error))
            }
            persist.stop()
            ended.put(true)
        }
        _ = consume thread
    }

    /// Takes tasks to do, in order.
    func perform(_ tasks: [LogTask]) { work.put(.tasks(tasks)) }

    /// Files were removed: an open one would still take its room.
    func letGo() { work.put(.letGo) }

    /// Returns when all tasks are done and nothing is written any more.
    func stop() {
        work.put(.stop)
        var signs: [Bool] = []
        ended.waitAndTake(into: &signs)
    }

    private static func run(
        _ initial: LogWriter<DirectoryDisk>, _ disk: DirectoryDisk, _ work: Mailbox<Work>,
        _ spares: SpareThread, _ persist: PersistThread
    ) throws(DiskError) {
        var writer = initial
        var waiting: [Work] = []
        var hasAsked = false
        /// No spare is asked for again before something was written.
        var lacksRoom = false
        var owed = OwedRecord()
        while true {
            if writer.needsSpare, !hasAsked, !lacksRoom {
                spares.ask()
                hasAsked = true
            }
            waiting.removeAll(keepingCapacity: true)
            if owed.end == nil {
                work.waitAndTake(into: &waiting)
            } else {
                work.waitAndTake(into: &waiting, milliseconds: OwedRecord.milliseconds)
                if waiting.isEmpty { owed.settle(persist) }
            }
            var tasks: [LogTask] = []
            var isLast = false
            for item in waiting {
                switch item {
                case .tasks(let batch): tasks.append(contentsOf: batch)
                case .spareReady:
                    writer.adoptSpare()
                    hasAsked = false
                case .spareMissing: (hasAsked, lacksRoom) = (false, true)
                case .letGo: disk.closeFiles()
                case .stop: isLast = true
                }
            }
            if !tasks.isEmpty {
                try perform(tasks, &writer, disk, work, persist, &owed)
                lacksRoom = false
            }
            if isLast {
                owed.settle(persist)
                return spares.stop()
            }
        }
    }
}

extension LogThread {
    /// Does all of `tasks`; they are reported as they become durable with their persist records.
    private static func perform(
        _ tasks: [LogTask], _ writer: inout LogWriter<DirectoryDisk>, _ disk: DirectoryDisk,
        _ work: Mailbox<Work>, _ persist: PersistThread, _ owed: inout OwedRecord
    ) throws(DiskError) {
        var position = 0
        while position < tasks.count {
            let step = try writer.advance(tasks, from: position)
            position += step.taskCount
            let isOwed = try persist.finish(
                step, on: disk, isLast: position == tasks.count && work.isEmpty)
            guard let end = step.end else { continue }
            if isOwed { owed.note(end, persist) } else { owed.forget() }
        }
    }
}

/// The persist record of entries that were acknowledged without one. A record for each of them would keep
/// the disk from the next.
private struct OwedRecord {
    /// How long it may be owed. Until it is written, a disk that drops a whole write goes unnoticed if the
    /// node crashes.
    static let milliseconds: Int32 = 20

    private(set) var end: DurableEnd?
    private var since: UInt64 = 0

    /// The log is durable through `end`.
    mutating func note(_ end: DurableEnd, _ persist: PersistThread) {
        let now = Clock.monotonicNanoseconds()
        if self.end == nil { since = now }
        self.end = end
        if now - since > UInt64(Self.milliseconds) * 1_000_000 { settle(persist) }
    }

    mutating func settle(_ persist: PersistThread) {
        if let end = end.take() { persist.record(end) }
    }

    /// A later one is written.
    mutating func forget() { end = nil }
}

/// The thread that zeroes the next segment's file while the log writer goes on.
final class SpareThread: Sendable {
    private let requests: Mailbox<Bool>
    private let ended: Mailbox<Bool>

    /// `report` is called on the thread: true when a spare is there, false when the disk has no room.
    init(
        directory: String, settings: LogSettings,
        report: @escaping @Sendable (Result<Bool, DiskError>) -> Void
    ) throws(SystemError) {
        let requests = try Mailbox<Bool>(isBlocking: true)
        let ended = try Mailbox<Bool>(isBlocking: true)
        (self.requests, self.ended) = (requests, ended)
        let thread = try Thread.start(name: "spare") {
            var waiting: [Bool] = []
            while true {
                waiting.removeAll(keepingCapacity: true)
                requests.waitAndTake(into: &waiting)
                guard !waiting.contains(false) else {
                    ended.put(true)
                    return
                }
                do throws(DiskError) {
                    try Self.make(directory, settings)
                    report(.success(true))
                } catch  where error.code == DiskError.noSpace {
                    // Without a spare the writer makes the file when it needs it.
                    report(.success(false))
                } catch {
                    report(.failure(error))
                }
            }
        }
        _ = consume thread
    }

    func ask() { requests.put(true) }

    /// Returns when no file is made any more.
    func stop() {
        requests.put(false)
        var signs: [Bool] = []
        ended.waitAndTake(into: &signs)
    }

    private static func make(
        _ directory: String, _ settings: LogSettings
    ) throws(DiskError) {
        let disk: DirectoryDisk
        do {
            disk = try DirectoryDisk(path: directory)
        } catch {
            throw DiskError(operation: "open", file: directory, code: error.code)
        }
        do throws(DiskError) {
            try LogWriter.makeSpare(on: disk, settings: settings)
        } catch {
            try? disk.remove(FileName.spare)
            throw error
        }
    }
}
