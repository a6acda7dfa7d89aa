import Bytes
import Crypto
import Testing

@testable import Records

/// Lines of an export that proves its period.
struct EvidenceTests {
    private func line(_ event: TestEvent) throws -> (text: String, hash: Digest) {
        let record = try event.record()
        let view = try RecordView(decoding: record.span, at: 0, end: record.count)
        var leaf = Leaf(hash: SHA256())
        var output: [UInt8] = []
        EvidenceRow.append(
            view, in: record.span, sequence: Sequence(7), recordedAt: Golden.day, leaf: &leaf,
            to: &output)
        let hash = leaf.hash(
            of: view, in: record.span, sequence: Sequence(7), recordedAt: Golden.day)
        return (String(decoding: output.dropLast(), as: UTF8.self), hash)
    }

    private func read(_ text: String) throws(EvidenceReader.Defect) -> EvidenceReader.Line {
        var reader = EvidenceReader()
        return try reader.read(Array(text.utf8).span)
    }

    private var events: [TestEvent] {
        var full = TestEvent()
        (full.stopTime, full.updatedIn) = ("11/24/2026 03:12:25 PM", "Orders")
        full.notes = "{ \"a\" :\r\n[1, \"\\u00fc\"] }"
        full.scriptName = "Übung \"eins\"\n"
        return [TestEvent(), full] + Golden.events.map(\.0)
    }

    @Test func `a line leads to its leaf, with names of others in it, too`() throws {
        for event in events {
            let (text, hash) = try line(event)
            let found = try read(text)
            #expect(found.leafHash == hash && found.reason == nil)
            #expect(found.sequence == Sequence(7) && found.recordedAt == Golden.day)
            let named = text.replacing(",\"salt\"", with: ",\"written_by_name\":\"x\",\"salt\"")
            #expect(try read(named).leafHash == hash)
        }
    }

    @Test func `no value can be changed without its record, and no record without the leaf`() throws
    {
        for event in events {
            let (text, hash) = try line(event)
            for (old, new) in [
                (event.hostName, "fms-99"), ("\"revision\":1", "\"revision\":2"),
                ("planox2", "planox3"), ("\"leaf_hash\":\"", "\"leaf_hash\":\"0"),
            ] {
                let changed = text.replacing(old, with: new, maxReplacements: 1)
                #expect(changed != text)
                #expect(throws: EvidenceReader.Defect.differs) { try read(changed) }
            }
            let salted = text.replacing("\"salt\":\"00", with: "\"salt\":\"01")
            // It says its leaf's hash, which follows from the salt.
            #expect(throws: EvidenceReader.Defect.differs) { try read(salted) }
            let later = text.replacing("\"sequence\":7", with: "\"sequence\":8")
            #expect((try? read(later))?.leafHash != hash)
        }
        for wrong in ["", "[]", "{}", "{\"sequence\":7}", "{\"sequence\":-7,\"leaf\":\"\"}"] {
            #expect(throws: EvidenceReader.Defect.malformed) { try read(wrong) }
        }
    }

    @Test func `of what is left out there is the leaf`() throws {
        let record = try TestEvent().record()
        let view = try RecordView(decoding: record.span, at: 0, end: record.count)
        var leaf = Leaf(hash: SHA256())
        let entry = leaf.entry(
            of: view, in: record.span, sequence: Sequence(7), recordedAt: Golden.day)
        for reason in EvidenceRow.Reason.allCases {
            var output: [UInt8] = []
            EvidenceRow.append(entry, of: Sequence(7), reason, to: &output)
            let text = String(decoding: output.dropLast(), as: UTF8.self)
            let found = try read(text)
            #expect(found.reason == reason && found.recordedAt == Golden.day)
            #expect(found.leafHash == leaf.hash(entry: entry))
            let other = text.replacing("\"sequence\":7", with: "\"sequence\":8")
            #expect(throws: EvidenceReader.Defect.malformed) { try read(other) }
        }
    }
}
