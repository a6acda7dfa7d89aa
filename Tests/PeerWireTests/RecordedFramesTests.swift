import Bytes
import Ledger
import Linux
import Records
import SegmentLog
import Testing

@testable import PeerWire

/// What earlier releases said to each other (`tools/record-release`): read, and said again.
struct RecordedFramesTests {
    struct Recorded {
        let kind: FrameKind
        let payload: [UInt8]
    }

    static let released = PeerVersion.allCases.filter { $0 <= .v11 }

    static func frames(of version: PeerVersion) throws -> [Recorded] {
        let tests = "\(#filePath)".split(separator: "/").dropLast(2).joined(separator: "/")
        let disk = try DirectoryDisk(
            path: "/\(tests)/Recorded/protocol-\(version.rawValue)", isReadOnly: true)
        let count = try #require(try disk.byteCount(of: "frames"))
        let text = try disk.read("frames", at: 0, count: count)
        return try text.split(separator: UInt8(ascii: "\n")).map { line in
            let words = line.split(separator: UInt8(ascii: " "), omittingEmptySubsequences: false)
            let number = try #require(UInt8(String(decoding: words[0], as: UTF8.self)))
            let payload = Hex.decode(Array(words[1]).span)
            return Recorded(
                kind: try #require(FrameKind(rawValue: number)), payload: try #require(payload))
        }
    }

    @Test(arguments: released)
    func `frames of an older version are read, and written again as they were`(
        version: PeerVersion
    ) throws {
        for frame in try Self.frames(of: version) {
            let again = try Self.again(frame.kind, frame.payload)
            #expect(again == frame.payload, "\(frame.kind)")
        }
    }

    @Test(arguments: released)
    func `frames of every kind of an older version are recorded`(version: PeerVersion) throws {
        let kinds = Set(try Self.frames(of: version).map(\.kind))
        // The recorder causes no directory longer than a frame, no log that differs from the
        // majority's and no crash. Lease requests have replaced the uses of subscriptions.
        var absent: Set<FrameKind> = [
            .directoryPart, .sealRequest, .readCrashed, .subscriptionUses,
        ]
        if version < StoredSlice.spoken { absent.insert(.storedRows) }
        let known = Set((0...UInt8.max).compactMap { FrameKind(rawValue: $0) }).subtracting(absent)
        #expect(kinds == known)
    }

    @Test func `the health that protocol 10 sends before a handshake is read`() throws {
        let payload = Sample.written { Sample.health.disk.append(to: &$0) }
        #expect(try Self.again(.nodeHealth, payload) == payload)
    }

    /// Reads the payload and writes it again.
    private static func again(
        _ kind: FrameKind, _ payload: [UInt8]
    ) throws -> [UInt8] {
        let (range, bytes) = (0..<payload.count, payload.span)
        var cursor = ByteCursor(range)
        switch kind {
        case .hello, .welcome:
            let read = try Handshake(range, bytes)
            return Sample.written { read.append(to: &$0) }
        case .refusal:
            return Sample.written { HandshakeRefusal(range, payload.span).append(to: &$0) }
        case .voteRequest, .voteResponse, .appendRequest, .appendResponse, .timeoutNow,
            .installHint:
            let read = try ConsensusFrames.read(kind, range, bytes)
            return Sample.framed {
                ConsensusFrames.append(read.message, entries: read.entries, to: &$0)
            }
        case .nodeHealth:
            let read = try NodeHealth(&cursor, bytes)
            return Sample.written { read.append(to: &$0) }
        case .status:
            let read = try NodeStatus(range, bytes)
            return Sample.written { read.append(to: &$0) }
        case .fetch:
            let read = try Fetch(range, bytes)
            return Sample.written { read.append(to: &$0) }
        case .fetched:
            let read = try Fetched(range, bytes)
            return Sample.written { read.append(to: &$0) }
        case .tokenReset:
            let read = try TokenReset(range, bytes)
            return Sample.written { read.append(to: &$0) }
        case .compactionReport:
            let read = try CompactionReport(range, bytes)
            return Sample.written { read.append(to: &$0) }
        case .directory:
            return try Directory(whole: bytes).whole
        case .directoryChange:
            let read = try AppliedChange(range, bytes)
            return Sample.written { read.append(to: &$0) }
        default: return try addedInVersion6(kind, payload) ?? exchanged(kind, payload)
        }
    }

    /// nil for a kind that older versions have too.
    private static func addedInVersion6(_ kind: FrameKind, _ payload: [UInt8]) throws -> [UInt8]? {
        let (range, bytes) = (0..<payload.count, payload.span)
        switch kind {
        case .probe:
            let read = try Probe(range, bytes)
            return Sample.written { read.append(to: &$0) }
        case .fitnessReport:
            let read = try FitnessReport(range, bytes)
            return Sample.written { read.append(to: &$0) }
        case .gatewayPresence:
            let read = try GatewayPresence(range, bytes)
            return Sample.written { read.append(to: &$0) }
        case .leaseRequests:
            let read = try LeaseFrames.requests(range, bytes)
            return Sample.written { LeaseFrames.append(read[...], to: &$0) }
        case .leaseGrants:
            let read = try LeaseFrames.grants(range, bytes)
            return Sample.written { LeaseFrames.append(read, to: &$0) }
        default: return nil
        }
    }

    /// The same of what gateways ask and are answered.
    private static func exchanged(_ kind: FrameKind, _ payload: [UInt8]) throws -> [UInt8] {
        let (range, bytes) = (0..<payload.count, payload.span)
        switch kind {
        case .submit: return try submit(payload)
        case .receipts:
            let head = try Receipts.Head(range, bytes)
            var written = Sample.written {
                Receipts.begin(
                    batch: head.batch, outcome: head.outcome, leader: head.leader, in: &$0)
            }
            for place in 0..<head.count {
                Receipts.append(try head.receipt(place, bytes), to: &written)
            }
            return written
        case .rows:
            var rows = 0..<0
            let head = try RowsHead(range, bytes, rows: &rows)
            return Sample.written { head.append(to: &$0) } + payload[rows]
        case .storedRows:
            let read = try StoredSlice(range, bytes)
            return Sample.written { read.append(to: &$0) }
        case .query:
            let read = try Query(range, bytes)
            return Sample.written { read.append(to: &$0) }
        case .command:
            let read = try CommandRequest(range, bytes)
            return Sample.written { read.append(to: &$0) }
        case .commandAnswer:
            let read = try CommandReply(range, bytes)
            return Sample.written { read.append(to: &$0) }
        case .clusterCommand:
            let read = try ClusterCommand(range, bytes)
            return Sample.written { read.append(to: &$0) }
        case .clusterAnswer:
            let read = try ClusterReply(range, bytes)
            return Sample.written { read.append(to: &$0) }
        case .sessionUses:
            let read = try SessionUsesFrame.uses(range, bytes)
            return Sample.written { SessionUses.append(read, to: &$0) }
        case .subscriptionUses:
            let read = try SubscriptionUsesFrame.uses(range, bytes)
            return Sample.written { SubscriptionUses.append(read, to: &$0) }
        case .mailReports:
            let read = try MailReportsFrame.reports(range, bytes)
            return Sample.written { MailReports.append(read, to: &$0) }
        default: preconditionFailure("\(kind) is not read")
        }
    }

    private static func submit(_ payload: [UInt8]) throws -> [UInt8] {
        let bytes = payload.span
        let head = try Submit.head(0..<payload.count, bytes)
        var written = Sample.written { Submit.begin(batch: head.batch, in: &$0) }
        Submit.setOldest(head.oldest, at: 0, in: &written)
        var offset = Submit.items(0..<payload.count).lowerBound
        while offset < payload.count {
            let (item, next) = try Submit.item(at: offset, end: payload.count, bytes)
            Submit.appendItem(expected: item.expected, to: &written)
            written += payload[item.record.range]
            offset = next
        }
        return written
    }
}
