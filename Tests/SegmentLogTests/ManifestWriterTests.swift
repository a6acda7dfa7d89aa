import Bytes
import Crypto
import Records
import SegmentLog
import Simulation
import Testing

@Suite struct ManifestWriterTests {
    private let cluster = Identifier(high: 1, low: 2)
    private let disk = SimulatedDisk()

    /// Adds a segment of one entry, with a state table of this format.
    private func grow(_ manifest: inout Manifest, stateFormat: UInt8) throws {
        let before = manifest.segments.last?.seal
        let term = Term(1 + manifest.lastIndex.value / 50)
        let seal = Entry(
            kind: .seal, term: term, after: before, timestamp: Timestamp(microseconds: 1))
        manifest.append(
            SegmentDescriptor(
                header: SegmentHeader(clusterID: cluster, after: before), seal: seal.header,
                byteCount: 120, digest: .zero, stateTable: .zero),
            runs: [.init(firstIndex: seal.header.index, term: term)])
        disk.replace(
            FileName.state(seal.header.index), with: [0, 0, 0, 0, 0, 0, 0, 0, stateFormat, 0, 0, 0])
    }

    private func copy(_ number: Int = 0) -> [UInt8] {
        disk.contents(of: FileName.manifest(number)) ?? []
    }

    /// Returns the bytes that were written to one copy.
    private func store(
        _ count: Int, _ manifest: inout Manifest, _ writer: inout ManifestWriter, stateFormat: UInt8
    ) throws -> Int {
        var written = 0
        for _ in 0..<count {
            let before = copy()
            try grow(&manifest, stateFormat: stateFormat)
            try writer.store(manifest, on: disk)
            let after = copy()
            written +=
                after.prefix(40) == before.prefix(40) ? after.count - before.count : after.count
            #expect(after == copy(1))
        }
        #expect(try Manifest.load(from: disk, SHA256()) == manifest)
        return written
    }

    @Test func aSegmentCostsAConstantUnderRules4() throws {
        var (manifest, writer) = (Manifest(clusterID: cluster), ManifestWriter())
        writer.shortestAppended = 1
        #expect(try store(300, &manifest, &writer, stateFormat: 7) < 300 * 1_000)
    }

    @Test func olderRulesKeepTheReleasedFormat() throws {
        var (manifest, writer) = (Manifest(clusterID: cluster), ManifestWriter())
        writer.shortestAppended = 1
        _ = try store(20, &manifest, &writer, stateFormat: 6)
        #expect(copy() == manifest.encoded(SHA256()))
    }

    @Test func damageMakesACopyInvalidUntilTheNextChange() throws {
        var (manifest, writer) = (Manifest(clusterID: cluster), ManifestWriter())
        writer.shortestAppended = 4
        _ = try store(6, &manifest, &writer, stateFormat: 7)
        var bytes = copy()
        #expect(bytes != manifest.encoded(SHA256()))
        for offset in bytes.indices {
            bytes[offset] ^= 1
            #expect(Manifest(bytes.span, SHA256()) == nil)
            bytes[offset] ^= 1
        }
        bytes[100] ^= 1
        disk.replace(FileName.manifest(0), with: bytes)
        _ = try store(1, &manifest, &writer, stateFormat: 7)
        #expect(copy() == manifest.encoded(SHA256()))
    }
}
