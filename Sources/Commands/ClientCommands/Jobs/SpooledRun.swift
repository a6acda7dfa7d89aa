import Linux

/// The file of the run that this process owns. Without a usable spool the run lives only in memory.
final class SpooledRun: Sendable {
    let spool: Spool?
    private let start: SpoolRecord
    private let name: String
    private let state: Locked<State> = Locked(State())

    private struct State: Sendable {
        /// Holds the owner's lock.
        var file: SharedFile?
        /// Why the last event is not in the spool.
        var problem: String?
    }

    /// Stores the start.
    init(_ start: SpoolRecord, options: RunOptions) {
        self.start = start
        name = Spool.name(of: start)
        var spool: Spool?
        var problem: String?
        do {
            spool = try Spool(try options.spoolDirectory()) { RunCommand.warn($0) }
        } catch {
            problem = "\(error)"
        }
        self.spool = spool
        state.withLock { $0.problem = problem }
        store(start.run)
    }

    var problem: String? { state.withLock { $0.problem } }

    /// Whether another process has sent the whole run, and removed it.
    var wasTaken: Bool {
        guard let spool, problem == nil else { return false }
        return SmallFile.exists(spool.path) && !SmallFile.exists(spool.path(of: name))
    }

    /// Looks in the spool for the oldest earlier run of this job that is still running.
    func earlierRun() -> EarlierRun {
        guard let spool, let names = try? spool.list() else { return .unknown }
        var result = EarlierRun.notRunning
        for other in names where other < name && other.hasSuffix(Spool.Suffix.run) {
            let opened: SpoolEntry?
            do { opened = try spool.open(other) } catch { (opened, result) = (nil, .unknown) }
            guard let entry = opened, !entry.isComplete else { continue }
            let (run, own) = (entry.record.run, start.run)
            if (run.script, run.file, run.host) == (own.script, own.file, own.host),
                entry.record.destination.application == start.destination.application
            {
                return .running(startTime: run.startTime)
            }
        }
        return result
    }

    func store(_ run: JobRun) {
        guard let spool else { return }
        var record: SpoolRecord = start
        record.run = run
        do throws(SystemError) {
            let file: SharedFile = try spool.store(record, as: name)
            state.withLock { $0 = State(file: file) }
        } catch {
            state.withLock { $0.problem = "\(error)" }
        }
    }

    /// Removes the run, or sets it aside.
    func settle(_ delivery: RunDelivery) {
        guard let spool else { return }
        do throws(SystemError) {
            switch delivery {
            case .recorded: try spool.remove(name)
            case .refused:
                try spool.setAside(name, as: Spool.Suffix.refused, because: "it was refused")
            case .deferred: break
            }
        } catch {
            if problem == nil { spool.warn("\(error)") }
        }
    }

    /// From now on it can be dropped like any other run.
    func release() { state.withLock { $0.file = nil } }

    func enforceLimit(_ limit: Int) {
        guard let spool else { return }
        do throws(SystemError) { try SpoolLimit.enforce(limit, on: spool) } catch {
            if problem == nil { spool.warn("cannot keep the spool within its limit: \(error)") }
        }
    }
}
