/// A session of the script engine that belongs to no schedule.
struct Session {
    var key: RunKey = .init()
    var run: Run = .init()
    /// Whether its 638 line was seen. Otherwise its start is unknown, and it gives no run.
    var hasStart: Bool = false
    var file: String?
    /// Set if it is a run of Perform Script on Server.
    var script: String?

    var event: RunEvent? {
        guard let script else { return nil }
        return RunEvent(key: key, isScheduled: false, run: run, script: script, openedFile: file)
    }

    /// The script of a session that is called `SCRIPT - ACCOUNT 17`; nil for other names.
    static func script(inName name: String, account: String) -> String? {
        var rest: ArraySlice<UInt8> = Array(name.utf8)[...]
        while let last = rest.last, last &- 0x30 <= 9 { rest.removeLast() }
        let suffix: String = " - \(account) "
        guard rest.count < name.utf8.count, rest.count > suffix.utf8.count,
            String(decoding: rest.suffix(suffix.utf8.count), as: UTF8.self).lowercased()
                == suffix.lowercased()
        else { return nil }
        let script: ArraySlice<UInt8> = rest.dropLast(suffix.utf8.count)
        return String(validating: script, as: UTF8.self)
    }
}

/// Sessions from their first line until no step error can follow any more.
struct SessionTable {
    /// Ended sessions that wait for step errors. Beyond it the oldest one is retired early.
    private static let endedLimit: Int = 64

    private var open: [RunKey: Session] = [:]
    /// In the order of their ends.
    private var ended: [Session] = []

    /// The ended sessions, then the open ones by name.
    var all: [Session] { ended + open.values.sorted { $0.key < $1.key } }

    /// Ends an open session of the same name as lost.
    mutating func connect(_ key: RunKey, _ entry: LogEntry) {
        guard open[key]?.run.start != entry.time else { return }
        end(key, .lost, by: entry)
        open[key] = Session(key: key, run: Run(start: entry.time), hasStart: true)
    }

    /// `mayBeRun`: no schedule has this name.
    mutating func openFile(_ key: RunKey, _ entry: LogEntry, mayBeRun: Bool) {
        var session: Session = open[key] ?? Session(key: key, run: Run(start: entry.time))
        guard session.file == nil else { return }
        (session.file, session.run.account) = (entry.subject, entry.account)
        if mayBeRun, session.hasStart {
            session.script = Session.script(inName: key.name, account: entry.account)
            session.run.hasScript = true
        }
        open[key] = session
    }

    /// False if no run has this name at that time.
    mutating func add(_ step: StepError, to key: RunKey, at time: Int) -> Bool {
        if open[key]?.script != nil, open[key]?.run.covers(time) == true {
            open[key]?.run.add(step)
            return true
        }
        guard let index = ended.lastIndex(where: { $0.key == key && $0.run.covers(time) }) else {
            return false
        }
        ended[index].run.add(step)
        return true
    }

    /// Returns the session, if it was open.
    @discardableResult
    mutating func end(_ key: RunKey, _ ending: Run.Ending, by entry: LogEntry) -> Session? {
        guard var session = remove(key) else { return nil }
        session.run.end(ending, by: entry)
        if session.script != nil { ended.append(session) }
        return session
    }

    /// Ends the sessions that started by `latestStart`: on the entry's host, or for a gap on all.
    mutating func loseAll(startedBy latestStart: Int, by entry: LogEntry) {
        let lost = open.values.filter {
            $0.run.start <= latestStart && (entry.id == MessageID.gap || $0.key.host == entry.host)
        }
        for key in lost.map(\.key).sorted() { end(key, .lost, by: entry) }
    }

    mutating func remove(_ key: RunKey) -> Session? {
        open.isEmpty ? nil : open.removeValue(forKey: key)
    }

    /// Removes the sessions that no line from `time` on can change, and those beyond the limits.
    mutating func retire(at time: Int) -> [Session] {
        var count: Int = max(ended.count - Self.endedLimit, 0)
        while count < ended.count, !ended[count].run.covers(time) { count += 1 }
        guard count > 0 || open.count > CollectLimits.sessions else { return [] }
        var retired: [Session] = Array(ended.prefix(count))
        ended.removeFirst(count)
        if open.count > CollectLimits.sessions {
            let sorted: [Session] = open.values.sorted {
                ($0.run.start, $0.key) < ($1.run.start, $1.key)
            }
            retired += sorted.prefix(sorted.count / 4).compactMap { remove($0.key) }
        }
        return retired
    }
}

extension Session: StateValue {
    static var blank: Session { Session() }

    mutating func code(with coder: inout StateCoder) {
        coder.code(&key)
        coder.code(&run)
        coder.code(&hasStart)
        coder.code(&file)
        coder.code(&script)
    }
}

extension SessionTable: StateValue {
    static var blank: SessionTable { SessionTable() }

    mutating func code(with coder: inout StateCoder) {
        var sessions: [Session] = all
        coder.code(&sessions)
        guard coder.isDecoding else { return }
        for session in sessions where session.run.isOpen { open[session.key] = session }
        ended = sessions.filter { !$0.run.isOpen }
    }
}
