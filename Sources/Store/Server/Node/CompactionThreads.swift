import Linux
import Maintenance
import SegmentLog

/// Threads that make the outputs of a compaction, and give way to those that serve.
///
/// They are there as long as one batch takes, each with descriptors of its own. Several keep the disk
/// and the cores busy at once; while clients write there is one, which leaves both to them.
struct CompactionThreads: Sendable {
    typealias Made = Result<MadeSegment, ReadFailure>

    static let count = 4

    let directory: String
    let budget: RoomBudget
    let clients: ClientWrites

    /// What is left of one batch, and what came of the rest.
    private struct Batch: Sendable {
        var next = 0
        var made: [Made?]
    }

    /// Does `work` on the caller's thread, and returns when all are done, in their order; nil, with
    /// nothing done, when no thread could be started. The inputs differ.
    func run(_ makings: [SegmentMaking], beside work: () -> Void) -> [Made]? {
        let batch = Locked(Batch(made: Array(repeating: nil, count: makings.count)))
        guard let ended = try? Mailbox<Bool>(isBlocking: true) else { return nil }
        var running = 0
        for number in 0..<min(Self.count, makings.count) {
            guard start(makings, batch, ended, yields: number > 0) else { break }
            running += 1
        }
        guard running > 0 else { return nil }
        work()
        var signs: [Bool] = []
        while running > 0 {
            signs.removeAll()
            ended.waitAndTake(into: &signs)
            running -= signs.count
        }
        return batch.withLock(\.made).enumerated().map { place, made in
            guard let made else { preconditionFailure("making \(place) was left out") }
            return made
        }
    }

    /// `yields`: the thread ends, between two outputs, when clients write.
    private func start(
        _ makings: [SegmentMaking], _ batch: Locked<Batch>, _ ended: Mailbox<Bool>, yields: Bool
    ) -> Bool {
        let directory = directory
        let clients = yields ? clients : nil
        guard let disk = try? DirectoryDisk(path: directory), let room = try? disk.room() else {
            return false
        }
        disk.files.reservedBytes = budget.reserve(for: .shrinking, on: room)
        guard
            let thread = try? Thread.start(
                name: "compaction",
                {
                    Thread.giveWay()
                    Self.work(makings, batch, disk, until: clients)
                    ended.put(true)
                })
        else { return false }
        _ = consume thread
        return true
    }

    private static func work(
        _ makings: [SegmentMaking], _ batch: Locked<Batch>, _ disk: DirectoryDisk,
        until clients: ClientWrites?
    ) {
        while clients?.areRecent(now: NodeServer.now) != true {
            let place = batch.withLock { batch in
                defer { batch.next += 1 }
                return batch.next
            }
            guard place < makings.count else { return }
            let made = Made { () throws(ReadFailure) in try makings[place].run(on: disk) }
            batch.withLock { $0.made[place] = made }
        }
    }
}
