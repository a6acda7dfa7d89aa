import Bytes
import Consensus
import Crypto
import Diagnosis
import Enrolment
import Gateway
import HTTPWire
import JSON
import Ledger
import Monitoring
import PeerWire
import Reading
import Records
import Times

/// What is fuzzed: each target takes any bytes, and traps when one of its invariants does not hold.
enum Target: String, CaseIterable {
    case http, json, base64, time, cron, frames, gateway, queries, language, columns, index
    case export, tar, proof, line, removal
    case table, logs, state
    case discovery, token, status, invitation, enrolment, bucket, piece, parquet

    @MainActor private static let proofs: ProofTrial = .init()
    @MainActor private static let block: BlockTrial? = try? BlockTrial(seed: 2, count: 20)

    func run(_ input: [UInt8], _ random: inout RandomSource) {
        switch self {
        case .http: HTTPTarget.run(input, &random)
        case .json: Self.json(input)
        case .status: Self.status(input)
        case .invitation: Self.invitation(input)
        case .enrolment: Self.enrolment(input)
        case .base64: Self.base64(input)
        case .time: Self.time(input)
        case .cron: Self.cron(input, &random)
        case .frames: FrameTarget.run(input, &random)
        case .gateway: MainActor.assumeIsolated { GatewayTarget.run(input) }
        case .queries: MainActor.assumeIsolated { QueryTarget.run(input) }
        case .language: LanguageTrial.run(input)
        case .table: TableTrial.run(input, &random)
        case .logs: LogTrial.logs(input, &random)
        case .state: LogTrial.state(input)
        case .discovery: ProviderTrial.discovery(input)
        case .token: ProviderTrial.token(input)
        case .piece: PieceTrial.run(input)
        case .parquet: ParquetTrial.run(input)
        case .bucket: BucketTrial.run(input)
        case .index: IndexTarget.run(input)
        case .columns:
            MainActor.assumeIsolated {
                precondition(Self.block?.readForged(input) != nil, "no block to forge")
            }
        case .export, .tar, .proof, .line, .removal:
            let holds: Bool = MainActor.assumeIsolated { Self.proofs.holds(rawValue, for: input) }
            precondition(holds, "the verifier accepts a forged \(rawValue)")
        }
    }

    /// The canonical form of what parses parses, and is its own canonical form.
    private static func json(_ input: [UInt8]) {
        func canonical(_ text: [UInt8]) -> [UInt8]? {
            var document = JSONDocument()
            guard (try? document.parse(text.span)) != nil else { return nil }
            var output: [UInt8] = []
            document.appendCanonical(document.root, from: text.span, to: &output)
            return output
        }
        guard let first = canonical(input) else { return }
        precondition(canonical(first) == first, "the canonical form is not its own")
    }

    /// Any JSON can be examined as a cluster's status, and the response reads back as it was written.
    private static func status(_ input: [UInt8]) {
        guard let json = try? JSONAnswer(parsing: input) else { return }
        let now = Timestamp(microseconds: 1_800_000_000_000_000)
        let response = ClusterExamination(ClusterView(json), now: now).response.jsonBytes
        let again = (try? JSONAnswer(parsing: response)).map { ClusterView($0).jsonBytes }
        precondition(again == response, "the status changes when it is read")
    }

    /// Only an invitation's own text parses. The input is also tried as a payload with a right checksum.
    private static func invitation(_ input: [UInt8]) {
        for text in [input, Array(InvitationLine.text(host: "db2", payload: input).utf8)] {
            guard let line = try? InvitationLine(parsing: text) else { continue }
            precondition(line.text.utf8.elementsEqual(text), "an invitation has two spellings")
        }
    }

    /// Without the secret, no input gets a response. The input is also tried with the right key, and a
    /// request that then parses gets a response of its own nonce.
    private static func enrolment(_ input: [UInt8]) {
        let secret = [UInt8](repeating: 1, count: EnrolmentHost.secretBytes)
        let salt = [UInt8](repeating: 2, count: SecretKey.nonceByteCount)
        let host = EnrolmentHost(
            name: "db1", hosts: ["db1", "db2", "db3"], secret: secret, release: "",
            process: .unknown)
        precondition(host.response(to: input, salt: salt) == nil, "a forged request is answered")
        let key = SecretKey(for: "daybook enrolment", from: secret)
        let request = key.encrypt(input, label: Array("request".utf8), nonce: salt)
        let response = host.response(to: request, salt: salt)
            .flatMap { key.decrypt($0, label: Array("response".utf8)) }
            .flatMap(EnrolmentMessage.init(parsing:))
        precondition(response?.nonce == EnrolmentMessage(parsing: input)?.nonce, "another nonce")
    }

    /// What is decoded is encoded to a text that decodes to the same, in both alphabets.
    private static func base64(_ input: [UInt8]) {
        guard let bytes = Base64.decode(input.span) else { return }
        for alphabet in [Base64.Alphabet.standard, .urlSafe] {
            let text = Base64.encode(bytes, alphabet: alphabet)
            precondition(Base64.decode(text) == bytes, "base64 of \(bytes) is \(text)")
        }
    }

    /// An expression is refused in plain text, or is due at a whole minute after any moment.
    private static func cron(_ input: [UInt8], _ random: inout RandomSource) {
        let expression: CronExpression
        do throws(ScheduleError) {
            expression = try CronExpression(parsing: String(decoding: input, as: UTF8.self))
        } catch {
            precondition(
                error.message.utf8.allSatisfy { (0x20...0x7E).contains($0) }, error.message)
            return
        }
        let moment = Timestamp(microseconds: Int64(random.next() >> 8))
        let due: Timestamp = expression.firstDue(after: moment, in: .utc) ?? .absent
        precondition(
            due > moment && due.microseconds % 60_000_000 == 0, "due at \(due) after \(moment)")
    }

    /// A time is printed to a text that names the same moment.
    private static func time(_ input: [UInt8]) {
        func read(_ text: [UInt8]) -> Timestamp? {
            let time = try? WrittenTime(text.span, 0..<text.count)
            return time.flatMap { try? TimeReading().moment($0) }
        }
        guard let time = read(input) else { return }
        let text = Array(RFC3339.text(time).utf8)
        precondition(
            read(text) == time,
            "\(String(decoding: input, as: UTF8.self)) is \(String(decoding: text, as: UTF8.self))")
    }
}

/// One connection comes to the same however its input is cut, and never keeps more than it may.
enum HTTPTarget {
    private static let bodyLimit = 300

    static func run(_ input: [UInt8], _ random: inout RandomSource) {
        let whole = trace([input[...]])
        precondition(trace(input.indices.map { input[$0...$0] }) == whole, "byte by byte")
        var pieces: [ArraySlice<UInt8>] = []
        var start = 0
        while start < input.count {
            let end = min(input.count, start + 1 + random.below(40))
            pieces.append(input[start..<end])
            start = end
        }
        precondition(trace(pieces) == whole, "in pieces")
    }

    private static func trace(_ pieces: [ArraySlice<UInt8>]) -> [UInt8] {
        var connection = HTTPConnection(now: 0)
        var trace: [UInt8] = []
        for piece in pieces {
            connection.receive(Array(piece).span, now: 0)
            pump(&connection, &trace)
        }
        connection.receiveEnd()
        pump(&connection, &trace)
        precondition(connection.advance(now: 0) == .closed, "open behind its end")
        return trace
    }

    private static func pump(_ connection: inout HTTPConnection, _ trace: inout [UInt8]) {
        while true {
            let event = connection.advance(now: 0)
            switch event {
            case .needsBytes, .closed, .malformed: break
            case .head: connection.admitBody(limit: bodyLimit, now: 0)
            case .bodyTooLarge, .request:
                let head = connection.head
                for range in [head.methodRange, head.path, head.query ?? 0..<0, connection.body] {
                    trace += connection.bytes[range] + [0]
                }
                for field in head.fields {
                    trace += connection.bytes[field.name] + [1] + connection.bytes[field.value]
                }
                precondition(connection.body.count <= bodyLimit, "\(connection.body.count) bytes")
                connection.respond(
                    status: event == .request ? 200 : 413, contentType: nil,
                    body: [UInt8]().span, now: 0)
            }
            trace += connection.output.first[connection.output.start...]
            connection.didWrite(connection.pendingOutput, now: 0)
            if event == .needsBytes || event == .closed { return }
        }
    }
}

/// Frames come to the same however they are cut; their payloads are read or refused, and what is read
/// is written as it was.
enum FrameTarget {
    static func run(_ input: [UInt8], _ random: inout RandomSource) {
        precondition(frames([input[...]]) == frames(input.indices.map { input[$0...$0] }))
        // The checksum keeps changed payloads out: they are put into frames anew.
        for kind in kinds {
            payload(kind, input)
            guard random.below(8) == 0 else { continue }
            var framed: [UInt8] = []
            Frame.append(kind, to: &framed) { $0 += input }
            precondition(frames([framed[...]]).contains("\(kind) \(input.count)"))
        }
    }

    private static let kinds: [FrameKind] = [
        .hello, .refusal, .voteRequest, .voteResponse, .appendRequest, .appendResponse, .timeoutNow,
        .fetch, .fetched, .compactionReport, .query, .command, .clusterCommand, .commandAnswer,
        .status, .directory, .directoryChange, .clusterAnswer, .mailReports, .storedRows,
    ]

    private static func frames(_ pieces: [ArraySlice<UInt8>]) -> String {
        var buffer = FrameBuffer()
        var trace = ""
        do throws(FrameDefect) {
            for piece in pieces {
                buffer.bytes += piece
                while let (kind, payload) = try buffer.next() {
                    trace += "\(kind) \(payload.count);"
                }
                buffer.compact()
            }
        } catch {
            trace += "\(error)"
        }
        return trace
    }

    private static func payload(_ kind: FrameKind, _ bytes: [UInt8]) {
        let (range, span) = (0..<bytes.count, bytes.span)
        do throws(ByteDefect) {
            switch kind {
            case .hello: _ = try Handshake(range, span)
            case .refusal: _ = HandshakeRefusal(range, span)
            case .fetch: _ = try Fetch(range, span)
            case .fetched: _ = try Fetched(range, span)
            case .compactionReport: _ = try CompactionReport(range, span)
            case .query: _ = try Query(range, span)
            case .storedRows:
                var leaf = Leaf(hash: SHA256())
                let request = SliceRequest(
                    from: .zero, until: nil, form: .rows, byteLimit: 4_096, filter: EventFilter())
                _ = try StoredSlice(range, span).rendered(for: request, leaf: &leaf)
            case .command: _ = try CommandRequest(range, span)
            case .commandAnswer: _ = try CommandReply(range, span)
            case .clusterCommand: _ = try ClusterCommand(range, span)
            case .clusterAnswer: _ = try ClusterReply(range, span)
            case .mailReports: _ = try MailReportsFrame.reports(range, span)
            case .status: _ = try NodeStatus(range, span)
            case .directoryChange: _ = try AppliedChange(range, span)
            case .directory:
                _ = try? Directory(whole: span.extracting(range))
                var cursor = ByteCursor(range)
                _ = try Directory(&cursor, span)
            default: _ = try ConsensusFrames.read(kind, range, span)
            }
        } catch {
            // Refused, which is well.
        }
    }
}
