package import Gateway
import HTTPWire
import Linux
import PeerWire
import Records
package import Transparency

/// Somebody outside who signs that this log only grows (C2SP tlog-witness).
package struct Witness: Sendable {
    package let key: LogKey
    package let address: ServiceAddress

    package init(key: LogKey, address: ServiceAddress) {
        self.key = key
        self.address = address
    }
}

/// What witnesses signed of the newest checkpoint, for all loops of a gateway.
struct CosignedNote: Sendable {
    private var note = ""
    /// A line of each witness, by its name.
    private var lines: [String: String] = [:]
    /// Events of the checkpoint that each signed last.
    private(set) var sizes: [(name: String, size: UInt64)] = []

    mutating func add(_ line: String, of witness: String, under note: String, size: UInt64) {
        sizes = sizes.filter { $0.name != witness } + [(witness, size)]
        if self.note != note { (self.note, lines) = (note, [:]) }
        lines[witness] = line
    }

    /// The text, which ends with a note, and the lines that belong under that.
    func completed(_ text: [UInt8]) -> [UInt8] {
        guard !lines.isEmpty, text.suffix(note.utf8.count).elementsEqual(note.utf8) else {
            return text
        }
        return lines.sorted { $0.key < $1.key }.reduce(into: text) { $0 += "\($1.value)\n".utf8 }
    }
}

/// Asks witnesses to sign new checkpoints. One request to each is under way at a time.
struct WitnessPost {
    enum Outcome: Sendable {
        case signed(String, note: String, size: UInt64)
        /// It has another size: once more from there.
        case knows(UInt64)
        /// Not before the next checkpoint, or a while.
        case failed(String)
    }

    private struct Line {
        let witness: Witness
        /// Leaves of the checkpoint that it signed last, as far as is known.
        var size: UInt64 = 0
        /// Of the checkpoint that it is asked about, or was.
        var asked: UInt64 = 0
        var isAsking = false
        var hasCorrected = false
        var pausesUntil = Instant.zero
    }

    static let pauseNanoseconds: UInt64 = 60_000_000_000
    private static let waitNanoseconds: UInt64 = 15_000_000_000
    private static let answerBytes = 16 * 1_024
    /// The low half of exchanges of this kind; others have the place of a connection there.
    private static let mark = UInt32.max - 1

    private var lines: [Line]
    private let version: String
    private let security: TLSContext?
    private let names = AddressBook()
    /// Called on a thread.
    private let report: @Sendable (Int, Outcome) -> Void

    init(
        _ witnesses: [Witness], version: String,
        report: @escaping @Sendable (Int, Outcome) -> Void
    ) throws {
        lines = witnesses.map { Line(witness: $0) }
        self.version = version
        self.report = report
        security =
            witnesses.contains { $0.address.isSecure } ? try .client(authority: nil) : nil
    }

    func name(of place: Int) -> String { lines[place].witness.key.name }

    /// Which proofs are needed now that the log has a checkpoint of so many events.
    mutating func questions(_ size: UInt64, now: Instant) -> [(ExchangeID, TreeItem)] {
        var questions: [(ExchangeID, TreeItem)] = []
        for place in lines.indices
        where size > lines[place].size && !lines[place].isAsking && now >= lines[place].pausesUntil
        {
            if size > lines[place].asked { lines[place].hasCorrected = false }
            (lines[place].asked, lines[place].isAsking) = (size, true)
            questions.append(
                (
                    ExchangeID(UInt64(place) << 32 | UInt64(Self.mark)),
                    .consistency(from: lines[place].size)
                ))
        }
        return questions
    }

    /// The witness that a proof was asked for; nil when somebody else asked for it.
    static func place(_ exchange: ExchangeID) -> Int? {
        UInt32(truncatingIfNeeded: exchange.value) == mark ? Int(exchange.value >> 32) : nil
    }

    /// Sends a proof that came to its witness; nil: none came.
    mutating func send(_ proof: [UInt8]?, to place: Int, now: Instant) {
        guard let proof else { return pause(place, now: now) }
        let (witness, old, version, security) = (
            lines[place].witness, lines[place].size, version, security
        )
        let (names, report) = (names, report)
        do throws(SystemError) {
            let thread = try Thread.start(name: "witness") {
                do {
                    report(
                        place,
                        try Self.ask(
                            witness, Array("old \(old)\n".utf8) + proof, version, security, names))
                } catch {
                    report(place, .failed(OutgoingConnection.Failure.reason(error)))
                }
            }
            _ = consume thread
        } catch { pause(place, now: now) }
    }

    private mutating func pause(_ place: Int, now: Instant) {
        lines[place].isAsking = false
        lines[place].pausesUntil = now.advanced(byNanoseconds: Self.pauseNanoseconds)
    }

    /// Takes what became of it. Returns what to tell the operator.
    mutating func take(_ outcome: Outcome, of place: Int, now: Instant) -> String? {
        switch outcome {
        case .signed(_, _, let size):
            lines[place].size = size
            lines[place].isAsking = false
        case .knows(let size) where !lines[place].hasCorrected && size != lines[place].size:
            lines[place].hasCorrected = true
            lines[place].size = size
            lines[place].isAsking = false
        case .knows(let size):
            pause(place, now: now)
            return "it signed a checkpoint of \(size) events, which this log does not continue"
        case .failed(let reason):
            pause(place, now: now)
            return reason
        }
        return nil
    }

    // MARK: On a thread

    private static func ask(
        _ witness: Witness, _ body: [UInt8], _ version: String, _ security: TLSContext?,
        _ names: AddressBook
    ) throws -> Outcome {
        let address = witness.address
        var connection = try OutgoingConnection.open(
            address, by: address.isSecure ? security : nil, names,
            until: Clock.monotonicNanoseconds() + waitNanoseconds)
        let path =
            address.target.hasSuffix("/") ? String(address.target.dropLast()) : address.target
        let head =
            "POST \(path)/add-checkpoint HTTP/1.1\r\nHost: \(address.named)\r\nConnection: close\r\n"
            + "User-Agent: daybook/\(version)\r\nContent-Length: \(body.count)\r\n\r\n"
        try connection.send(Array(head.utf8) + body)
        let response = try connection.response(limit: answerBytes)
        connection.close()
        let text = String(decoding: response.body, as: UTF8.self)
        if response.head.status == 409, response.head.value("content-type") == "text/x.tlog.size",
            let size = UInt64(text.prefix { $0 != "\n" })
        {
            return .knows(size)
        }
        guard response.head.status == 200 else {
            return .failed("HTTP \(response.head.status): \(text.prefix(200))")
        }
        let sent = String(decoding: body, as: UTF8.self)
        guard let gap = sent.firstRange(of: "\n\n") else {
            preconditionFailure("no proof: \(sent)")
        }
        let note = String(sent[gap.upperBound...])
        let line = text.split(separator: "\n").map(String.init).first {
            Cosignature.isGood($0, of: note, by: witness.key)
        }
        let sizes = note.split(separator: "\n", maxSplits: 2)
        guard let line, sizes.count > 1, let size = UInt64(sizes[1]) else {
            return .failed("its answer has no good signature of \(witness.key.name)")
        }
        return .signed(line, note: note, size: size)
    }
}

extension GatewayServer {
    /// Has witnesses asked about a new checkpoint.
    func advanceWitnesses(now: Instant) {
        let size = cluster.nodes.compactMap(\.status?.checkpointSize).max() ?? 0
        for (exchange, item) in witnesses.questions(size, now: now) {
            cluster.fetch(.tree(item), from: nil, exchange: exchange, now: now)
        }
    }

    /// A witness has answered.
    func take(_ outcome: WitnessPost.Outcome, ofWitness place: Int, now: Instant) {
        let name = witnesses.name(of: place)
        if case .signed(let line, let note, let size) = outcome {
            loops.cosigned.withLock { $0.add(line, of: name, under: note, size: size) }
        }
        guard let reason = witnesses.take(outcome, of: place, now: now) else { return }
        log.write(.warning, "a witness did not sign", [("witness", name), ("why", reason)])
    }

    /// The answer of a node, with what witnesses signed under its note.
    func cosigned(_ found: Fetched) -> Fetched {
        let bytes = loops.cosigned.withLock { $0.completed(found.bytes) }
        return Fetched(id: found.id, outcome: found.outcome, bytes: bytes)
    }
}
