import Bytes
import Crypto
import ExportVerification
import Records
import Sampling
import Testing
import Transparency

struct ExportVerifierTests {
    private let log = SampleLog()

    /// The first line of the verdict, or the reason for a refusal.
    private func result(_ tar: [UInt8]) -> String {
        do { return try log.verify(tar).lines[0] } catch { return error.reason }
    }

    private func result(_ members: [SampleLog.Member]) -> String { result(SampleLog.tar(members)) }

    private func replacing(_ old: String, _ new: String, in indexes: Int...) -> [SampleLog.Member] {
        var members = log.export()
        for index in indexes {
            let text = String(decoding: members[index].bytes, as: UTF8.self)
            #expect(text.contains(old))
            members[index].bytes = Array(text.replacing(old, with: new).utf8)
        }
        return members
    }

    @Test func `an honest complete export is proven in full`() throws {
        var erasures: [String] = []
        let source = SampleLog.source(SampleLog.tar(log.export()))
        let verdict = try ExportVerifier.verify(source, keys: log.keys) { erasures.append($0) }
        #expect(verdict.isAllProven)
        #expect(
            verdict.lines == [
                "3 events, and none is missing from sequence 1 to 5",
                "log: daybook/sample, signed with 8 events",
                "recorded: 2026-11-01T00:00:01.000000Z to 2026-11-01T00:00:05.000000Z",
                "the event before them: 2026-11-01T00:00:00.000000Z",
                "the event after them: 2026-11-01T00:00:06.000000Z",
                "covers: what was recorded after 2026-11-01T00:00:00.000000Z "
                    + "and before 2026-11-01T00:00:06.000000Z",
                "left out (compacted): 1", "left out (erased): 1",
                "not proven: who made the file, when, and with which request",
            ])
        #expect(erasures == ["erased: event 3 at 2026-11-01T00:00:05.000000Z by 01: r"])
    }

    @Test func `no other label on any line passes for proven`() throws {
        for index in 1...5 {
            for label in EvidenceRow.Reason.allCases where label != SampleLog.labels[index] {
                var labels = SampleLog.labels
                labels[index] = label
                guard let verdict = try? log.verify(SampleLog.tar(log.export(labels))) else {
                    #expect(![.compacted, .erased].contains(label))
                    continue
                }
                #expect(!verdict.isAllProven)
                #expect(
                    verdict.lines[0].hasSuffix("from sequence 1 to 5; 1 left out without proof"))
                #expect(verdict.lines.contains("not proven: left out (\(label.rawValue)): 1"))
                #expect(
                    verdict.plainLines.count { $0.hasPrefix("Not in the file: 1 event. ") } == 1)
                #expect(!verdict.plainLines.contains { $0.hasPrefix("not proven: ") })
            }
        }
    }

    @Test func `an end without its bounding event is not proven`() {
        let inner = Array(SampleLog.labels[1...5])
        #expect(
            result(log.export(first: 1, inner))
                == "3 events proven from sequence 1 to 5; the beginning is not proven; "
                + "the end is not proven")
        #expect(
            result(log.export(first: 1, inner, request: #""from":"1","until":"6""#))
                == "3 events, and none is missing from sequence 1 to 5")
        #expect(
            result(log.export(first: 1, inner, request: #""from":"1","until":"6","from":"0""#))
                == "manifest.json is damaged")
        #expect(
            result(log.export(first: 6, [nil, nil], request: #""from":"6""#))
                == "2 events, and none is missing from sequence 6 to 7")
        // The checkpoint may be an old one.
        #expect(
            result(log.export(first: 6, [nil, nil], request: #""from":"6","until":"9""#))
                == "2 events proven from sequence 6 to 7; the end is not proven")
    }

    @Test func `a period without events is proven by the events around it`() {
        let between = #""recorded_since":"2026-11-01T00:00:00.2Z","#
        let until = #""recorded_until":"2026-11-01T00:00:00.7Z""#
        let empty = "0 events, and it covers no sequence"
        #expect(result(log.export([.outside, .outside], request: between + until)) == empty)
        let earlier = #""recorded_since":"2026-10-31","recorded_until":"2026-11-01""#
        #expect(result(log.export([.outside], request: earlier)) == empty)
    }

    @Test(arguments: [
        ("00:00:01Z", "00:00:00Z"), ("00:00:01Z", "00:00:02Z"), ("00:00:06Z", "00:00:07Z"),
        ("00:00:06Z", "00:00:05Z"), ("2026-11-01T00:00:01Z", "2026-10-01"),
        ("2026-11-01T00:00:06Z", "2026-12-01"), ("recorded_since", "since"),
        ("\"request\":{", "\"request\":{\"from\":\"1\","),
    ])
    func `a manifest with another period is refused`(old: String, new: String) {
        #expect(
            result(replacing(old, new, in: 6))
                == "the period in manifest.json is not that of its events")
    }

    @Test func `a demanded period has to lie between the bounding events`() throws {
        let period = try log.verify(SampleLog.tar(log.export())).period
        let (before, after) = (SampleLog.time(0), SampleLog.time(6))
        #expect(period.covers(since: before.advanced(byMicroseconds: 1), until: after))
        #expect(!period.covers(since: before, until: after))
        #expect(!period.covers(since: nil, until: after.advanced(byMicroseconds: 1)))
        #expect(
            !period.covers(since: after, until: nil) && !period.covers(since: nil, until: before))
    }

    @Test func `a line has to be what its record gives, to the last byte`() {
        let differs = "event 1 is not what its record says"
        #expect(result(replacing("paid 200", "paid 999", in: 3, 4)) == differs)
        #expect(result(replacing("10:00:02.000", "10:00:09.000", in: 3, 4)) == differs)
        #expect(result(replacing(",\"salt\"", ",\"notes\":1,\"salt\"", in: 3)) == differs)
        #expect(
            result(replacing("paid 200", "paid 999", in: 4))
                == "events-00001.csv is not the table of its events")
        #expect(
            result(replacing(",\"salt\"", ",\"written_by_name\":\"x\",\"salt\"", in: 2))
                == "removals-00001.ndjson is damaged")
    }

    @Test func `removals count only with their record, its path and its own bitmaps`() {
        #expect(
            result(replacing("\"BA==\"", "\"Bg==\"", in: 2))
                == "a bitmap in removals-00001.ndjson is not that of record 7")
        var members = log.export()
        members[2].bytes = log.line(5) + SampleLog.inclusionLine([.zero, .zero, .zero])
        #expect(result(members) == "record 5 in removals-00001.ndjson is not in the log")
        members[2].bytes = log.included(4)
        #expect(result(members) == "record 4 in removals-00001.ndjson is no removal and no erasure")
        members.remove(at: 2)
        #expect(result(members).hasSuffix("; 2 left out without proof"))
    }

    @Test func `members are the expected ones, in order, and then the end`() {
        let honest = log.export()
        for index in 0...honest.count {
            var members = honest
            members.insert(("events-00002.csv", [0x41]), at: index)
            #expect(result(members).hasPrefix("it has \"events-00002.csv\""))
        }
        let tar = SampleLog.tar(honest)
        #expect(result(tar + tar) == "it has hidden bytes after its end")
        #expect(result(tar + [UInt8](repeating: 0, count: 10_240)) == result(tar))
        for count in stride(from: 512, to: tar.count, by: 256) {
            #expect(result(Array(tar.prefix(count))) == "it ends too early")
        }
    }

    /// A name with more after a space, links, extensions, a prefix, and sizes that are not octal.
    @Test(arguments: [
        (10, " x"), (11, "x"), (156, "1"), (156, "2"), (156, "x"), (156, "L"), (156, "S"),
        (157, "a"), (345, "a"), (482, "\u{1}"), (124, "+"), (135, "\u{80}"), (263, "11"),
    ])
    func `a header that tar programs may read otherwise is refused`(offset: Int, text: String) {
        var tar = SampleLog.tar(log.export())
        tar.replaceSubrange(offset..<(offset + text.utf8.count), with: text.utf8)
        SampleLog.fixChecksum(of: &tar, at: 0)
        #expect(throws: ProofError.self) { try log.verify(tar) }
    }

    @Test func `a checkpoint needs the key's origin and each named witness`() throws {
        let secret = [UInt8](repeating: 9, count: 32)
        let witness = LogKey(
            name: "witness.example", publicKey: Ed25519.publicKey(of: secret),
            type: Cosignature.keyType)
        let note = log.note()
        let text = note[..<(try #require(note.firstRange(of: "\n\n"))).lowerBound]
        let signature = Ed25519.sign(Array("cosignature/v1\ntime 5\n\(text)\n".utf8), with: secret)
        func cosigned(at time: UInt8) -> [UInt8] {
            let bytes: [UInt8] = witness.id + [0, 0, 0, 0, 0, 0, 0, time] + signature
            return log.eventProof(note: note + "\u{2014} witness.example \(Base64.encode(bytes))\n")
        }
        let keys = TrustedKeys(log: log.signer.key, witnesses: [witness])
        #expect(
            try EventProof.verify(cosigned(at: 5), keys: keys).last == "witness: witness.example")
        #expect(
            try EventProof.verify(cosigned(at: 5), keys: log.keys).last
                == "not proven: 1 signature of other keys")
        for (proof, reason) in [
            (cosigned(at: 6), "the signature of the witness witness.example is wrong"),
            (log.eventProof(), "the witness witness.example has not signed its checkpoint"),
            (
                log.eventProof(note: log.note(origin: "daybook/other")),
                "its checkpoint is of another log than the key"
            ),
        ] {
            #expect(throws: ProofError(reason)) { try EventProof.verify(proof, keys: keys) }
        }
    }

    @Test(arguments: ["export", "tar", "proof", "line", "removal"])
    func `no mutant of an honest input traps or passes for something else`(target: String) throws {
        let trial = ProofTrial()
        let seeds = try #require(trial.seeds[target])
        var random = RandomSource(seed: 39)
        for round in 0..<sampleSize(500) {
            var input = seeds[round % seeds.count]
            for _ in 0..<random.below(3) + 1 {
                let (offset, other) = (1 + random.below(input.count - 1), random.below(input.count))
                switch random.below(4) {
                case 0: input[offset] ^= 1 << UInt8(random.below(8))
                case 1: input[offset] = input[other]
                case 2: input.insert(contentsOf: input[other...].prefix(8), at: offset)
                default: input.remove(at: offset)
                }
            }
            #expect(trial.holds(target, for: input), "round \(round)")
        }
    }
}
