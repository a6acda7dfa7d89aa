import Bytes
import Crypto
import Records
import SegmentLog
import Simulation
import Testing
import Transparency

@testable import Compaction

/// Three neighbouring segments with drawn entries, on a disk.
private struct Log {
    let disk = SimulatedDisk()
    var segments: [TestSegment] = []
    var events: [Stored] = []

    init(_ random: inout RandomSource) throws {
        var number = 0
        for _ in 0..<3 {
            let contents: [TestSegment.Content] = (0...random.below(6)).map { _ in
                if random.chance(25) { return .control(.checkpoint(size: 0, root: .zero)) }
                return .events(
                    (0..<random.pick([1, 1, 7, 300])).map { _ in
                        number += 1
                        return TestSegment.Event("id-\(number);")
                    })
            }
            let segment = TestSegment(contents, after: segments.last)
            events += try segment.stored(after: segments.last)
            segments.append(segment)
            disk.replace(segment.descriptor.file, with: segment.bytes)
        }
    }

    func expire(
        _ inputs: [SegmentDescriptor], _ rules: CompactionRules,
        _ superseded: SupersededBits = SupersededBits(words: [])
    ) throws -> SegmentCompaction<SimulatedDisk>.Output {
        let compaction = SegmentCompaction(
            disk: disk, input: inputs[0], merging: Array(inputs.dropFirst()), after: nil,
            rules: rules, superseded: superseded)
        let output = try compaction.run()
        #expect(try compaction.plan() == output.tally, "the plan says what the run does")
        return output
    }

    /// Everything that the segment stores, with its first sequence.
    func read(_ segment: SegmentDescriptor) throws -> [(Int, StoredRecords.Stored)] {
        var walk = try SegmentWalk(
            disk, file: segment.file, byteCount: segment.byteCount,
            expected: segment.header(after: nil))
        var found: [(Int, StoredRecords.Stored)] = []
        while let step = try walk.next() {
            let window = walk.window
            var records = StoredRecords(step.header, at: step.range.lowerBound)
            while let stored = try records.next(window.span) {
                found.append((Int(records.sequence.value), stored))
            }
        }
        return found
    }

    func hash(of subtree: Subtree) -> Digest {
        var leaf = Leaf(hash: SHA256())
        var tree = TreeHash()
        let leaves = events[Int(subtree.first.value)...].prefix(subtree.count)
        return tree.root(over: leaves.map { leaf.hash(entry: $0.leafEntry) })
    }
}

@Suite struct ExpiryTests {
    @Test(arguments: 0..<UInt64(40)) func keepsWhatThePolicyKeepsAndTheTree(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let log = try Log(&random)
        guard !log.events.isEmpty else { return }
        let count = log.events.count
        let (held, continued) = (random.below(count), random.below(count))
        let anchor = UInt64(random.below(count))
        let bound = log.events[random.below(count)].recordedAt
        let shorter = max(bound, log.events[random.below(count)].recordedAt)
        var rules = CompactionRules(
            .expire, timeBound: bound.microseconds, held: ["id-\(held + 1);"])
        rules.expiry = ExpiryStep(
            applications: [ApplicationBound(slug: "planox2", number: 3, timeBound: shorter)],
            anchors: [anchor])
        var superseded = SupersededBits(words: [])
        superseded.continued[Sequence(UInt64(continued))] = shorter
        let output = try log.expire(log.segments.map(\.descriptor), rules, superseded)
        #expect(output.descriptor.sealCount == 3)
        #expect(output.descriptor.seal == log.segments[2].descriptor.seal)

        var found: [Resource] = []
        for (sequence, stored) in try log.read(output.descriptor) {
            #expect(sequence == found.count)
            switch stored {
            case .record(let record): found.append(record.resource)
            case .stub(let stub):
                #expect(stub.leafEntry == log.events[sequence].leafEntry)
                found.append(stub.resource)
            case .pruned(let run):
                found += repeatElement(.pruned, count: run.count)
                #expect(run.lastRecordedAt == log.events[found.count - 1].recordedAt)
                for subtree in run.subtrees {
                    #expect(subtree.hash == log.hash(of: subtree))
                    #expect(
                        anchor <= subtree.first.value
                            || anchor >= subtree.sequences.upperBound.value)
                }
            }
        }
        let expected: [Resource] = log.events.enumerated().map { sequence, event in
            if sequence == held || event.recordedAt >= shorter { return .auditEvent }
            if sequence == continued { return .stub }
            return event.recordedAt < bound ? .pruned : .expired
        }
        #expect(found == expected)
        let marked = (0..<count).map { output.removals.isExpired(Sequence(UInt64($0))) }
        #expect(marked == expected.map { $0 == .pruned || $0 == .expired })

        rules.generation = 2
        #expect(try log.expire([output.descriptor], rules, superseded).written == nil)
        let latest = try log.expire([output.descriptor], CompactionRules(.newerThan, generation: 2))
        #expect(latest.removals.expired == output.removals.expired)
        #expect(latest.descriptor.sealCount == 3)
    }

    @Test func expiringEverythingLeavesOneEntryAndTheSeal() throws {
        var random = RandomSource(seed: 3)
        let log = try Log(&random)
        let output = try log.expire(log.segments.map(\.descriptor), CompactionRules(.expire))
        let catalogue = try #require(output.written?.catalogue)
        #expect(catalogue.count == 2)
        #expect(output.tally.expired == log.events.count)
        let pruned = catalogue.place(of: LogIndex(1), term: Term(2)).header
        #expect(pruned.kind == .pruned && pruned.index.next == output.descriptor.lastIndex)
        #expect(catalogue.index(before: pruned.index) == .zero)

        var manifest = Manifest(clusterID: testCluster)
        for segment in log.segments {
            manifest.append(
                segment.descriptor, runs: [.init(firstIndex: LogIndex(1), term: Term(2))])
        }
        manifest.replace(with: [output.descriptor, output.descriptor], through: LogIndex(1_000))
        #expect(manifest.segments == [output.descriptor] && manifest.sealCount == 3)
        #expect(Manifest(manifest.encoded(SHA256()).span, SHA256()) == manifest)
        #expect(!manifest.canReplace(with: [log.segments[0].descriptor]))
        #expect(manifest.canReplace(with: log.segments.map(\.descriptor)))
    }

    @Test(arguments: 0..<UInt64(200)) func changedRunsAreRefusedOrReadAsWritten(seed: UInt64) {
        var random = RandomSource(seed: seed)
        var builder = PrunedRunBuilder(anchors: [], isHashing: true)
        let first = UInt64(random.below(1_000))
        for sequence in first...(first + UInt64(random.below(600))) {
            builder.append(
                Subtree(first: Sequence(sequence), height: 0, hash: .zero),
                recordedAt: Timestamp(microseconds: 1))
        }
        var bytes = builder.takeRuns()
        bytes[random.below(min(bytes.count, 64))] ^= 1 << UInt8(random.below(8))
        guard let run = try? PrunedRun(decoding: bytes.span, in: 0..<bytes.count) else { return }
        var again: [UInt8] = []
        run.append(to: &again)
        #expect(again == bytes)
    }
}
