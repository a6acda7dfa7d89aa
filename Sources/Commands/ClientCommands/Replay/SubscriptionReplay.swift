import Bytes
import CommandLine
import Crypto
import ExportFormat
import HTTPWire
import JSON
import Linux
import PeerWire

// Invariant: a page is acknowledged only after the output has taken all of its rows.

/// `daybook replay --subscription`: prints a subscription's pages, and acknowledges them.
struct SubscriptionReplay: ~Copyable {
    /// The flags that select no events, which the subscription does by itself.
    private static let allowedFlags: [String] =
        Flag.connection.map(\.name) + ["subscription", "follow", "out", "wait", "dry-run"]
    /// Room for 1,000 of the longest rows. A page of more rows has fewer bytes.
    private static let pageBytes: Int = 256 * 1_024 * 1_024
    private static let waitSeconds: Int = 20
    private static let restartWarning: String =
        "a `restart` row says that your copy is no longer right, as after a restore. Set it aside, and build a new one "
        + "from the rows that follow, which begin again at sequence 0"
    private static let notRestarted: CommandFailure = .init(
        .refused,
        "the subscription cannot begin again at 0 before `daybook upgrade finish`. Finish the upgrade, "
            + "or delete the subscription and create it again with `--from 0 --removals`")
    static let unknownName: CommandFailure = .init(
        .refused,
        "this token's application has no subscription of that name: use the token that created it")

    private let client: HTTPClient
    private let name: String
    private let path: String
    private let follows: Bool
    /// While it is held, no other process of this host uses `lease`.
    private let lock: NameLock?
    private let lease: String
    private var output: OutputFile
    private var patience: Patience
    private var warnings: Warnings = .init()
    /// The last acknowledgement, so that an idle reader repeats none.
    private var acknowledged: String = ""
    private var pageRows: Int = 10_000
    private var hasWritten: Bool = false

    static func validate(_ arguments: Arguments) throws(UsageError) {
        let given = arguments.origins.filter { $0.value == .flag }.keys.sorted()
        guard let flag = given.first(where: { !allowedFlags.contains($0) }) else { return }
        let remedy =
            flag == "from"
            ? ": move it with `daybook subscription reset`" : ", which decides what is printed"
        throw UsageError("--\(flag) does not go with --subscription\(remedy)")
    }

    /// Runs on one host share a lease, so that none has to wait for that of the one before it to end.
    init(
        _ name: String, _ client: HTTPClient, to output: consuming OutputFile,
        _ arguments: Arguments
    ) throws {
        let shared = Hex.encode(
            Array(SHA256().hash(Array("\(ThisHost.name)/\(name)".utf8)).prefix(16)))
        // Another reader's lease lasts a minute, and its end takes a moment.
        patience = Patience(seconds: try arguments.waitSeconds() ?? Patience.standardSeconds + 10)
        let lock = NameLock("daybook-reader-\(shared)")
        lease = lock == nil ? Hex.encode(RandomBytes.make(count: 16)) : shared
        self.lock = consume lock
        self.client = client
        self.output = output
        self.name = name
        path = "/v1/subscriptions/\(PercentEncoding.encode(name))"
        follows = arguments.isSet("follow")
    }

    mutating func carryOut() throws {
        while true {
            let wait = follows ? Self.waitSeconds : 0
            let target = "\(path)/events?lease=\(lease)&wait=\(wait)&limit=\(pageRows)"
            guard let body = try send(HTTPRequest(target: target)) else { continue }
            let page = try SubscriptionPage(body)
            let isLast =
                !follows && !page.hasRestart
                && page.summary.isTrue("caught_up", page.summary.document.root)
            if !page.lines.isEmpty { try write(page.lines, isLast: isLast) }
            warnOfMissing(page.summary)
            if page.hasRestart { warnings.printOnce(Self.restartWarning) }
            guard try acknowledge(page) else { continue }
            patience.progress()
            if isLast { return }
        }
    }

    /// A reader such as `head` reads more than it uses, but comes back for the last row only if it
    /// has used the others. One that reads ahead also gets a moment to close the pipe: after the
    /// first page, and after the last, where that delays no row.
    private mutating func write(_ lines: [UInt8], isLast: Bool) throws(SystemError) {
        let lastRow = lines.dropLast().lastIndex(of: 0x0A).map { $0 + 1 } ?? 0
        try output.write(lines, 0..<lastRow)
        try output.waitUntilRead()
        try output.write(lines, lastRow..<lines.count)
        try output.waitUntilTaken(graceMilliseconds: isLast ? 100 : hasWritten ? 0 : 20)
        hasWritten = true
    }

    /// Returns false if the subscription was reset or taken over, so that the page does not count.
    private mutating func acknowledge(_ page: SubscriptionPage) throws -> Bool {
        let root = page.summary.document.root
        guard let sequence = UInt64(page.summary.text("sequence", root)) else {
            if page.hasRestart { throw Self.notRestarted }
            return true
        }
        let generation = UInt64(page.summary.text("generation", root))
        let body = JSONObject(["sequence": sequence, "lease": "\(lease)", "generation": generation])
            .jsonText
        if page.hasRestart { acknowledged = "" }
        while body != acknowledged {
            do {
                let request = IdempotentRequest.post("\(path)/acknowledge", Array(body.utf8))
                guard let response = try send(request, waitsForLease: false) else { continue }
                acknowledged = body
                guard let restart = page.restartSequence else { break }
                let moved = try JSONAnswer(response)
                let next = UInt64(moved.text("next_sequence", moved.document.root))
                if let next, next > restart {
                    throw CommandFailure(
                        .refused,
                        "an older leader let the subscription pass the `restart` row, so the copy is incomplete. "
                            + "Run `daybook upgrade finish`, and then `daybook subscription reset \(name) --from 0`"
                    )
                }
                if next != 0 { throw Self.notRestarted }
            } catch let failure as CommandFailure
                where failure.slug == "subscription-reset" || failure.slug == "subscription-in-use"
            {
                Warnings.print(
                    "note: the subscription was reset, or another reader took it: continuing from its position"
                )
                return false
            }
        }
        return true
    }

    /// Returns nil if the request is to be sent again.
    private mutating func send(_ request: HTTPRequest, waitsForLease: Bool = true) throws
        -> [UInt8]?
    {
        do throws(CommandFailure) {
            return try client.answer(to: request, limit: Self.pageBytes)
        } catch  where error.slug == "no-such-subscription" {
            throw Self.unknownName
        } catch  where error.slug == "invalid-param" && pageRows > 1_000 {
            // Release 0.7.0 refuses larger pages.
            pageRows = 1_000
            return nil
        } catch {
            let isHeld = waitsForLease && error.slug == "subscription-in-use"
            guard isHeld || error.code == .notReady,
                let pause = patience.pause(now: Clock.monotonicNanoseconds())
            else { throw error }
            if isHeld {
                warnings.printOnce("another reader has the subscription: waiting for its lease")
            }
            client.pause(nanoseconds: pause)
            return nil
        }
    }

    private mutating func warnOfMissing(_ page: JSONAnswer) {
        let missing = MissingEvents(names: page.texts("may_lack", page.document.root))
        for warning in missing.subtracting(.expired).warnings { warnings.printOnce(warning) }
        guard let expired = page.member("expired", page.document.root) else { return }
        var leftOut = LeftOut()
        leftOut.noteExpiry(
            before: page.text("before_sequence", expired),
            recordedThrough: page.text("recorded_through", expired), inPeriod: "")
        if let warning = leftOut.expiryWarning { warnings.printOnce(warning) }
    }
}
