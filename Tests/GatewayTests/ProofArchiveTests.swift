import Bytes
import Crypto
import JSON
import PeerWire
import Records
import Tar
import Testing
import Transparency

@testable import ExportFormat
@testable import Gateway

/// Exports that prove their period.
struct ProofArchiveTests {
    private static let event =
        #"{"unique_id":"a","script_name":"b","sequence":12,"revision":1,"recorded_at":"#
        + #""2026-11-24T10:12:25.410321Z","leaf_hash":"00"}"#
    private static let other = #"{"left_out":"other","sequence":13,"leaf":"AQ=="}"#

    private func files(_ bytes: [UInt8]) throws -> [(name: String, contents: String)] {
        var files: [(String, String)] = []
        var place = 0
        while let header = TarHeader(Array(bytes[place..<(place + TarBlock.byteCount)])) {
            let (name, count): (String, Int) = (header.name, header.byteCount)
            let start = place + TarBlock.byteCount
            files.append((name, String(decoding: bytes[start..<(start + count)], as: UTF8.self)))
            place = start + count + TarBlock.paddingBytes(after: count)
        }
        #expect(bytes[place...] == [UInt8](repeating: 0, count: 2 * TarBlock.byteCount)[...])
        return files
    }

    private func archive() -> ProofArchive {
        ProofArchive(
            .init(
                version: "1", madeAt: TestGateway.start, madeBy: "00",
                request: Array("{\"format\":\"tar\"}".utf8)), ofAdministration: false,
            proof: Array("proof".utf8))
    }

    @Test func `a part is its lines, and a table of the events in them`() throws {
        var (archive, output) = (archive(), [UInt8]())
        let lines = "\(Self.event)\n\(Self.other)\n"
        archive.append(Array(lines.utf8).span, to: &output)
        archive.finish(&output)
        let files = try files(output)
        #expect(
            files.map(\.name) == [
                "README.txt", "proof.txt", "events-00001.ndjson", "events-00001.csv",
                "manifest.json",
            ])
        #expect(files[1].contents == "proof" && files[2].contents == lines)
        #expect(files[3].contents.contains("1 row") && !files[3].contents.contains("left_out"))
        #expect(
            Array(files[3].contents.utf8)
                == ProofArchive.table(of: Array(lines.utf8).span, ofAdministration: false))
        #expect(files[4].contents.contains(#""events":1,"left_out":{"other":1,"administration":0"#))
    }

    @Test func `a long export has many parts, and holds no more than one`() throws {
        var (archive, output) = (archive(), [UInt8]())
        let lines = Array(repeating: Self.event + "\n", count: 1_000).joined()
        for _ in 0..<100 {
            archive.append(Array(lines.utf8).span, to: &output)
            #expect(archive.heldBytes < 2 * ProofArchive.partBytes)
        }
        archive.finish(&output)
        let files = try files(output)
        #expect(files.count > 6)
        let found = files.filter { $0.name.hasSuffix(".ndjson") }.map(\.contents).joined()
        #expect(found == String(repeating: lines, count: 100))
    }

    @Test(arguments: [0, 1, 15, 255] as [UInt64], [1, 16, 17, 700])
    func `a long stretch of other events has leaves at its ends, and true subtrees between them`(
        first: UInt64, count: Int
    ) throws {
        var archive = ProofArchive(
            .init(version: "", madeAt: TestGateway.start, madeBy: "", request: []),
            ofAdministration: false, proof: [], run: first..<(first + UInt64(count)))
        var (leaf, tree, reader) = (Leaf(hash: SHA256()), TreeHash(), EvidenceReader())
        var (hashes, output): ([Digest], [UInt8]) = ([], [])
        for sequence in first..<(first + UInt64(count)) {
            var (entry, line): ([UInt8], [UInt8]) = ([Leaf.format], [])
            entry.append(littleEndian: sequence)
            entry += [UInt8](repeating: 0, count: 40)
            hashes.append(leaf.hash(entry: entry))
            EvidenceRow.append(entry, of: Sequence(sequence), .other, to: &line)
            archive.append(line.span, to: &output)
        }
        archive.finish(&output)
        let lines: [EvidenceReader.Line] = try files(output)[2].contents.split(separator: "\n").map
        {
            let bytes: [UInt8] = Array($0.utf8)
            return try reader.read(bytes.span)
        }
        var offset: Int = 0
        for line in lines {
            let end: Int = offset + Int(line.subtreeCount ?? 1)
            #expect(line.reason == .other && line.sequence.value == first + UInt64(offset))
            #expect(line.leafHash == tree.root(over: Array(hashes[offset..<end])))
            offset = end
        }
        #expect(offset == count && lines.count <= 20)
        #expect(lines.count { $0.subtreeCount == nil } == (count > 16 ? 2 : count))
        #expect(lines.first?.subtreeCount == nil && lines.last?.subtreeCount == nil)
    }

    // MARK: What is asked for

    private func admit(_ query: String) -> RequestPlan {
        var gateway = TestGateway()
        let request = TestRequest.get(
            "/v1/export?format=tar&" + query, bearer: TestGateway.application.text)
        guard case .command(let look) = gateway.admit(request).admission, let then = look.then
        else { return gateway.admit(request).admission }
        return then
    }

    private func sequence(_ value: UInt64) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.append(littleEndian: value)
        return bytes
    }

    @Test func `a period begins and ends with an event outside of it`() throws {
        let times = "recorded_since=2026-09-01T00:00:00Z&recorded_until=2026-09-02T00:00:00Z"
        guard case .readLog(var period as PeriodPlan) = admit(times) else {
            Issue.record("no export")
            return
        }
        guard case .moment(let since) = period.question else {
            Issue.record("\(period.question)")
            return
        }
        #expect(try period.take(sequence(10)) == nil)
        #expect(
            period.question == .moment(since.advanced(byMicroseconds: 86_400_000_000)))
        #expect(try period.take(sequence(20)) == nil)
        #expect(period.question == .run(from: Sequence(9), count: 12))
        var short = period
        let unsigned = RunProof(first: 9, count: 11, outside: [], note: "").text
        #expect(throws: Refusal.self) { try short.take(Array(unsigned.utf8)) }
        let proof = RunProof(first: 9, count: 12, outside: [], note: "").text
        let replay = try #require(try period.take(Array(proof.utf8)))
        #expect(replay.slice.from == Sequence(9) && replay.slice.until == Sequence(21))
        #expect(
            replay.slice.form == .evidence
                && replay.form.contentType.description == "application/x-tar")
    }

    @Test func `an open period ends with what is signed`() throws {
        guard case .readLog(var period as PeriodPlan) = admit("from=5") else {
            Issue.record("no export")
            return
        }
        #expect(period.question == .run(from: Sequence(5), count: .max))
        let proof = RunProof(first: 5, count: 3, outside: [], note: "").text
        let replay = try #require(try period.take(Array(proof.utf8)))
        #expect(replay.slice.from == Sequence(5) && replay.slice.until == Sequence(8))
    }

    @Test(arguments: ["revisions=newest", "recorded_until=2099-01-01T00:00:00Z"])
    func `what cannot be proven is refused`(query: String) {
        guard case .respond(let answer) = admit(query) else {
            Issue.record("\(query) was admitted")
            return
        }
        #expect(answer.status == 400)
    }
}
