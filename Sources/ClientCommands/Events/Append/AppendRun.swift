import EventFiles
import HTTPWire
import Linux
import Records

/// One run over the events of an input.
struct AppendRun: ~Copyable {
    /// Refused lines that are shown; more are counted.
    static let reportLimit = 20
    static let answerLineLimit = 1_024 * 1_024

    private let client: HTTPClient
    private let input: String
    private var reader: EventReader
    private var plan: ImportPlan
    private var patience: Patience
    private var checkpoint: AppendCheckpoint?
    private var progress: ProgressLine
    private var window = AppendWindow()
    /// An event that was read and found no room in the window.
    private var held: FileEvent?
    private(set) var totals = AppendTotals()
    /// Everything in front of it is recorded or refused.
    private(set) var place = AppendCheckpoint.Place()

    /// How an attempt at the window ended.
    private enum Attempt {
        /// Every event has its last word.
        case whole
        /// Some are to be sent again.
        case interrupted(String, retryAfterSeconds: UInt64?)
        /// The service will not take them.
        case refused(ServiceRefusal)
    }

    init(
        client: HTTPClient, reader: consuming EventReader, plan: ImportPlan, patience: Patience,
        checkpoint: AppendCheckpoint?, progress: ProgressLine, input: String
    ) {
        self.input = input
        self.client = client
        self.reader = reader
        self.plan = plan
        self.patience = patience
        self.checkpoint = checkpoint
        self.progress = progress
    }

    /// Sends everything from `start` on. Returns why it could not, nil when it could.
    mutating func carryOut(from start: AppendCheckpoint.Place) -> CommandFailure? {
        var failure: CommandFailure?
        place = start
        do {
            try skip(to: start)
            if held != nil { try plan.prepare(&reader) }
            if plan.isOwnExport { try countAsRecorded() } else { try sendAll() }
        } catch let error as CommandFailure {
            failure = error
        } catch let error as UnreadableFile {
            failure = .unreadable(error, reader.name)
        } catch {
            failure = CommandFailure(.local, "\(error)")
        }
        progress.clear()
        if totals.refused > Self.reportLimit {
            StandardStream.error.write(
                "and \(totals.refused - UInt64(Self.reportLimit)) more refused events\n")
        }
        explainDuplicates(isResumed: start.nextLine > 1)
        if failure != nil { countRest() }
        do throws(SystemError) {
            try keepCheckpoint(isLast: true)
        } catch {
            failure = failure ?? .local(error)
        }
        return failure
    }

    private mutating func explainDuplicates(isResumed: Bool) {
        guard !plan.isOwnExport else { return }
        if totals.duplicates > 0 || isResumed, plan.dateOrder != nil, plan.ambiguousDate != nil,
            totals.events > 0
        {
            tell(
                "events that were recorded earlier keep their dates. If those were misread, post "
                    + "the events again with dates such as 2026-11-02")
        }
        if totals.duplicates > 0, let application = plan.application {
            tell(
                "events that were already there keep their application and times, and do not move "
                    + "to \(application)")
        }
        if totals.duplicates > 0, totals.recorded > 0, plan.derivesID {
            tell(
                "rows that are the same in every column have one derived id: all but the first "
                    + "count as already there")
        }
    }

    /// For an export of this cluster, which has all of its rows.
    private mutating func countAsRecorded() throws {
        var next: FileEvent? = held.take()
        while let event: FileEvent = next {
            totals.duplicates += 1
            place = AppendCheckpoint.Place(nextLine: event.nextLine, file: event.next)
            next = try reader.next(mayWait: true)
        }
    }

    /// Passes over the lines in front of the start, unless the file is known by what stands there.
    private mutating func skip(to start: AppendCheckpoint.Place) throws {
        var isEmpty = true
        while held == nil, let event = try reader.next(mayWait: true) {
            isEmpty = false
            if start.file != nil || event.line >= start.nextLine {
                held = event
            } else {
                place.file = event.next
            }
        }
        if reader.hasChanged {
            place = AppendCheckpoint.Place()
            tell(
                "\(input) was replaced, changed or truncated since the checkpoint: reading from "
                    + "line 1"
            )
        } else if let flags: UInt32 = start.flags, flags != checkpoint?.flags, start.nextLine > 1 {
            // Sending them again unasked could add a revision to every event.
            tell(
                "warning: the lines before line \(start.nextLine) were read with other --columns, "
                    + "--set, --derive-id or --other-to-notes, and are not sent again. To send them "
                    + "with these flags, use --from-line 1")
        }
        if isEmpty, (place.file?.offset ?? 0) == 0 {
            tell("warning: \(reader.name) has no events")
        }
        progress.begin(bytes: reader.consumedBytes)
    }

    private mutating func sendAll() throws {
        while true {
            // The events before the point where a file becomes unreadable are still sent.
            var unreadable: UnreadableFile?
            do { try fill() } catch let error as UnreadableFile { unreadable = error }
            let isOver = window.isEmpty
            // Time spent reading the input does not count against `--wait`.
            patience.progress(now: Clock.monotonicNanoseconds())
            while !window.isEmpty { try sendWindow() }
            if let unreadable { throw unreadable }
            if isOver { return }
        }
    }

    /// Reads events until the window is full, the input is at its end, or, where somebody writes
    /// the input right now, nothing more has come.
    private mutating func fill() throws {
        defer { for name in reader.takeUnknownNames() { tell(name.warning) } }
        while true {
            let mayWait = reader.isFile || window.isEmpty
            var next = held.take()
            if next == nil { next = try reader.next(mayWait: mayWait) }
            guard let next else { return }
            let event = plan.apply(to: next)
            if window.isEmpty { plan.beginRequest() }
            guard window.hasRoom(for: event), !plan.isOrderChanging else {
                held = next
                return
            }
            window.append(event)
        }
    }

    /// One attempt at the window, and the pause behind it where it did not settle everything.
    private mutating func sendWindow() throws {
        let attempt = attempt()
        let settled = window.removeSettled()
        for event in settled { settle(event) }
        let now = Clock.monotonicNanoseconds()
        if !settled.isEmpty { patience.progress(now: now) }
        try keepCheckpoint(isLast: false)
        guard !plan.isSuppressionIgnored else {
            throw CommandFailure(
                .refused,
                "a gateway that is too old for --no-alerts took the last events, which may raise "
                    + "alerts: upgrade it")
        }
        progress.draw(events: totals.events, bytes: reader.consumedBytes, now: now)
        switch attempt {
        case .whole: break
        case .refused(let refusal):
            // A restored log may lack events that were acknowledged.
            if refusal.isOtherLog { place = AppendCheckpoint.Place() }
            throw refusal.failure
        case .interrupted(let reason, let seconds):
            guard let pause = patience.pause(now: now, retryAfterSeconds: seconds) else {
                throw CommandFailure(
                    .notReady, Printable.text("no progress for too long (\(reason))"))
            }
            progress.say("waiting: \(Printable.text(reason))")
            client.pause(nanoseconds: pause)
        }
    }

    private mutating func settle(_ settled: AppendWindow.Settled) {
        totals.count(settled.answer)
        let event = settled.event
        switch settled.answer {
        case .refused(let refusal): report(event.line, refusal.description)
        case .unreadable(let reason): report(event.line, reason)
        default: break
        }
        place = AppendCheckpoint.Place(nextLine: event.nextLine, file: event.next)
    }

    /// Sends the window once and takes its answers as they come.
    private mutating func attempt() -> Attempt {
        let body = window.begin()
        if body.isEmpty { return .whole }
        let request = HTTPRequest.events(
            "/v1/events", body: body, dateOrder: plan.requestOrder,
            suppressesAlerts: plan.suppressesAlerts)
        do throws(HTTPFailure) {
            let head = try client.send(request)
            if head.status == 200 {
                plan.validate(head)
                return try takeAnswers()
            }
            let body = try client.collectBody(limit: Self.answerLineLimit)
            let refusal = ServiceRefusal(head, body)
            guard refusal.isTransient else { return .refused(refusal) }
            return .interrupted(
                refusal.description, retryAfterSeconds: refusal.retryAfterSeconds)
        } catch {
            return .interrupted("\(error)", retryAfterSeconds: nil)
        }
    }

    private mutating func takeAnswers() throws(HTTPFailure) -> Attempt {
        var bytes: [UInt8] = []
        while try client.readBody(into: &bytes) {
            var start = 0
            while let feed = bytes[start...].firstIndex(of: 0x0A) {
                guard let answer = LineAnswer(Array(bytes[start..<feed])), window.take(answer)
                else {
                    client.drop()
                    return .interrupted(
                        "the response does not match the events that were sent",
                        retryAfterSeconds: nil)
                }
                start = feed + 1
            }
            bytes.removeSubrange(0..<start)
            guard bytes.count <= Self.answerLineLimit else {
                client.drop()
                throw .tooLong(Self.answerLineLimit)
            }
        }
        switch window.interruption {
        case .fatal(let refusal)?: return .refused(refusal)
        case .transient(let refusal)?:
            return .interrupted(refusal.description, retryAfterSeconds: nil)
        default: break
        }
        guard window.isAnswered else {
            return .interrupted("the response ended before the last event", retryAfterSeconds: nil)
        }
        return .whole
    }

    // MARK: Telling

    private mutating func report(_ line: UInt64, _ reason: String) {
        if totals.refused <= UInt64(Self.reportLimit) { tell("line \(line): \(reason)") }
    }

    private mutating func tell(_ text: String) {
        progress.clear()
        StandardStream.error.write("\(Printable.text(text))\n")
    }

    private mutating func keepCheckpoint(isLast: Bool) throws(SystemError) {
        place.log = client.log
        place.flags = checkpoint?.flags
        try checkpoint?.write(place, now: Clock.monotonicNanoseconds(), isLast: isLast)
    }

    /// Counts what is not sent. What somebody would still have to write is not waited for.
    private mutating func countRest() {
        totals.notRecorded += UInt64(window.count) + (held == nil ? 0 : 1)
        guard reader.isFile else { return }
        while (try? reader.next(mayWait: true)) != nil { totals.notRecorded += 1 }
    }
}

extension UnknownName {
    /// What people are told of it.
    var warning: String {
        let names = EventParameter.all.map(\.name)
        let nearest = Spelling.nearest(to: name.lowercased(), among: names)
        return "line \(line): “\(name)” is not a parameter and is ignored"
            + (nearest.map { "; did you mean \($0)?" } ?? "")
    }
}
